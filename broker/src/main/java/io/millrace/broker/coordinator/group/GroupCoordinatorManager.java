package io.millrace.broker.coordinator.group;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.SupervisorStrategy;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import io.millrace.broker.routing.LeaderDirectory;
import io.millrace.partition.raft.routing.ReplicaId;
import io.millrace.partition.raft.routing.ReplicaMessage;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.protocol.TopicName;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * An actor that runs a coordinator for each locally led partition of {@code __groups}. Leader observations pass through
 * it before they reach the leader directory. For such a partition it delays the observation until the coordinator is
 * ready, and then publishes the coordinator as the leader's address.
 */
public final class GroupCoordinatorManager extends AbstractBehavior<GroupCoordinatorManager.Command> {
    private static final Duration RESTART_DELAY_MIN = Duration.ofMillis(200);
    private static final Duration RESTART_DELAY_MAX = Duration.ofSeconds(10);

    public sealed interface Command {}

    /** A leader observation from a local replica. */
    public record Observed(LeaderObserved observed) implements Command {}

    private record Ready(LeaderObserved observed, ActorRef<ReplicaMessage> coordinator) implements Command {}

    private final ActorRef<LeaderDirectory.Command> directory;
    private final GroupCoordinatorSettings settings;
    private final Map<ReplicaId, ActorRef<ReplicaMessage>> coordinators = new HashMap<>();

    public static Behavior<Command> create(
            ActorRef<LeaderDirectory.Command> directory, GroupCoordinatorSettings settings) {
        return Behaviors.setup(context -> new GroupCoordinatorManager(context, directory, settings));
    }

    private GroupCoordinatorManager(
            ActorContext<Command> context,
            ActorRef<LeaderDirectory.Command> directory,
            GroupCoordinatorSettings settings) {
        super(context);
        this.directory = directory;
        this.settings = settings;
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessage(Observed.class, this::onObserved)
                .onMessage(Ready.class, this::onReady)
                .build();
    }

    private Behavior<Command> onObserved(Observed message) {
        LeaderObserved observed = message.observed();
        if (!observed.replica().topic().equals(TopicName.GROUPS)) {
            directory.tell(new LeaderDirectory.Observed(observed));
            return this;
        }
        ActorRef<ReplicaMessage> before = coordinators.remove(observed.replica());
        if (before != null) {
            getContext().stop(before);
        }
        if (observed.leaderRef().isPresent()) {
            startCoordinator(observed, observed.leaderRef().get());
        } else {
            directory.tell(new LeaderDirectory.Observed(observed));
        }
        return this;
    }

    private void startCoordinator(LeaderObserved observed, ActorRef<PartitionCommand> partition) {
        ActorRef<Command> self = getContext().getSelf();
        Behavior<ReplicaMessage> coordinator = Behaviors.setup(context -> GroupCoordinator.create(
                observed.replica(),
                observed.term(),
                partition,
                settings,
                () -> self.tell(new Ready(observed, context.getSelf()))));
        coordinators.put(
                observed.replica(),
                getContext()
                        .spawnAnonymous(Behaviors.supervise(coordinator)
                                .onFailure(SupervisorStrategy.restartWithBackoff(
                                        RESTART_DELAY_MIN, RESTART_DELAY_MAX, 0.2))));
    }

    private Behavior<Command> onReady(Ready message) {
        LeaderObserved observed = message.observed();
        if (message.coordinator().equals(coordinators.get(observed.replica()))) {
            directory.tell(new LeaderDirectory.Observed(new LeaderObserved(
                    observed.replica(),
                    observed.term(),
                    observed.leader(),
                    Optional.of(message.coordinator().narrow()))));
        }
        return this;
    }
}
