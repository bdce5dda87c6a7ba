package io.millrace.samples.consumer;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.samples.Sample;
import java.time.Duration;
import java.util.stream.IntStream;

/**
 * A sample that reads from followers to take load off the leaders. A follower returns only committed records, a few
 * milliseconds after the leader. On a single broker, the consumer reads from the leader.
 */
public final class FollowerReadSample {
    private static final String TOPIC = "sample-follower-read";
    private static final int RECORDS = 1_000;

    private FollowerReadSample() {}

    public static void main(String[] args) {
        Sample.run(args, FollowerReadSample::run);
    }

    private static void run(MillraceClient client) {
        Sample.createTopic(client, TOPIC, 1);
        long startOffset = Sample.endOffset(client, TOPIC, 0);
        Sample.write(
                client,
                IntStream.range(0, RECORDS)
                        .mapToObj(i -> ProducerRecord.of(TOPIC, Bytes.utf8("page view " + i)))
                        .toList());
        try (Consumer consumer = client.newConsumer(ConsumerSettings.DEFAULT.withFollowerRead(true))) {
            consumer.assign(consumer.partitionsOf(TOPIC));
            consumer.assignment().forEach(partition -> consumer.seek(partition, startOffset));
            int read = 0;
            while (read < RECORDS) {
                read += consumer.poll(Duration.ofSeconds(1)).size();
            }
            System.out.println(read + " records read with follower reads enabled");
            Sample.require(read == RECORDS, "each record is read once");
        }
    }
}
