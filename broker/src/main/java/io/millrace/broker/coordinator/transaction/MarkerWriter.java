package io.millrace.broker.coordinator.transaction;

import io.millrace.broker.coordinator.group.GroupCoordinatorClient;
import io.millrace.broker.error.ApiError;
import io.millrace.broker.routing.PartitionGateway;
import io.millrace.broker.routing.PartitionKey;
import io.millrace.broker.routing.PartitionRequest;
import io.millrace.broker.routing.PartitionTarget;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.protocol.record.TransactionMarker;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** The sender of transaction markers to partitions and groups. Each call is one attempt. Thread-safe. */
public final class MarkerWriter {
    private static final long ATTEMPT_TIMEOUT_MILLIS = 5_000;

    /** The topic names by id, as of one version of the metadata. */
    private record TopicNames(long appliedIndex, Map<Long, String> byId) {}

    private final Supplier<ClusterMetadata> metadata;
    private final PartitionGateway gateway;
    private final GroupCoordinatorClient groups;
    private final LongSupplier wallMillis;
    private volatile TopicNames names = new TopicNames(-1, Map.of());

    public MarkerWriter(
            Supplier<ClusterMetadata> metadata,
            PartitionGateway gateway,
            GroupCoordinatorClient groups,
            LongSupplier wallMillis) {
        this.metadata = metadata;
        this.gateway = gateway;
        this.groups = groups;
        this.wallMillis = wallMillis;
    }

    /** Succeeds when the marker is committed, or at once if the topic has been deleted. */
    CompletionStage<?> write(PartitionKey partition, TransactionMarker marker) {
        TopicNames known = topicNames();
        String topic = known.byId().get(partition.topicId());
        if (topic == null) {
            // A topic's id is the index at which it was created, so a higher one is a topic that is not known yet.
            return partition.topicId() <= known.appliedIndex()
                    ? CompletableFuture.completedFuture(null)
                    : CompletableFuture.failedFuture(
                            new ApiError.BrokerNotReady(List.of("its metadata lacks the topic")).asException());
        }
        return gateway.send(
                        new PartitionTarget(topic, partition.topicId(), partition.partition()),
                        new PartitionRequest.WriteMarker(marker, wallMillis.getAsLong()),
                        deadlineMillis())
                .response();
    }

    CompletionStage<?> write(String group, TransactionMarker marker) {
        return groups.endTransaction(
                group, marker.producerId(), marker.transactionNumber(), marker.commit(), deadlineMillis());
    }

    private TopicNames topicNames() {
        ClusterMetadata current = metadata.get();
        TopicNames known = names;
        if (known.appliedIndex() != current.appliedIndex()) {
            Map<Long, String> byId = new HashMap<>();
            current.topics().values().forEach(topic -> byId.put(topic.id(), topic.name()));
            known = new TopicNames(current.appliedIndex(), byId);
            names = known;
        }
        return known;
    }

    private long deadlineMillis() {
        return gateway.nowMillis() + ATTEMPT_TIMEOUT_MILLIS;
    }
}
