package io.millrace.connectors;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.GroupSettings;
import io.millrace.client.consumer.TypedRecord;
import io.millrace.client.serialization.Deserializer;
import java.time.Duration;

/**
 * The settings of a source. Immutable.
 *
 * @param client the client, which streams share and never close
 * @param consumer the consumer's settings; automatic commits are always off
 */
public record SourceSettings<K, V>(
        MillraceClient client, Deserializer<K> keys, Deserializer<V> values, ConsumerSettings consumer) {
    /** Returns the default settings, without a group. */
    public static <K, V> SourceSettings<K, V> create(
            MillraceClient client, Deserializer<K> keys, Deserializer<V> values) {
        return new SourceSettings<>(client, keys, values, ConsumerSettings.DEFAULT);
    }

    /** Returns a copy with this consumer group or share group, and the default group settings. */
    public SourceSettings<K, V> withGroup(String group) {
        return withConsumer(consumer.withGroup(group));
    }

    /** Returns a copy with other consumer settings, which include the group. */
    public SourceSettings<K, V> withConsumer(ConsumerSettings newConsumer) {
        return new SourceSettings<>(client, keys, values, newConsumer);
    }

    GroupSettings requireGroup() {
        GroupSettings group = consumer.group();
        if (group == null) {
            throw new IllegalArgumentException("This source needs a group. Set one with SourceSettings.withGroup()");
        }
        return group;
    }

    Consumer newConsumer() {
        GroupSettings group = consumer.group();
        return client.newConsumer(
                group == null ? consumer : consumer.withGroup(group.withAutoCommitInterval(Duration.ZERO)));
    }

    TypedRecord<K, V> deserialize(ConsumerRecord record) {
        return TypedRecord.deserialize(record, keys, values);
    }
}
