package io.millrace.samples.consumer;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.samples.Sample;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.IntStream;

/** A sample in which two groups, billing and shipping, each read all orders at their own pace. */
public final class SeveralGroupsSample {
    private static final String TOPIC = "sample-several-groups";
    private static final int RECORDS = 500;

    private SeveralGroupsSample() {}

    public static void main(String[] args) {
        Sample.run(args, SeveralGroupsSample::run);
    }

    private static void run(MillraceClient client) {
        Sample.createTopic(client, TOPIC, 3);
        // The timestamp distinguishes the orders of this run from those of earlier runs.
        Bytes orderValue = Bytes.utf8("a book, ordered in run " + System.currentTimeMillis());
        Sample.write(
                client,
                IntStream.range(0, RECORDS)
                        .mapToObj(i -> ProducerRecord.of(TOPIC, Bytes.utf8("order-" + i), orderValue))
                        .toList());
        for (String group : List.of("sample-billing", "sample-shipping")) {
            try (Consumer consumer = client.newConsumer(ConsumerSettings.DEFAULT.withGroup(group))) {
                consumer.subscribe(Set.of(TOPIC));
                int read = 0;
                while (read < RECORDS) {
                    for (ConsumerRecord order : consumer.poll(Duration.ofSeconds(1))) {
                        read += Objects.equals(order.value(), orderValue) ? 1 : 0;
                    }
                }
                consumer.commitSync();
                System.out.println(group + " has handled " + read + " orders");
                Sample.require(read == RECORDS, "each group reads each order of this run once");
            }
        }
    }
}
