package io.millrace.samples.consumer;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.samples.Sample;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;

/** A sample that reads the new records of all partitions without a group, using assign, seek, poll and lag. */
public final class ConsumerSample {
    private static final String TOPIC = "sample-consumer";
    private static final int RECORDS = 1_000;

    private ConsumerSample() {}

    public static void main(String[] args) {
        Sample.run(args, ConsumerSample::run);
    }

    private static void run(MillraceClient client) {
        Sample.createTopic(client, TOPIC, 3);
        try (Consumer consumer = client.newConsumer()) {
            List<TopicPartition> partitions = consumer.partitionsOf(TOPIC);
            consumer.assign(partitions);
            partitions.forEach(p -> consumer.seek(p, Sample.endOffset(client, TOPIC, p.partition())));
            Sample.write(
                    client,
                    IntStream.range(0, RECORDS)
                            .mapToObj(i -> ProducerRecord.of(
                                    TOPIC, Bytes.utf8("sensor-" + i % 50), Bytes.utf8("reading " + i)))
                            .toList());
            int read = 0;
            while (read < RECORDS) {
                for (ConsumerRecord record : consumer.poll(Duration.ofSeconds(1))) {
                    if (read++ == 0) {
                        System.out.println("first: " + record.topicPartition() + " at " + record.offset());
                    }
                }
            }
            long lag = partitions.stream()
                    .mapToLong(p -> consumer.lag(p).orElse(0))
                    .sum();
            System.out.println(read + " records read, lag " + lag);
            Sample.require(lag == 0, "the lag is 0");
        }
    }
}
