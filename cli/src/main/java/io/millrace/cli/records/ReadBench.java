package io.millrace.cli.records;

import io.millrace.cli.support.Console;
import io.millrace.cli.support.Json;
import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A benchmark that reads a topic from its earliest offsets to the end offsets at startup, and reports the throughput.
 */
final class ReadBench {
    private static final Duration POLL_TIMEOUT = Duration.ofSeconds(1);

    private final Console console;
    private final String topic;
    private final ConsumerSettings settings;
    private final boolean json;
    private long records;
    private long bytes;

    ReadBench(Console console, String topic, boolean followerRead, boolean json) {
        this.console = console;
        this.topic = topic;
        this.settings = ConsumerSettings.DEFAULT.withPollRecordsMax(10_000).withFollowerRead(followerRead);
        this.json = json;
    }

    void run(MillraceClient client) {
        try (Consumer consumer = client.newConsumer(settings)) {
            List<TopicPartition> partitions = consumer.partitionsOf(topic);
            Map<TopicPartition, Long> ends = new HashMap<>();
            for (TopicPartition partition : partitions) {
                long end = client.reader(topic, partition.partition())
                        .offsets()
                        .join()
                        .latest();
                ends.put(partition, end);
            }
            long startNanos = System.nanoTime();
            consumer.assign(partitions);
            while (!isAtEnd(consumer, ends)) {
                consumer.poll(POLL_TIMEOUT).forEach(this::count);
            }
            report((System.nanoTime() - startNanos) / 1e9);
        }
    }

    private static boolean isAtEnd(Consumer consumer, Map<TopicPartition, Long> ends) {
        return ends.entrySet().stream()
                .allMatch(end -> consumer.position(end.getKey()).orElse(-1) >= end.getValue());
    }

    private void count(ConsumerRecord record) {
        records++;
        bytes += sizeOf(record.key()) + sizeOf(record.value());
    }

    private static long sizeOf(@Nullable Bytes part) {
        return part == null ? 0 : part.size();
    }

    private void report(double seconds) {
        double perSecond = records / seconds;
        double megabytesPerSecond = bytes / seconds / 1e6;
        if (json) {
            console.print(Json.line(out -> {
                out.writeStartObject();
                out.writeStringField("topic", topic);
                out.writeNumberField("recordsRead", records);
                out.writeNumberField("bytesRead", bytes);
                out.writeNumberField("seconds", seconds);
                out.writeNumberField("recordsPerSecond", Math.round(perSecond));
                out.writeNumberField("megabytesPerSecond", megabytesPerSecond);
                out.writeEndObject();
            }));
        } else {
            console.print(String.format(
                    Locale.ROOT,
                    "%,d records read in %.1f s: %,.0f/s, %.1f MB/s%n",
                    records,
                    seconds,
                    perSecond,
                    megabytesPerSecond));
        }
    }
}
