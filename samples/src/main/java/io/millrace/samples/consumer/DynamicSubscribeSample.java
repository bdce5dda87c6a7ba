package io.millrace.samples.consumer;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.samples.Sample;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * A sample that changes the subscription of a running consumer. It first adds a topic by name, and then subscribes to a
 * pattern that also matches a topic created later.
 */
public final class DynamicSubscribeSample {
    private static final String EU_TOPIC = "sample-dynamic-eu";
    private static final String US_TOPIC = "sample-dynamic-us";

    private DynamicSubscribeSample() {}

    public static void main(String[] args) {
        Sample.run(args, DynamicSubscribeSample::run);
    }

    private static void run(MillraceClient client) {
        String futureTopic = "sample-dynamic-later-" + System.currentTimeMillis();
        Sample.createTopic(client, EU_TOPIC, 1);
        Sample.createTopic(client, US_TOPIC, 1);
        try (Consumer consumer = client.newConsumer(ConsumerSettings.DEFAULT.withGroup("sample-dynamic"))) {
            consumer.subscribe(Set.of(EU_TOPIC));
            awaitRecord(client, consumer, EU_TOPIC);
            consumer.subscribe(Set.of(EU_TOPIC, US_TOPIC)); // needs no restart, and the EU topic does not pause
            awaitRecord(client, consumer, US_TOPIC);
            consumer.subscribe(Pattern.compile("sample-dynamic-.*"));
            Sample.createTopic(client, futureTopic, 1);
            awaitRecord(client, consumer, futureTopic);
            awaitRecord(client, consumer, EU_TOPIC);
            consumer.commitSync();
        }
        client.admin().deleteTopic(futureTopic);
    }

    private static void awaitRecord(MillraceClient client, Consumer consumer, String topic) {
        Sample.write(client, List.of(ProducerRecord.of(topic, Bytes.utf8("hello"))));
        List<ConsumerRecord> records = new ArrayList<>();
        while (records.stream().noneMatch(record -> record.topic().equals(topic))) {
            records.addAll(consumer.poll(Duration.ofSeconds(1)));
        }
        System.out.println("received a record from " + topic + "; assignment: " + consumer.assignment());
    }
}
