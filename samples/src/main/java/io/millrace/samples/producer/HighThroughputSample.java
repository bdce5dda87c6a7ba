package io.millrace.samples.producer;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.BatchCompression;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.client.producer.ProducerStats;
import io.millrace.protocol.Bytes;
import io.millrace.samples.Sample;
import java.time.Duration;
import java.util.Locale;

/**
 * A sample that produces at maximum throughput from one thread, with large compressed batches and several partitions.
 */
public final class HighThroughputSample {
    private static final String TOPIC = "sample-throughput";
    private static final int RECORDS = 200_000;

    private HighThroughputSample() {}

    public static void main(String[] args) {
        Sample.run(args, HighThroughputSample::run);
    }

    private static void run(MillraceClient client) {
        Sample.createTopic(client, TOPIC, 6);
        ProducerSettings settings = ProducerSettings.DEFAULT
                .withLinger(Duration.ofMillis(5)) // lets a partial batch wait for more records
                .withCompression(BatchCompression.LZ4)
                .withBufferBytesMax(64 << 20); // send blocks when this much is unacknowledged
        long startNanos = System.nanoTime();
        ProducerStats stats;
        try (Producer producer = client.newProducer(settings)) {
            for (int i = 0; i < RECORDS; i++) {
                String value = "{\"id\":" + i + ",\"state\":\"in transit\",\"lines\":[\"mill\",\"race\",\"wheel\"]}";
                producer.send(
                        ProducerRecord.of(TOPIC, Bytes.utf8("order-" + i), Bytes.utf8(value)),
                        (metadata, exception) -> {
                            if (exception != null) {
                                System.err.println("send failed: " + exception.getMessage());
                            }
                        });
            }
            producer.flush();
            stats = producer.stats();
        }
        double seconds = (System.nanoTime() - startNanos) / 1e9;
        System.out.printf(
                Locale.ROOT,
                "%,d records acknowledged in %.1f s: %,.0f records/s, including JVM warm-up%n",
                stats.recordsAcknowledged(),
                seconds,
                stats.recordsAcknowledged() / seconds);
        Sample.require(stats.recordsAcknowledged() == RECORDS, "all records are acknowledged");
    }
}
