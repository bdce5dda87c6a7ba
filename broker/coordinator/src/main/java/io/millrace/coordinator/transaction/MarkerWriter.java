package io.millrace.coordinator.transaction;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.group.GroupCoordinatorClient;
import io.millrace.coordinator.transfer.TopicResolver;
import io.millrace.node.capacity.Owner;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.record.TransactionMarker;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** The sender of transaction markers to partitions and groups. Each call is one attempt. Thread-safe. */
public final class MarkerWriter {
    private static final long ATTEMPT_TIMEOUT_MILLIS = 5_000;

    private final TopicResolver topics;
    private final PartitionGateway gateway;
    private final GroupCoordinatorClient groups;
    private final LongSupplier wallMillis;

    public MarkerWriter(
            Supplier<ClusterMetadata> metadata,
            PartitionGateway gateway,
            GroupCoordinatorClient groups,
            LongSupplier wallMillis) {
        this.topics = new TopicResolver(metadata);
        this.gateway = gateway;
        this.groups = groups;
        this.wallMillis = wallMillis;
    }

    /** Succeeds when the marker is committed, or at once if the topic has been deleted. */
    CompletionStage<?> write(PartitionKey partition, TransactionMarker marker) {
        PartitionRequest request = new PartitionRequest.WriteMarker(marker, wallMillis.getAsLong());
        return CompletableFuture.completedFuture(partition)
                .thenApply(topics::target)
                .thenCompose(target -> target.isPresent()
                        ? gateway.send(target.get(), request, deadlineMillis()).response()
                        : CompletableFuture.completedFuture(null));
    }

    CompletionStage<?> write(String group, TransactionMarker marker, Owner owner) {
        return groups.endTransaction(
                group, marker.producerId(), marker.transactionNumber(), marker.commit(), owner, deadlineMillis());
    }

    private long deadlineMillis() {
        return gateway.nowMillis() + ATTEMPT_TIMEOUT_MILLIS;
    }
}
