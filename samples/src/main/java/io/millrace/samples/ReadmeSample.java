package io.millrace.samples;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.serialization.Serdes;
import io.millrace.protocol.TopicPartition;
import java.time.Duration;
import java.util.List;

/** The example in the project's README, which writes one record and reads it in a consumer group. */
public final class ReadmeSample {
    private static final String TOPIC = "greetings";

    private ReadmeSample() {}

    public static void main(String[] args) {
        Sample.run(args, client -> {
            Sample.createTopic(client, TOPIC, 1);
            long before = committedOffset(client);
            example(Sample.bootstrap(args));
            // If the topic has older records, one poll may not reach the new one.
            Sample.require(committedOffset(client) > before, "the group has read a record");
        });
    }

    /** DocumentationTest checks that the README contains the lines between the markers. */
    private static void example(String brokers) {
        // README begin
        var group = ConsumerSettings.DEFAULT.withGroup("greeters");
        try (var client = MillraceClient.builder().bootstrap(brokers).build();
                var producer = client.newProducer(Serdes.string(), Serdes.string());
                var consumer = client.newConsumer(group, Serdes.string(), Serdes.string())) {
            producer.send("greetings", "en", "hello").join(); // now on disk on a majority of the replicas
            consumer.subscribe("greetings");
            for (var record : consumer.poll(Duration.ofSeconds(30))) {
                System.out.println(record.key() + ": " + record.value());
            }
        }
        // README end
    }

    private static long committedOffset(MillraceClient client) {
        TopicPartition partition = new TopicPartition(TOPIC, 0);
        try (Consumer consumer = client.newConsumer(ConsumerSettings.DEFAULT.withGroup("greeters"))) {
            OffsetAndMetadata committed = consumer.committed(List.of(partition)).get(partition);
            return committed == null ? 0 : committed.offset();
        }
    }
}
