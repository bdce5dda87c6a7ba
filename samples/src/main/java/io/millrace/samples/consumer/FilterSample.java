package io.millrace.samples.consumer;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.samples.Sample;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** A sample that receives only large orders. The broker evaluates the filter and does not send the other records. */
public final class FilterSample {
    private static final String TOPIC = "sample-filter";

    private FilterSample() {}

    public static void main(String[] args) {
        Sample.run(args, FilterSample::run);
    }

    private static void run(MillraceClient client) {
        Sample.createTopic(client, TOPIC, 1);
        String large = "{\"amount\": 250}";
        Sample.write(
                client,
                Stream.of("{\"amount\": 20}", "not JSON", large)
                        .map(value -> ProducerRecord.of(TOPIC, Bytes.utf8(value)))
                        .toList());
        List<String> received = new ArrayList<>();
        try (Consumer consumer = client.newConsumer(ConsumerSettings.DEFAULT.withFilter("json.amount > 100"))) {
            consumer.assign(consumer.partitionsOf(TOPIC));
            while (received.isEmpty()) {
                consumer.poll(Duration.ofSeconds(1))
                        .forEach(record -> received.add(
                                Objects.requireNonNull(record.value()).toUtf8()));
            }
        }
        System.out.println("received " + received);
        Sample.require(received.stream().allMatch(large::equals), "only large orders are received");
    }
}
