package io.millrace.broker.coordinator.runtime;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import io.millrace.broker.routing.LeaderDirectory;
import io.millrace.partition.dispatch.ClientDispatchers;
import io.millrace.partition.raft.routing.ReplicaId;
import io.millrace.partition.raft.routing.ReplicaMessage;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * An actor that runs a coordinator for each locally led partition of a coordinator's topic. Leader observations pass
 * through it before they reach the leader directory. For such a partition it delays the observation until the
 * coordinator is ready, and then publishes the coordinator as the leader's address.
 */
public final class CoordinatorManager extends AbstractBehavior<CoordinatorManager.Command> {
    public sealed interface Command {}

    /** A leader observation from a local replica. */
    public record Observed(LeaderObserved observed) implements Command {}

    private record Ready(LeaderObserved observed, ActorRef<ReplicaMessage> coordinator) implements Command {}

    private final ActorRef<LeaderDirectory.Command> directory;
    private final CoordinatorSettings settings;
    private final Map<String, CoordinatorType<?, ?, ?>> typesByTopic = new HashMap<>();
    private final Map<ReplicaId, ActorRef<ReplicaMessage>> coordinators = new HashMap<>();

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
                .build();
    }

    private Behavior<Command> onObserved(Observed message) {
        LeaderObserved observed = message.observed();
        CoordinatorType<?, ?, ?> type = typesByTopic.get(observed.replica().topic());
        if (type == null) {
            directory.tell(new LeaderDirectory.Observed(observed));
            return this;
        }
        ActorRef<ReplicaMessage> before = coordinators.remove(observed.replica());
        if (before != null) {
            getContext().stop(before);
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
                () -> self.tell(new Ready(observed, context.getSelf()))));
        coordinators.put(
                observed.replica(),
                getContext()
                        .spawnAnonymous(coordinator, DispatcherSelector.fromConfig(ClientDispatchers.COORDINATORS)));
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
