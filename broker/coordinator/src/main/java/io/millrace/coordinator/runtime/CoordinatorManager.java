package io.millrace.coordinator.runtime;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.ChildFailed;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.Terminated;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import io.millrace.common.dispatch.ClientDispatchers;
import io.millrace.common.supervision.ComponentFailure;
import io.millrace.node.routing.LeaderDirectory;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * An actor that runs a coordinator for each locally led partition of a coordinator's topic. Leader observations pass
 * through it before they reach the leader directory. For such a partition it delays the observation until the
 * coordinator is ready, and then publishes the coordinator as the leader's address.
 *
 * <p>A coordinator handles its own exceptions. If one fails nevertheless, the broker exits. A replacement in the same
 * term could load the log before the writes in flight are committed.
 */
public final class CoordinatorManager extends AbstractBehavior<CoordinatorManager.Command> {
    public sealed interface Command {}

    /** A leader observation from a local replica. */
    public record Observed(LeaderObserved observed) implements Command {}

    private record Ready(ReplicaId replica, ActorRef<ReplicaMessage> coordinator) implements Command {}

    /** A coordinator, and the latest observation of its partition. */
    private record Running(ActorRef<ReplicaMessage> actor, LeaderObserved observed, boolean isReady) {}

    private final ActorRef<LeaderDirectory.Command> directory;
    private final CoordinatorSettings settings;
    private final Map<String, CoordinatorType<?, ?, ?>> typesByTopic = new HashMap<>();
    private final Map<ReplicaId, Running> coordinators = new HashMap<>();

    public static Behavior<Command> create(
            ActorRef<LeaderDirectory.Command> directory,
            List<CoordinatorType<?, ?, ?>> types,
            CoordinatorSettings settings) {
        return Behaviors.setup(context -> new CoordinatorManager(context, directory, types, settings));
    }

    private CoordinatorManager(
            ActorContext<Command> context,
            ActorRef<LeaderDirectory.Command> directory,
            List<CoordinatorType<?, ?, ?>> types,
            CoordinatorSettings settings) {
        super(context);
        this.directory = directory;
        this.settings = settings;
        types.forEach(type -> typesByTopic.put(type.topic(), type));
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessage(Observed.class, this::onObserved)
                .onMessage(Ready.class, this::onReady)
                .onSignal(ChildFailed.class, failed -> ComponentFailure.onTerminated(getContext(), failed))
                .onSignal(Terminated.class, lostLeadership -> this)
                .build();
    }

    private Behavior<Command> onObserved(Observed message) {
        LeaderObserved observed = message.observed();
        CoordinatorType<?, ?, ?> type = typesByTopic.get(observed.replica().topic());
        if (type == null) {
            directory.tell(new LeaderDirectory.Observed(observed));
            return this;
        }
        Running before = coordinators.remove(observed.replica());
        if (before != null
                && before.observed().term() == observed.term()
                && before.observed().leaderRef().equals(observed.leaderRef())) {
            update(new Running(before.actor(), observed, before.isReady())); // The in-sync replicas have changed.
            return this;
        } else if (before != null) {
            getContext().stop(before.actor());
        }
        if (observed.leaderRef().isPresent()) {
            startCoordinator(type, observed, observed.leaderRef().get());
        } else {
            directory.tell(new LeaderDirectory.Observed(observed));
        }
        return this;
    }

    private void startCoordinator(
            CoordinatorType<?, ?, ?> type, LeaderObserved observed, ActorRef<PartitionCommand> partition) {
        ActorRef<Command> self = getContext().getSelf();
        Behavior<ReplicaMessage> coordinator = Behaviors.setup(context -> CoordinatorActor.create(
                type,
                observed.replica(),
                observed.term(),
                partition,
                settings,
                () -> self.tell(new Ready(observed.replica(), context.getSelf()))));
        ActorRef<ReplicaMessage> actor =
                getContext().spawnAnonymous(coordinator, DispatcherSelector.fromConfig(ClientDispatchers.COORDINATORS));
        getContext().watch(actor);
        update(new Running(actor, observed, false));
    }

    private Behavior<Command> onReady(Ready message) {
        Running running = coordinators.get(message.replica());
        if (running != null && running.actor().equals(message.coordinator())) {
            update(new Running(running.actor(), running.observed(), true));
        }
        return this;
    }

    private void update(Running running) {
        LeaderObserved observed = running.observed();
        coordinators.put(observed.replica(), running);
        if (running.isReady()) {
            directory.tell(new LeaderDirectory.Observed(new LeaderObserved(
                    observed.replica(),
                    observed.term(),
                    observed.leader(),
                    Optional.of(running.actor().narrow()),
                    observed.inSync())));
        }
    }
}
