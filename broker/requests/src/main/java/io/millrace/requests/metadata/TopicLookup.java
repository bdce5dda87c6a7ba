package io.millrace.requests.metadata;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.errors.RequestError;
import io.millrace.errors.TopicError;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.protocol.TopicName;
import io.millrace.requests.health.Readiness;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/** The lookup of topics and partitions by name in this broker's metadata. A missing one results in an API error. */
public final class TopicLookup {
    private final Supplier<ClusterMetadata> metadata;
    private final Readiness readiness;

    /** An index of one version of the topics. */
    private record TopicsById(ClusterMetadata source, Map<Long, TopicMetadata> topics) {}

    private volatile TopicsById byId = new TopicsById(ClusterMetadata.EMPTY, Map.of());

    public TopicLookup(Supplier<ClusterMetadata> metadata, Readiness readiness) {
        this.metadata = metadata;
        this.readiness = readiness;
    }

    /** Returns the cluster metadata. Throws {@code BROKER_NOT_READY} if this broker has not loaded it yet. */
    public ClusterMetadata metadata() {
        readiness.require(Readiness.Condition.METADATA);
        return metadata.get();
    }

    /** Returns the topic with this name. Throws {@code UNKNOWN_TOPIC} or {@code BROKER_NOT_READY}. */
    public TopicMetadata topic(String name) {
        return metadata().topic(name).orElseThrow(() -> new TopicError.UnknownTopic(shortened(name)).asException());
    }

    /** Returns the topic with this id, or empty if it does not exist. */
    @SuppressWarnings("ReferenceEquality") // The metadata is immutable, and comparing it would take too long.
    public Optional<TopicMetadata> topicWithId(long id) {
        ClusterMetadata current = metadata();
        TopicsById index = byId;
        if (index.source() != current) {
            index = new TopicsById(
                    current,
                    current.topics().values().stream().collect(Collectors.toMap(TopicMetadata::id, topic -> topic)));
            byId = index;
        }
        return Optional.ofNullable(index.topics().get(id));
    }

    /** Truncates a name. The error repeats it twice, and it may be as large as a whole request. */
    private static String shortened(String name) {
        return name.length() > TopicName.LENGTH_MAX ? name.substring(0, TopicName.LENGTH_MAX) + "..." : name;
    }

    /** Returns a partition of the topic. Throws {@code UNKNOWN_PARTITION} if the topic has no such partition. */
    public PartitionTarget partition(TopicMetadata topic, int partition) {
        if (!topic.hasPartition(partition)) {
            throw new TopicError.UnknownPartition(topic.name(), partition, topic.partitionCount()).asException();
        }
        return new PartitionTarget(topic.name(), topic.id(), partition);
    }

    /**
     * Like {@link #topic}, for a client's read. Throws {@code INVALID_REQUEST} for the scheduler's payload topic,
     * because reading it would bypass the ACLs of the topics that its messages are meant for.
     */
    public TopicMetadata readableTopic(String name) {
        if (name.equals(TopicName.SCHEDULER_PAYLOADS)) {
            throw new RequestError.InvalidRequest("topic", "clients cannot read the internal topic " + name)
                    .asException();
        }
        return topic(name);
    }

    /** Returns the metadata, which may be incomplete while this broker is not ready. */
    public ClusterMetadata uncheckedMetadata() {
        return metadata.get();
    }
}
