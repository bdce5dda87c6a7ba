package io.millrace.requests.admin;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.coordinator.format.ReaderPosition;
import io.millrace.coordinator.share.ReaderLookup;
import io.millrace.node.capacity.PerOwner;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.DescribeTopicResponse;
import io.millrace.protocol.v1.HoldingReader;
import io.millrace.protocol.v1.PartitionState;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;

/** The part of a topic's description that names the readers for which it keeps records. Thread-safe. */
public final class HoldingReaders {
    private static final long TIMEOUT_MILLIS = 3_000;

    private final AccessControl access;
    private final PerOwner<ReaderLookup> lookup;

    public HoldingReaders(AccessControl access, PerOwner<ReaderLookup> lookup) {
        this.access = access;
        this.lookup = lookup;
    }

    /** Adds the readers if the topic deletes finished messages. An unavailable coordinator causes no error. */
    CompletionStage<DescribeTopicResponse> addTo(
            DescribeTopicResponse described, ClusterMetadata metadata, RequestContext caller) {
        TopicMetadata topic = metadata.topic(described.getTopic().getName())
                .filter(it -> it.id() == described.getTopic().getId())
                .filter(it -> !TopicSettings.retentionGroups(it.settings()).isEmpty())
                .orElse(null);
        if (topic == null || !metadata.role().acceptsWrites()) {
            return CompletableFuture.completedFuture(described);
        }
        Map<PartitionKey, Long> logStarts = described.getPartitionsList().stream()
                .filter(state -> state.getLogStartOffset() < state.getHighWatermark())
                .collect(Collectors.toMap(
                        state -> new PartitionKey(topic.id(), state.getPartition()),
                        PartitionState::getLogStartOffset));
        return lookup.as(access.owner(caller))
                .findSlowest(logStarts, metadata, TIMEOUT_MILLIS)
                .exceptionally(unavailable -> Map.of())
                .thenApply(slowest -> {
                    DescribeTopicResponse.Builder response = described.toBuilder();
                    slowest.forEach((partition, reader) -> {
                        PartitionState.Builder state = response.getPartitionsBuilder(partition.partition());
                        if (reader.getOffset() < state.getHighWatermark()) {
                            state.setHeldBy(convert(reader, caller));
                        }
                    });
                    return response.build();
                });
    }

    private HoldingReader convert(ReaderPosition reader, RequestContext caller) {
        HoldingReader.Kind kind = switch (reader.getKind()) {
            case CONSUMER_GROUP -> HoldingReader.Kind.CONSUMER_GROUP;
            case SHARE_GROUP -> HoldingReader.Kind.SHARE_GROUP;
            case ROUTE -> HoldingReader.Kind.ROUTE;
            case SKIPPED_BY_SHARE_GROUP -> HoldingReader.Kind.SKIPPED_BY_SHARE_GROUP;
            case UNRECOGNIZED -> HoldingReader.Kind.KIND_UNSPECIFIED;
        };
        boolean isVisible = kind == HoldingReader.Kind.ROUTE
                ? access.visibleTopics(caller).test(reader.getTarget())
                : access.visibleGroups(caller).test(reader.getName());
        return HoldingReader.newBuilder()
                .setKind(kind)
                .setName(isVisible ? reader.getName() : "")
                .setOffset(reader.getOffset())
                .build();
    }
}
