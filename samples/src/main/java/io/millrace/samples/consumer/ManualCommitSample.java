package io.millrace.samples.consumer;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.GroupSettings;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.samples.Sample;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/**
 * A sample of manual commits: per record, asynchronously, and for the whole poll. Uncommitted records are delivered
 * again.
 */
public final class ManualCommitSample {
    private static final String TOPIC = "sample-manual-commit";
    private static final TopicPartition PARTITION = new TopicPartition(TOPIC, 0);
    private static final ConsumerSettings SETTINGS = ConsumerSettings.DEFAULT.withGroup(
            GroupSettings.of("sample-manual-commit").withAutoCommitInterval(Duration.ZERO));

    private ManualCommitSample() {}

    public static void main(String[] args) {
        Sample.run(args, ManualCommitSample::run);
    }

    private static void run(MillraceClient client) {
        Sample.createTopic(client, TOPIC, 1);
        Sample.write(
                client,
                IntStream.range(0, 10)
                        .mapToObj(i -> ProducerRecord.of(TOPIC, Bytes.utf8("payment " + i)))
                        .toList());
        long resumeOffset;
        try (Consumer consumer = client.newConsumer(SETTINGS)) {
            List<ConsumerRecord> records = read(consumer, 10);
            for (ConsumerRecord record : records.subList(0, 4)) {
                consumer.commitSync(record); // commits this record and all earlier ones
            }
            resumeOffset = records.get(4).offset();
        } // simulates a crash while processing the fifth record
        try (Consumer consumer = client.newConsumer(SETTINGS)) {
            List<ConsumerRecord> records = read(consumer, 6);
            Sample.require(records.get(0).offset() == resumeOffset, "consumption resumes at the fifth record");
            CompletableFuture<Long> committed = new CompletableFuture<>();
            consumer.commitAsync((offsets, failure) -> {
                if (failure == null) {
                    committed.complete(
                            Objects.requireNonNull(offsets.get(PARTITION)).offset());
                } else {
                    committed.completeExceptionally(failure);
                }
            });
            System.out.println("committed: " + committed.join());
            consumer.commitSync(); // the blocking variant; committing the same offsets again is harmless
            Sample.require(
                    consumer.committed(Set.of(PARTITION))
                            .equals(Map.of(PARTITION, new OffsetAndMetadata(resumeOffset + 6))),
                    "all records are committed");

            // Metadata is stored with the offset, for example to find the application's matching checkpoint.
            Map<TopicPartition, OffsetAndMetadata> checkpoint =
                    Map.of(PARTITION, new OffsetAndMetadata(resumeOffset + 6, "checkpoint-17"));
            consumer.commitSync(checkpoint);
            Sample.require(consumer.committed(Set.of(PARTITION)).equals(checkpoint), "the metadata is returned");
        }
    }

    private static List<ConsumerRecord> read(Consumer consumer, int count) {
        consumer.subscribe(Set.of(TOPIC));
        List<ConsumerRecord> records = new ArrayList<>();
        while (records.size() < count) {
            records.addAll(consumer.poll(Duration.ofSeconds(1)));
        }
        return records;
    }
}
