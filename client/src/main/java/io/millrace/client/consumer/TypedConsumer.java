package io.millrace.client.consumer;

import io.millrace.client.common.MillraceException;
import io.millrace.client.serialization.Deserializer;
import io.millrace.protocol.TopicPartition;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A {@link Consumer} of typed keys and values. It offers the common operations; {@link #unwrap()} gives access to the
 * others.
 *
 * <pre>{@code
 * try (TypedConsumer<String, Order> consumer = client.newConsumer(
 *         ConsumerSettings.DEFAULT.withGroup("billing"), Serdes.string(), JsonSerde.of(Order.class))) {
 *     consumer.subscribe("orders");
 *     while (running) {
 *         for (TypedRecord<String, Order> record : consumer.poll(Duration.ofSeconds(1))) {
 *             bill(record.value());
 *         }
 *     }
 * }
 * }</pre>
 *
 * <p>Use an instance from one thread at a time. In particular, a commit from another thread during {@link #poll} could
 * include records that have not been deserialized yet. {@link #wakeup} and {@link #close} may be called from any
 * thread.
 *
 * @param <K> the key type
 * @param <V> the value type
 */
public final class TypedConsumer<K, V> implements AutoCloseable {
    private final Consumer consumer;
    private final Deserializer<K> keyDeserializer;
    private final Deserializer<V> valueDeserializer;

    /** The error that cut the last poll short. The next poll throws it. */
    private @Nullable RecordDeserializationException pendingFailure;

    /**
     * Wraps a consumer, which may be a fake in tests.
     *
     * @param consumer the consumer to read with; {@link #close} closes it
     * @param keyDeserializer converts keys that are not null
     * @param valueDeserializer converts values that are not null
     */
    public TypedConsumer(Consumer consumer, Deserializer<K> keyDeserializer, Deserializer<V> valueDeserializer) {
        this.consumer = consumer;
        this.keyDeserializer = keyDeserializer;
        this.valueDeserializer = valueDeserializer;
    }

    /**
     * Subscribes to one topic; see {@link Consumer#subscribe(String)}.
     *
     * @param topic the topic's name
     * @throws IllegalStateException if the settings have no group, or partitions were assigned manually
     * @throws MillraceException CLOSED
     */
    public void subscribe(String topic) {
        consumer.subscribe(topic);
    }

    /**
     * Subscribes to topics; see {@link Consumer#subscribe(Collection)}.
     *
     * @param topics the topics' names
     * @throws IllegalStateException if the settings have no group, or partitions were assigned manually
     * @throws MillraceException CLOSED
     */
    public void subscribe(Collection<String> topics) {
        consumer.subscribe(topics);
    }

    /**
     * Subscribes to all topics that match a pattern; see {@link Consumer#subscribe(Pattern)}.
     *
     * @param pattern must match a topic's whole name, in RE2 syntax
     * @throws IllegalArgumentException if the pattern has the flag {@link Pattern#COMMENTS}
     * @throws IllegalStateException if the settings have no group, or partitions were assigned manually
     * @throws MillraceException CLOSED
     */
    public void subscribe(Pattern pattern) {
        consumer.subscribe(pattern);
    }

    /**
     * Returns the next records, deserialized; see {@link Consumer#poll}.
     *
     * <p>If a record cannot be deserialized, this method returns the records before it, and the next call throws. The
     * partition's position stays at that record, so no commit passes it. It fails again each time it is read, until the
     * application skips it with {@link #seek}.
     *
     * @param timeout the maximum time to wait for the first record
     * @return an unmodifiable list; empty after the timeout or a {@link #wakeup}
     * @throws RecordDeserializationException if the next record of a partition cannot be deserialized
     * @throws MillraceException with the errors of {@link Consumer#poll}
     */
    public List<TypedRecord<K, V>> poll(Duration timeout) {
        throwPendingFailure();
        List<ConsumerRecord> polled = consumer.poll(timeout);
        // A loop over the polled list itself would mark its records as processed. Copying it does not.
        List<ConsumerRecord> records = new ArrayList<>(polled);
        List<TypedRecord<K, V>> typed = new ArrayList<>(records.size());
        int delivered = 0;
        try {
            for (ConsumerRecord record : records) {
                typed.add(deserialize(record));
            }
            delivered = typed.size();
        } catch (RecordDeserializationException e) {
            if (typed.isEmpty()) {
                throw e;
            }
            pendingFailure = e;
            delivered = typed.size();
        } finally { // Also after an Error, which delivers nothing.
            rewind(records.subList(delivered, records.size()));
        }
        return new TypedRecordList<>(polled, typed);
    }

    private void throwPendingFailure() {
        RecordDeserializationException failure = pendingFailure;
        pendingFailure = null;
        if (failure != null) {
            TopicPartition partition = failure.record().topicPartition();
            if (consumer.assignment().contains(partition)
                    && consumer.position(partition).orElse(-1)
                            == failure.record().offset()) {
                throw failure;
            }
        }
    }

    /** Seeks each partition back to its first undelivered record. */
    private void rewind(List<ConsumerRecord> undelivered) {
        Set<TopicPartition> rewound = new HashSet<>();
        for (ConsumerRecord record : undelivered) {
            if (rewound.add(record.topicPartition()) && consumer.assignment().contains(record.topicPartition())) {
                consumer.seek(record.topicPartition(), record.offset());
            }
        }
    }

    /**
     * Deserializes one record. Thread-safe, so that a handler of {@link Consumer#forEach} can call it.
     *
     * @param record a record from the underlying consumer
     * @return the typed record
     * @throws RecordDeserializationException if a deserializer throws
     */
    public TypedRecord<K, V> deserialize(ConsumerRecord record) {
        return TypedRecord.deserialize(record, keyDeserializer, valueDeserializer);
    }

    /**
     * Sets the position of a partition; see {@link Consumer#seek}.
     *
     * @param partition an assigned partition
     * @param offset the offset of the next record to read
     * @throws IllegalArgumentException if the offset is negative
     * @throws IllegalStateException if the partition is not assigned
     */
    public void seek(TopicPartition partition, long offset) {
        consumer.seek(partition, offset);
    }

    /** Commits all records that {@link #poll} has returned; see {@link Consumer#commitSync()}. */
    public void commitSync() {
        consumer.commitSync();
    }

    /** Makes a waiting {@link #poll} return; see {@link Consumer#wakeup}. */
    public void wakeup() {
        consumer.wakeup();
    }

    /**
     * Returns the underlying consumer, for manual assignment, rebalance listeners, worker pools and other commits.
     *
     * @return the byte-level consumer
     */
    public Consumer unwrap() {
        return consumer;
    }

    /** Closes the underlying consumer; see {@link Consumer#close}. */
    @Override
    public void close() {
        consumer.close();
    }

    /**
     * Closes like {@link #close()}, with another timeout than {@code shutdownTimeout}.
     *
     * @param timeout the maximum time to wait; running handlers are interrupted after two thirds of it
     */
    public void close(Duration timeout) {
        consumer.close(timeout);
    }
}
