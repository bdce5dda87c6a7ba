package io.millrace.samples.storage;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.samples.Sample;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/**
 * A sample that rebuilds a table from a compacted topic. The result is the same before and after the brokers have
 * removed the superseded records.
 */
public final class CompactedTableSample {
    private static final String TOPIC = "sample-cities";

    private CompactedTableSample() {}

    public static void main(String[] args) {
        Sample.run(args, CompactedTableSample::run);
    }

    private static void run(MillraceClient client) {
        Sample.createTopic(client, TOPIC, 1);
        client.admin().alterTopic(TOPIC, Map.of("cleanup.policy", "compact"), List.of());
        Sample.write(
                client,
                List.of(
                        ProducerRecord.of(TOPIC, Bytes.utf8("alice"), Bytes.utf8("Paris")),
                        ProducerRecord.of(TOPIC, Bytes.utf8("bob"), Bytes.utf8("Lima")),
                        ProducerRecord.of(TOPIC, Bytes.utf8("alice"), Bytes.utf8("Oslo")),
                        ProducerRecord.of(TOPIC, Bytes.utf8("bob"), null))); // a tombstone deletes the key
        Map<String, String> table = new TreeMap<>();
        try (Consumer consumer = client.newConsumer()) {
            TopicPartition partition = new TopicPartition(TOPIC, 0);
            consumer.assign(List.of(partition));
            do { // Offsets have gaps, so use the lag to detect the end instead of counting records.
                consumer.poll(Duration.ofSeconds(1)).forEach(record -> apply(record, table));
            } while (consumer.lag(partition).orElse(1) > 0);
        }
        System.out.println(table);
        Sample.require(table.equals(Map.of("alice", "Oslo")), "the table has the latest value of each key");
    }

    private static void apply(ConsumerRecord record, Map<String, String> table) {
        String key = Objects.requireNonNull(record.key()).toUtf8();
        Bytes value = record.value();
        if (value == null) {
            table.remove(key);
        } else {
            table.put(key, value.toUtf8());
        }
    }
}
