package io.millrace.controller.api;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;

/**
 * The most partitions that a principal may have after a request. The controller checks it, because concurrent requests
 * could each pass the check on their broker.
 *
 * @param owner the principal that the topic will count for; empty for a caller without a limit
 */
public record PartitionAllowance(String owner, long partitionsMax) {
    public static final PartitionAllowance UNLIMITED = new PartitionAllowance("", Long.MAX_VALUE);

    /** Returns how many partitions a topic may have, next to the owner's other topics. */
    public int remainingFor(String topic, ClusterMetadata metadata) {
        if (equals(UNLIMITED)) {
            return Integer.MAX_VALUE;
        }
        long held = metadata.topics().values().stream()
                .filter(other -> other.owner().equals(owner) && !other.name().equals(topic))
                .mapToLong(TopicMetadata::partitionCount)
                .sum();
        return (int) Math.max(0, Math.min(Integer.MAX_VALUE, partitionsMax - held));
    }
}
