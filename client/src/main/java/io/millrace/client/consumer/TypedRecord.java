package io.millrace.client.consumer;

import io.millrace.client.serialization.Deserializer;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import org.jspecify.annotations.Nullable;

/**
 * A record with a deserialized key and value. It is immutable if the key and value are.
 *
 * @param <K> the key type
 * @param <V> the value type
 * @param key the key, or null
 * @param value the value, or null
 * @param raw the record as it was read, with its timestamp and headers
 */
public record TypedRecord<K, V>(@Nullable K key, @Nullable V value, ConsumerRecord raw) {
    /**
     * Returns the record's topic.
     *
     * @return the topic's name
     */
    public String topic() {
        return raw.topic();
    }

    /**
     * Returns the record's topic and partition.
     *
     * @return the value to pass to methods such as {@link TypedConsumer#seek}
     */
    public TopicPartition topicPartition() {
        return raw.topicPartition();
    }

    /**
     * Returns the number of the record's partition.
     *
     * @return the partition number, starting at 0
     */
    public int partition() {
        return raw.partition();
    }

    /**
     * Returns the record's offset.
     *
     * @return the offset within the partition
     */
    public long offset() {
        return raw.offset();
    }

    /**
     * Deserializes a record.
     *
     * @param <K> the key type
     * @param <V> the value type
     * @param record the record as it was read
     * @param keys converts the key, unless it is null
     * @param values converts the value, unless it is null
     * @return the typed record
     * @throws RecordDeserializationException if a deserializer throws
     */
    public static <K, V> TypedRecord<K, V> deserialize(
            ConsumerRecord record, Deserializer<K> keys, Deserializer<V> values) {
        Bytes keyBytes = record.key();
        Bytes valueBytes = record.value();
        String part = "key";
        try {
            K key = keyBytes == null ? null : keys.deserialize(record.topic(), keyBytes);
            part = "value";
            V value = valueBytes == null ? null : values.deserialize(record.topic(), valueBytes);
            return new TypedRecord<>(key, value, record);
        } catch (RuntimeException | Error e) { // For example, deeply nested data overflows the stack.
            throw new RecordDeserializationException(record, part, e);
        }
    }
}
