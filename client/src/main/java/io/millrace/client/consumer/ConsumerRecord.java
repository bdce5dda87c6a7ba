package io.millrace.client.consumer;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.Header;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A record read from a partition. Immutable.
 *
 * @param topicPartition the topic and partition of the record
 * @param offset the offset of the record in its partition
 * @param timestampMillis the timestamp set by the producer, in milliseconds since the Unix epoch
 * @param key the key, or null; null is distinct from empty
 * @param value the value, or null; null is distinct from empty
 * @param headers the headers, in order
 */
public record ConsumerRecord(
        TopicPartition topicPartition,
        long offset,
        long timestampMillis,
        @Nullable Bytes key,
        @Nullable Bytes value,
        List<Header> headers) {
    /**
     * Creates a record with an unmodifiable copy of the headers.
     *
     * @param topicPartition the topic and partition of the record
     * @param offset the offset of the record in its partition
     * @param timestampMillis the timestamp set by the producer, in milliseconds since the Unix epoch
     * @param key the key, or null
     * @param value the value, or null
     * @param headers the headers, in order
     */
    public ConsumerRecord {
        headers = List.copyOf(headers);
    }

    /**
     * Returns the name of the record's topic.
     *
     * @return the topic name
     */
    public String topic() {
        return topicPartition.topic();
    }

    /**
     * Returns the number of the record's partition.
     *
     * @return the partition number, starting at 0
     */
    public int partition() {
        return topicPartition.partition();
    }
}
