package io.millrace.client.producer;

import io.millrace.protocol.FlushPolicy;

/**
 * The metadata of an acknowledged record. Immutable.
 *
 * @param topic the name of the topic
 * @param partition the partition number
 * @param offset the offset of the record in its partition; offsets start at 0 and are assigned consecutively
 * @param timestampMillis the record's timestamp in milliseconds since the Unix epoch; the time of the send if the
 *     record had none
 * @param flushPolicy the topic's flush policy, which determines how durable the record was when it was acknowledged
 * @param duplicate whether the record was skipped because the topic deduplicates ({@code deduplication.window.ms})
 *     and the partition already had a record with the same key and value, or with the same value of the topic's
 *     {@code deduplication.header}; {@code offset} then refers to that record
 */
public record RecordMetadata(
        String topic,
        int partition,
        long offset,
        long timestampMillis,
        FlushPolicy.When flushPolicy,
        boolean duplicate) {
    /**
     * Creates the metadata of a record that is not a duplicate.
     *
     * @param topic the name of the topic
     * @param partition the partition number
     * @param offset the offset of the record
     * @param timestampMillis the record's timestamp in milliseconds since the Unix epoch
     * @param flushPolicy the topic's flush policy
     */
    public RecordMetadata(
            String topic, int partition, long offset, long timestampMillis, FlushPolicy.When flushPolicy) {
        this(topic, partition, offset, timestampMillis, flushPolicy, false);
    }

    /**
     * Creates the metadata of a record that is not a duplicate and was flushed to disk on a majority of replicas.
     *
     * @param topic the name of the topic
     * @param partition the partition number
     * @param offset the offset of the record
     * @param timestampMillis the record's timestamp in milliseconds since the Unix epoch
     */
    public RecordMetadata(String topic, int partition, long offset, long timestampMillis) {
        this(topic, partition, offset, timestampMillis, FlushPolicy.When.COMMIT);
    }
}
