package io.millrace.broker.api.metadata;

import io.millrace.broker.error.ApiError;
import io.millrace.broker.observability.health.Readiness;
import io.millrace.broker.routing.PartitionTarget;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.protocol.TopicName;
import java.util.function.Supplier;

/** The lookup of topics and partitions by name in this broker's metadata. A missing one results in an API error. */
public final class TopicLookup {
    private final Supplier<ClusterMetadata> metadata;
    private final Readiness readiness;

    public TopicLookup(Supplier<ClusterMetadata> metadata, Readiness readiness) {
        this.metadata = metadata;
        this.readiness = readiness;
    }

    /**
     * Returns the cluster metadata.
     *
     * @throws io.millrace.broker.error.ApiException if this broker has not loaded it yet
     */
    public ClusterMetadata metadata() {
        readiness.require(Readiness.Condition.METADATA);
        return metadata.get();
    }

    /**
     * Returns the topic with this name.
     *
     * @throws io.millrace.broker.error.ApiException if it does not exist
     */
    public TopicMetadata topic(String name) {
        return metadata().topic(name).orElseThrow(() -> new ApiError.UnknownTopic(shortened(name)).asException());
    }

    /** Truncates a name. The error repeats it twice, and it may be as large as a whole request. */
    private static String shortened(String name) {
        return name.length() > TopicName.LENGTH_MAX ? name.substring(0, TopicName.LENGTH_MAX) + "..." : name;
    }

    /**
     * Returns a partition of the topic.
     *
     * @throws io.millrace.broker.error.ApiException if the topic has no such partition
     */
    public PartitionTarget partition(TopicMetadata topic, int partition) {
        if (!topic.hasPartition(partition)) {
            throw new ApiError.UnknownPartition(topic.name(), partition, topic.partitionCount()).asException();
        }
        return new PartitionTarget(topic.name(), topic.id(), partition);
    }
}
