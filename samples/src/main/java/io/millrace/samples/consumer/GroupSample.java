package io.millrace.samples.consumer;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.RebalanceListener;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.samples.Sample;
import java.time.Duration;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * A sample in which two members of a group share the partitions of a topic. When one leaves, the other takes over all
 * partitions. Offsets are committed automatically.
 */
public final class GroupSample {
    private static final String TOPIC = "sample-group";
    private static final int RECORDS = 1_000;

    private GroupSample() {}

    public static void main(String[] args) {
        Sample.run(args, GroupSample::run);
    }

    private static void run(MillraceClient client) {
        Sample.createTopic(client, TOPIC, 4);
        ConsumerSettings settings = ConsumerSettings.DEFAULT.withGroup("sample-group");
        try (Consumer first = client.newConsumer(settings)) {
            first.subscribe(Set.of(TOPIC), loggingListener("first"));
            try (Consumer second = client.newConsumer(settings)) {
                second.subscribe(Set.of(TOPIC), loggingListener("second"));
                int leftoverRecords = 0; // records left by an interrupted run; always handle what poll returns
                while (first.assignment().size() != 2 || second.assignment().size() != 2) {
                    leftoverRecords += first.poll(Duration.ofMillis(10)).size();
                    leftoverRecords += second.poll(Duration.ofMillis(10)).size();
                }
                System.out.println("handled " + leftoverRecords + " records from an earlier run");
                Sample.write(
                        client,
                        IntStream.range(0, RECORDS)
                                .mapToObj(
                                        i -> ProducerRecord.of(TOPIC, Bytes.utf8("key-" + i), Bytes.utf8("event " + i)))
                                .toList());
                int byFirst = 0;
                int bySecond = 0;
                while (byFirst + bySecond < RECORDS) {
                    byFirst += first.poll(Duration.ofMillis(100)).size();
                    bySecond += second.poll(Duration.ofMillis(100)).size();
                }
                System.out.println("the first member handled " + byFirst + " records, the second " + bySecond);
                Sample.require(byFirst > 0 && bySecond > 0, "both members handled records");
            }
            while (first.assignment().size() != 4) {
                Sample.require(first.poll(Duration.ofMillis(10)).isEmpty(), "no record is handled twice");
            }
        }
    }

    private static RebalanceListener loggingListener(String name) {
        return new RebalanceListener() {
            @Override
            public void onPartitionsAssigned(Set<TopicPartition> partitions) {
                System.out.println(name + " was assigned " + partitions);
            }

            @Override
            public void onPartitionsRevoked(Set<TopicPartition> partitions) {
                System.out.println(name + " released " + partitions);
            }
        };
    }
}
