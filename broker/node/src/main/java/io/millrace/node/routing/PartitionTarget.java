package io.millrace.node.routing;

import io.millrace.protocol.PartitionKey;

/** The partition that a request is addressed to. */
public record PartitionTarget(String topic, long topicId, int partition) {
    public PartitionKey key() {
        return new PartitionKey(topicId, partition);
    }

    @Override
    public String toString() {
        return topic + "-" + partition;
    }
}
