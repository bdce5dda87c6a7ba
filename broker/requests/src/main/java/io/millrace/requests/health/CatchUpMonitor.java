package io.millrace.requests.health;

import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.node.routing.InspectionClient;
import io.millrace.node.routing.LeaderView;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.routing.ReplicaId;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;

/**
 * An actor that repeats the {@link CatchUpCheck} of a starting broker, and reports its progress to {@link Readiness}. It
 * stops when all replicas have caught up. Its queries do not wake passive replicas.
 */
public final class CatchUpMonitor extends AbstractBehavior<CatchUpMonitor.Command> {
    private static final Duration INTERVAL = Duration.ofMillis(100);
    private static final Duration INSPECTION_TIMEOUT = Duration.ofSeconds(5);

    public sealed interface Command {}

    private enum Check implements Command {
        INSTANCE
    }

    private record Inspected(Map<ReplicaId, Optional<PartitionStatus>> statuses) implements Command {}

    /** The inputs of a check. All of them must be thread-safe. */
    public record Sources(
            int brokerId,
            Readiness readiness,
            MetadataView metadata,
            LeaderView leaders,
            InspectionClient inspection,
            LongSupplier monotonicMillis) {}

    private final Sources sources;
    private final CatchUpCheck check;

    /** Creates the behavior. Spawn it once the broker's metadata has caught up. */
    public static Behavior<Command> create(Sources sources) {
        return Behaviors.setup(context -> new CatchUpMonitor(context, sources).onCheck());
    }

    private CatchUpMonitor(ActorContext<Command> context, Sources sources) {
        super(context);
        context.setLoggerName(CatchUpMonitor.class);
        this.sources = sources;
        this.check = new CatchUpCheck(sources.brokerId(), sources.metadata().current(), nowMillis());
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessageEquals(Check.INSTANCE, this::onCheck)
                .onMessage(Inspected.class, this::onInspected)
                .build();
    }

    private Behavior<Command> onCheck() {
        List<ReplicaId> candidates = check.candidates(
                sources.metadata().current(),
                sources.leaders()::readyLeaderOf,
                sources.readiness().isReady(),
                nowMillis());
        getContext()
                .pipeToSelf(
                        sources.inspection().inspect(candidates, INSPECTION_TIMEOUT),
                        (statuses, never) -> new Inspected(statuses));
        return this;
    }

    private Behavior<Command> onInspected(Inspected message) {
        message.statuses()
                .forEach((id, status) -> status.ifPresent(
                        it -> check.onStatus(id, it, sources.metadata().current())));
        sources.readiness().setReplicasBehind(check.pendingCount());
        if (check.pendingCount() == 0) {
            getContext().getLog().info("The replicas of this broker have caught up");
            return Behaviors.stopped();
        }
        getContext().scheduleOnce(INTERVAL, getContext().getSelf(), Check.INSTANCE);
        return this;
    }

    private long nowMillis() {
        return sources.monotonicMillis().getAsLong();
    }
}
