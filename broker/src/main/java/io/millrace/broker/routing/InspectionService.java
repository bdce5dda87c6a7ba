package io.millrace.broker.routing;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.partition.raft.routing.ReplicaId;
import io.millrace.partition.replica.api.PartitionStatus;
import java.time.Duration;
import java.util.Collection;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;

/** Queries of partition status, for administrative APIs. Thread-safe. */
public final class InspectionService {
    private final LeaderView leaders;
    private final ActorRef<LeaderDirectory.Command> directory;
    private final ActorRef<ReplicaInspector.Command> inspector;
    private final Consumer<Behavior<LeaderWaiter.Message>> spawn;

    /**
     * Creates the service.
     *
     * @param spawn spawns an actor in the broker's actor system
     */
    public InspectionService(
            LeaderView leaders,
            ActorRef<LeaderDirectory.Command> directory,
            ActorRef<ReplicaInspector.Command> inspector,
            Consumer<Behavior<LeaderWaiter.Message>> spawn) {
        this.leaders = leaders;
        this.directory = directory;
        this.inspector = inspector;
        this.spawn = spawn;
    }

    /**
     * Returns the status that each of these replicas reports for itself, or empty for one that does not respond in
     * time. Never fails.
     */
    public CompletionStage<Map<ReplicaId, Optional<PartitionStatus>>> inspect(
            Collection<ReplicaId> replicas, Duration timeout) {
        CompletableFuture<Map<ReplicaId, Optional<PartitionStatus>>> result = new CompletableFuture<>();
        inspector.tell(new ReplicaInspector.Inspect(replicas, timeout, result));
        return result;
    }

    /** Returns whether every partition of a new topic got a leader within the timeout. */
    public CompletionStage<Boolean> awaitLeaders(TopicMetadata topic, Duration timeout) {
        CompletableFuture<Boolean> done = new CompletableFuture<>();
        spawn.accept(LeaderWaiter.create(topic.id(), topic.partitionCount(), leaders, directory, timeout, done));
        return done;
    }
}
