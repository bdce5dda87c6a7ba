package io.millrace.coordinator.runtime;

import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import io.millrace.common.dispatch.Tenant;
import io.millrace.controller.config.CoordinatorCount;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.Fence;
import io.millrace.errors.ApiException;
import io.millrace.errors.PartitionError;
import io.millrace.errors.RequestError;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.KeyPartitioner;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Supplier;

/** A client that sends commands to the coordinators of one internal topic, on any broker. Thread-safe. */
public final class CoordinatorClient<C extends Message, P> {
    private static final int REPLICATION_FACTOR = 3;

    /** What a command does, which determines whether it is sent again if its outcome is unknown. */
    public enum CommandKind {
        READ,
        IDEMPOTENT_WRITE,
        WRITE
    }

    private final String topicName;
    private final Parser<P> replies;
    private final Supplier<ClusterMetadata> metadata;
    private final PartitionGateway gateway;
    private final ControllerClient controller;

    /** @param metadata supplies the cluster metadata, and throws if this broker has not loaded it yet */
    public CoordinatorClient(
            String topicName,
            Parser<P> replies,
            Supplier<ClusterMetadata> metadata,
            PartitionGateway gateway,
            ControllerClient controller) {
        this.topicName = topicName;
        this.replies = replies;
        this.metadata = metadata;
        this.gateway = gateway;
        this.controller = controller;
    }

    /** Returns the internal topic, if this broker knows of it. */
    public Optional<TopicMetadata> topic() {
        return metadata.get().topic(topicName);
    }

    /** Returns the internal topic, and creates it first if necessary. */
    public CompletionStage<TopicMetadata> ensureTopic(long timeoutMillis) {
        // The controller chooses the count, and ignores the requested one.
        return ensureTopic(CoordinatorCount.DEFAULT, timeoutMillis);
    }

    /** Like {@link #ensureTopic(long)}, for a topic that does not have the usual number of partitions. */
    public CompletionStage<TopicMetadata> ensureTopic(int partitions, long timeoutMillis) {
        Optional<TopicMetadata> existing = topic();
        if (existing.isPresent()) {
            return CompletableFuture.completedFuture(existing.get());
        }
        // The controller adds replicas when the cluster grows.
        int replicas =
                Math.min(REPLICATION_FACTOR, metadata.get().knownBrokers().size());
        return controller
                .create(
                        topicName,
                        partitions,
                        replicas,
                        List.of(),
                        Map.of("retention.ms", "unlimited", "retention.bytes", "unlimited"),
                        Duration.ofMillis(timeoutMillis))
                // If another request created the topic first, the local metadata may have it by now.
                .exceptionally(thrown -> topic().orElseThrow(() -> creationError(thrown)));
    }

    private RuntimeException creationError(Throwable thrown) {
        Throwable cause = ApiException.unwrap(thrown);
        return cause instanceof ApiException known
                ? unavailable("topic " + topicName + " is being created: " + known.error())
                : new IllegalStateException(cause);
    }

    /** Returns the partition that holds a key. The partition count of an internal topic must never change. */
    public static int partitionOf(String key, TopicMetadata topic) {
        return KeyPartitioner.forKey(Bytes.wrap(key.getBytes(StandardCharsets.UTF_8)), topic.partitionCount());
    }

    /**
     * Sends a command to the coordinator of a partition. Fails with an {@link ApiException} if there is no reply.
     *
     * @param maxWaitMillis how long the coordinator may defer the response
     * @param deadlineMillis a time on the gateway's clock
     */
    public CompletionStage<P> send(
            TopicMetadata topic, int partition, C command, CommandKind kind, long maxWaitMillis, long deadlineMillis) {
        return send(topic, partition, command, kind, CommonMessages.fence(0), maxWaitMillis, deadlineMillis);
    }

    /** Sends a command that fails with {@code BROKER_NOT_READY} unless the coordinator passes the fence. */
    public CompletionStage<P> send(
            TopicMetadata topic,
            int partition,
            C command,
            CommandKind kind,
            Fence fence,
            long maxWaitMillis,
            long deadlineMillis) {
        long now = gateway.nowMillis();
        // End the wait before the deadline, so that the caller gets a reply instead of a timeout.
        long wait = Math.min(maxWaitMillis, (deadlineMillis - now) * 9 / 10);
        // Only the commands of one tenant keep their order, so all writes without a principal have the same tenant.
        String tenant = gateway.owner()
                .principalOr(kind == CommandKind.READ ? Tenant.current().name() : "");
        PartitionRequest request = new PartitionRequest.Coordinate(
                CommonMessages.call(command, gateway.owner(), tenant, fence),
                now + wait,
                kind != CommandKind.WRITE,
                kind != CommandKind.READ);
        return gateway.send(new PartitionTarget(topic.name(), topic.id(), partition), request, deadlineMillis)
                .response()
                .handle((reply, thrown) -> {
                    if (thrown != null) {
                        throw toCoordinatorError(thrown);
                    }
                    return CommonMessages.parse(replies, ((PartitionReply.Coordinated) reply).response());
                });
    }

    /**
     * Sends a read-only command to all coordinators. The stage never fails.
     *
     * @param convert extracts the result from a reply, and throws for a rejection
     * @return one result per coordinator, which is empty if that coordinator failed or missed the deadline
     */
    public <T> CompletionStage<List<Optional<T>>> queryAll(C command, Function<P, T> convert, long deadlineMillis) {
        List<CompletableFuture<Optional<T>>> results = new ArrayList<>();
        TopicMetadata topic = topic().orElse(null);
        for (int i = 0; topic != null && i < topic.partitionCount(); i++) {
            results.add(send(topic, i, command, CommandKind.READ, 0, deadlineMillis)
                    .thenApply(convert)
                    .handle((result, thrown) -> Optional.ofNullable(result))
                    .toCompletableFuture());
        }
        return CompletableFuture.allOf(results.toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> results.stream().map(CompletableFuture::join).toList());
    }

    private static RuntimeException toCoordinatorError(Throwable thrown) {
        Throwable cause = ApiException.unwrap(thrown);
        if (cause instanceof ApiException known) {
            if (known.error() instanceof PartitionError.NoLeader) {
                return unavailable("the coordinator could not be reached in time");
            } else if (known.error() instanceof PartitionError.ReplicaFailed failed) {
                return unavailable(failed.problem());
            }
            return known;
        }
        return new IllegalStateException(cause);
    }

    private static ApiException unavailable(String problem) {
        return new RequestError.CoordinatorUnavailable(problem).asException();
    }
}
