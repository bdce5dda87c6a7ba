package io.millrace.coordinator.share.protocol;

import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.protocol.PartitionKey;

/**
 * The identity of a message, and the place of its payload.
 *
 * @param partition the original partition
 * @param offset the original offset
 * @param deadLetterTopicId for a redriven message, the topic whose partition 0 holds the payload; otherwise 0
 */
public record MessageLocation(PartitionKey partition, long offset, long deadLetterTopicId, long deadLetterOffset) {
    public MessageLocation(PartitionKey partition, long offset) {
        this(partition, offset, 0, 0);
    }

    public static MessageLocation of(StoredShareMessage stored) {
        PartitionKey partition = new PartitionKey(stored.getTopicId(), stored.getPartition());
        return new MessageLocation(
                partition, stored.getOffset(), stored.getDeadLetterTopicId(), stored.getDeadLetterOffset());
    }

    /** Starts a stored message with this location. */
    public StoredShareMessage.Builder toStored() {
        return StoredShareMessage.newBuilder()
                .setTopicId(partition.topicId())
                .setPartition(partition.partition())
                .setOffset(offset)
                .setDeadLetterTopicId(deadLetterTopicId)
                .setDeadLetterOffset(deadLetterOffset);
    }

    public boolean redriven() {
        return deadLetterTopicId != 0;
    }

    public PartitionKey payloadPartition() {
        return redriven() ? new PartitionKey(deadLetterTopicId, 0) : partition;
    }

    public long payloadOffset() {
        return redriven() ? deadLetterOffset : offset;
    }
}
