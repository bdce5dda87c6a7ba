package io.millrace.client.producer;

import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Header;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A record to be sent by a {@link Producer}. Immutable.
 *
 * <pre>{@code
 * ProducerRecord.of("orders", Bytes.utf8("o-17"), Bytes.utf8("{…}")).withHeader("trace", Bytes.utf8("4bf92f35"))
 * }</pre>
 *
 * @param topic the name of the topic
 * @param partition the partition number, or null to let the producer choose. By default it hashes the key as Kafka
 *     does, and sends records without a key to one partition at a time
 * @param key the key, or null; null is distinct from empty
 * @param value the value, or null; null is distinct from empty
 * @param timestampMillis the timestamp in milliseconds since the Unix epoch, or null for the time of
 *     {@link Producer#send}
 * @param headers the headers, in order
 */
public record ProducerRecord(
        String topic,
        @Nullable Integer partition,
        @Nullable Bytes key,
        @Nullable Bytes value,
        @Nullable Long timestampMillis,
        List<Header> headers) {
    /**
     * Creates a validated record with a copy of the headers.
     *
     * @param topic the name of the topic
     * @param partition the partition number, or null to let the producer choose
     * @param key the key, or null
     * @param value the value, or null
     * @param timestampMillis the timestamp in milliseconds since the Unix epoch, or null for the time of
     *     {@link Producer#send}
     * @param headers the headers, in order
     * @throws IllegalArgumentException if the partition or the timestamp is negative
     */
    public ProducerRecord {
        if (partition != null && partition < 0) {
            throw new IllegalArgumentException("partition is " + partition + ", but must not be negative");
        }
        if (timestampMillis != null && timestampMillis < 0) {
            throw new IllegalArgumentException("timestampMillis is " + timestampMillis + ", but must not be negative");
        }
        headers = List.copyOf(headers);
    }

    /**
     * Creates a record without a key.
     *
     * @param topic the name of the topic
     * @param value the value, or null
     * @return a record without headers, whose partition and timestamp the producer chooses
     */
    public static ProducerRecord of(String topic, @Nullable Bytes value) {
        return new ProducerRecord(topic, null, null, value, null, List.of());
    }

    /**
     * Creates a record with a key, which determines its partition.
     *
     * @param topic the name of the topic
     * @param key the key, or null
     * @param value the value, or null
     * @return a record without headers, whose timestamp is the time of the send
     */
    public static ProducerRecord of(String topic, @Nullable Bytes key, @Nullable Bytes value) {
        return new ProducerRecord(topic, null, key, value, null, List.of());
    }

    /**
     * Returns a copy that is sent to the given partition regardless of its key.
     *
     * @param newPartition the partition number
     * @return the modified copy
     * @throws IllegalArgumentException if the partition is negative
     */
    public ProducerRecord withPartition(int newPartition) {
        return new ProducerRecord(topic, newPartition, key, value, timestampMillis, headers);
    }

    /**
     * Returns a copy with the given timestamp.
     *
     * @param newTimestampMillis the timestamp in milliseconds since the Unix epoch
     * @return the modified copy
     * @throws IllegalArgumentException if the timestamp is negative
     */
    public ProducerRecord withTimestamp(long newTimestampMillis) {
        return new ProducerRecord(topic, partition, key, value, newTimestampMillis, headers);
    }

    /**
     * Returns a record that continues the trace of a consumed record. Use it where no span is current, as in a stream.
     *
     * @param cause the consumed record
     * @return a copy with the W3C trace headers of {@code cause}, or this record if it has its own or there are none
     */
    public ProducerRecord withTraceOf(ConsumerRecord cause) {
        if (cause.headers().isEmpty() || hasTrace()) {
            return this;
        }
        ProducerRecord traced = this;
        for (Header header : cause.headers()) {
            if (header.key().equals("traceparent") || header.key().equals("tracestate")) {
                traced = traced.withHeader(header.key(), header.value());
            }
        }
        return traced;
    }

    /**
     * Returns whether this record belongs to a trace.
     *
     * @return true if it has the header {@code traceparent}
     */
    public boolean hasTrace() {
        return !headers.isEmpty()
                && headers.stream().anyMatch(header -> header.key().equals("traceparent"));
    }

    /**
     * Returns a copy with an additional header after the existing ones.
     *
     * @param name the name of the header
     * @param headerValue the value of the header, or null
     * @return the modified copy
     */
    public ProducerRecord withHeader(String name, @Nullable Bytes headerValue) {
        List<Header> extended = new ArrayList<>(headers);
        extended.add(new Header(name, headerValue));
        return new ProducerRecord(topic, partition, key, value, timestampMillis, extended);
    }
}
