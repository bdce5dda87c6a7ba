package io.millrace.samples;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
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
    private static final String EU = "sample-dynamic-eu";
    private static final String US = "sample-dynamic-us";

    private DynamicSubscribeSample() {}

    public static void main(String[] args) {
        Sample.run(args, DynamicSubscribeSample::run);
    }

    private static void run(MillraceClient client) {
        String later = "sample-dynamic-later-" + System.currentTimeMillis();
        Sample.createTopic(client, EU, 1);
        Sample.createTopic(client, US, 1);
        try (Consumer consumer = client.newConsumer(ConsumerSettings.DEFAULT.withGroup("sample-dynamic"))) {
            consumer.subscribe(Set.of(EU));
            awaitRecord(client, consumer, EU);
            consumer.subscribe(Set.of(EU, US)); // needs no restart, and the EU topic does not pause
            awaitRecord(client, consumer, US);
            consumer.subscribe(Pattern.compile("sample-dynamic-.*"));
            Sample.createTopic(client, later, 1);
            awaitRecord(client, consumer, later);
            awaitRecord(client, consumer, EU);
            consumer.commitSync();
        }
        client.admin().deleteTopic(later);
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
