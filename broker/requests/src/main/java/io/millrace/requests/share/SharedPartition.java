package io.millrace.requests.share;

import io.millrace.protocol.PartitionKey;

/** A partition that a share group consumes, as the listeners see it. */
public record SharedPartition(String topic, long topicId, int partition) {
    PartitionKey key() {
        return new PartitionKey(topicId, partition);
    }
}
