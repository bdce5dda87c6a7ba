package io.millrace.coordinator.transfer;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.errors.ClusterError;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.protocol.PartitionKey;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/** A lookup of topics by id that distinguishes a deleted topic from one that is not known yet. Thread-safe. */
public final class TopicResolver {
    private record Index(long appliedIndex, Map<Long, TopicMetadata> byId) {}

    private final Supplier<ClusterMetadata> metadata;

    /** A cache. A racing thread may store an older index, which is harmless because each call checks its version. */
    private volatile Index index = new Index(-1, Map.of());

    public TopicResolver(Supplier<ClusterMetadata> metadata) {
        this.metadata = metadata;
    }

    /** Returns empty if the topic is deleted. Throws a retriable error if this broker's metadata is too old. */
    public Optional<TopicMetadata> find(long topicId) {
        ClusterMetadata current = metadata.get();
        if (topicId > current.appliedIndex()) { // a topic's id is the index at which it was created
            throw new ClusterError.BrokerNotReady(List.of("its metadata lacks the topic")).asException();
        }
        Index known = index;
        if (known.appliedIndex() != current.appliedIndex()) {
            known = new Index(
                    current.appliedIndex(),
                    current.topics().values().stream().collect(Collectors.toMap(TopicMetadata::id, topic -> topic)));
            index = known;
        }
        return Optional.ofNullable(known.byId().get(topicId));
    }

    /** Like {@link #find}, for a partition. */
    public Optional<PartitionTarget> target(PartitionKey key) {
        return find(key.topicId()).map(topic -> new PartitionTarget(topic.name(), topic.id(), key.partition()));
    }
}
