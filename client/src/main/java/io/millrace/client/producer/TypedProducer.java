package io.millrace.client.producer;

import io.millrace.client.serialization.SerializationException;
import io.millrace.client.serialization.Serializer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A {@link Producer} of typed keys and values, which it serializes on the calling thread. Thread-safe.
 *
 * <pre>{@code
 * try (TypedProducer<String, Order> producer = client.newProducer(Serdes.string(), JsonSerde.of(Order.class))) {
 *     producer.send("orders", order.id(), order);
 * }
 * }</pre>
 *
 * @param <K> the key type
 * @param <V> the value type
 */
public final class TypedProducer<K, V> implements AutoCloseable {
    private final Producer producer;
    private final Serializer<K> keySerializer;
    private final Serializer<V> valueSerializer;

    /**
     * Wraps a producer, which may be a fake in tests.
     *
     * @param producer the producer to send with; {@link #close} closes it
     * @param keySerializer converts keys that are not null
     * @param valueSerializer converts values that are not null
     */
    public TypedProducer(Producer producer, Serializer<K> keySerializer, Serializer<V> valueSerializer) {
        this.producer = producer;
        this.keySerializer = keySerializer;
        this.valueSerializer = valueSerializer;
    }

    /**
     * Serializes a record and sends it; see {@link Producer#send(ProducerRecord)}.
     *
     * @param topic the topic's name
     * @param key the key, which determines the partition, or null
     * @param value the value, or null
     * @return a future of the record's partition and offset
     * @throws SerializationException if the key or value cannot be serialized; nothing is sent
     */
    public CompletableFuture<RecordMetadata> send(String topic, @Nullable K key, @Nullable V value) {
        return producer.send(serialize(topic, key, value));
    }

    /**
     * Serializes a record without sending it. Use this to add headers, a partition or a timestamp, or to build a batch,
     * and send the result with {@link #unwrap()}.
     *
     * @param topic the topic's name
     * @param key the key, or null
     * @param value the value, or null
     * @return the serialized record
     * @throws SerializationException if the key or value cannot be serialized
     */
    public ProducerRecord serialize(String topic, @Nullable K key, @Nullable V value) {
        return ProducerRecord.of(
                topic,
                key == null ? null : keySerializer.serialize(topic, key),
                value == null ? null : valueSerializer.serialize(topic, value));
    }

    /** Waits for all buffered records; see {@link Producer#flush()}. */
    public void flush() {
        producer.flush();
    }

    /**
     * Returns the underlying producer, for callbacks, batches and statistics.
     *
     * @return the byte-level producer
     */
    public Producer unwrap() {
        return producer;
    }

    /** Closes the underlying producer; see {@link Producer#close()}. */
    @Override
    public void close() {
        producer.close();
    }

    /**
     * Closes the underlying producer; see {@link Producer#close(Duration)}.
     *
     * @param timeout the maximum time to wait
     * @return true if every record was acknowledged or had failed before the timeout
     */
    public boolean close(Duration timeout) {
        return producer.close(timeout);
    }
}
