package io.millrace.node.lifecycle;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import io.millrace.partition.hosting.ReplicaFailure;
import io.millrace.partition.hosting.ReplicaSupervisor;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.model.IdleState;
import java.util.Objects;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** One run of a replica. It passes the replica's reports to the {@link ReplicaManager} as events. Thread-safe. */
final class ReplicaRun implements ReplicaSupervisor {
    final ReplicaAddress address;
    private final FirstCampaign campaign;
    private final ActorRef<ReplicaManager.Command> manager;
    private final LongSupplier monotonicMillis;

    private volatile @Nullable ActorRef<ReplicaMessage> actor;
    private volatile long lastUseMillis = Long.MIN_VALUE;
    private volatile @Nullable ReplicaSummary summary;

    ReplicaRun(
            ReplicaAddress address,
            FirstCampaign campaign,
            ActorRef<ReplicaManager.Command> manager,
            LongSupplier monotonicMillis) {
        this.address = address;
        this.campaign = campaign;
        this.manager = manager;
        this.monotonicMillis = monotonicMillis;
    }

    /** Returns the entity's behavior. It reports its start first, so the manager also learns of a failed setup. */
    Behavior<ReplicaMessage> entity(Behavior<ReplicaMessage> replica) {
        return Behaviors.setup(context -> {
            actor = context.getSelf();
            manager.tell(new ReplicaManager.EntityStarted(this));
            return replica;
        });
    }

    ActorRef<ReplicaMessage> actor() {
        return Objects.requireNonNull(actor);
    }

    long lastUseMillis() {
        return lastUseMillis;
    }

    /** Returns the summary if the replica has passivated. */
    Optional<ReplicaSummary> summary() {
        return Optional.ofNullable(summary);
    }

    @Override
    public FirstCampaign firstCampaign() {
        return campaign;
    }

    @Override
    public void onLeaderObserved(LeaderObserved observed) {
        report(new LifecycleEvent.LeaderChanged(observed));
    }

    @Override
    public void onUsed() {
        lastUseMillis = monotonicMillis.getAsLong();
    }

    @Override
    public void onIdle(IdleState state) {
        report(new LifecycleEvent.FoundIdle(address.id, state));
    }

    @Override
    public void onPassivationRefused() {
        report(new LifecycleEvent.PassivationRefused(address.id));
    }

    @Override
    public void onPassivated(ReplicaSummary closed) {
        summary = closed;
    }

    @Override
    public void onReturned(PartitionCommand request) {
        address.tell(request);
    }

    @Override
    public void onFailed(ReplicaFailure failure) {
        report(new LifecycleEvent.RunFailed(address.id, failure));
    }

    private void report(LifecycleEvent event) {
        manager.tell(new ReplicaManager.Occurred(event));
    }
}
