package io.millrace.client.consumer;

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
}
