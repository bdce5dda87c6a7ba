package io.millrace.node.routing;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import io.millrace.common.dispatch.Tenant;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.errors.ApiError;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.CapacityUsage;
import io.millrace.node.capacity.WorkBacklog;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.routing.ReplicaId;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Queries of partition status, for administrative APIs. Thread-safe. */
public final class InspectionClient {
    private static final int REPLICAS_MAX = 32_768;

    /** The fixed cost of an inspection, in replicas. */
    private static final int INSPECTION_OVERHEAD = 16;

    private static final ApiError BUSY =
            new RequestError.Overloaded("the caller has used its fair share of inspected_replicas", 0);

    private final WorkBacklog inFlight = new WorkBacklog("inspected_replicas", REPLICAS_MAX);
    private final Executor executor;
    private final LeaderView leaders;
    private final ActorRef<LeaderDirectory.Command> directory;
    private final ActorRef<ReplicaInspector.Command> inspector;
    private final Consumer<Behavior<LeaderWaiter.Message>> spawn;

    /**
     * Creates the service.
     *
     * @param spawn spawns an actor in the broker's actor system
     * @param executor continues the requests of clients, so that they do not run inside an actor
     */
    public InspectionClient(
            LeaderView leaders,
            ActorRef<LeaderDirectory.Command> directory,
            ActorRef<ReplicaInspector.Command> inspector,
            Consumer<Behavior<LeaderWaiter.Message>> spawn,
            Executor executor) {
        this.executor = executor;
        this.leaders = leaders;
        this.directory = directory;
        this.inspector = inspector;
        this.spawn = spawn;
    }

    /**
     * Returns the status that each of these replicas reports for itself, or empty for one that does not respond in
     * time. Never fails. This has no limit and completes inside an actor, so it is only for health checks.
     */
    public CompletionStage<Map<ReplicaId, Optional<PartitionStatus>>> inspect(
            Collection<ReplicaId> replicas, Duration timeout) {
        CompletableFuture<Map<ReplicaId, Optional<PartitionStatus>>> result = new CompletableFuture<>();
        inspector.tell(new ReplicaInspector.Inspect(replicas, timeout, result));
        return result;
    }

    /**
     * Like {@link #inspect}, but fails with OVERLOADED above the current tenant's share, and continues as that tenant.
     *
     * @param count the approximate number of replicas; it is capped, so that a huge topic cannot lock out other tenants
     * @param replicas called only if the inspection is admitted
     */
    public CompletionStage<Map<ReplicaId, Optional<PartitionStatus>>> inspectForClient(
            int count, Supplier<List<ReplicaId>> replicas, Duration timeout) {
        int weight = Math.min(count + INSPECTION_OVERHEAD, REPLICAS_MAX / 4);
        return inFlight.track(weight, BUSY, () -> asCurrentTenant(inspect(replicas.get(), timeout)));
    }

    /** Returns whether every partition of a new topic got a leader within the timeout. */
    public CompletionStage<Boolean> awaitLeaders(TopicMetadata topic, Duration timeout) {
        CompletableFuture<Boolean> done = new CompletableFuture<>();
        spawn.accept(LeaderWaiter.create(topic.id(), topic.partitionCount(), leaders, directory, timeout, done));
        return asCurrentTenant(done);
    }

    public CapacityUsage usage() {
        return inFlight.usage();
    }

    private <T> CompletionStage<T> asCurrentTenant(CompletionStage<T> stage) {
        return stage.thenApplyAsync(result -> result, Tenant.current().on(executor));
    }
}
