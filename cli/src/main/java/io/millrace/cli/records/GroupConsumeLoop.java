package io.millrace.cli.records;

import io.millrace.cli.support.CliException;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.ShutdownHooks;
import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.GroupSettings;
import io.millrace.client.consumer.IsolationLevel;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.consumer.OffsetRange;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.StoredRecord;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The loop of {@code consume --group}. It prints the records assigned to a group member and commits them once they are
 * printed.
 */
final class GroupConsumeLoop {
    private static final int OUT_BUFFER_BYTES = 256 * 1024;
    private static final Duration POLL_TIMEOUT = Duration.ofSeconds(1);
    /**
     * How long a shutdown waits for the final commit and for leaving the group. Leaving spares the other members the
     * session timeout.
     */
    private static final Duration SHUTDOWN_TIMEOUT = Duration.ofSeconds(10);

    /** With {@code --until-end}, the longest time between two checks of the assignment. */
    private static final Duration POLL_UNTIL_END = Duration.ofMillis(200);

    private final Console console;
    private final RecordFormat format;
    private final String topic;
    private final OutputStream out;
    /** The last offset that this process committed for each partition. */
    private final Map<TopicPartition, Long> committed = new HashMap<>();

    private long remaining;
    /** Set on SIGINT or SIGTERM. The printed records are then committed and polling stops. */
    private volatile boolean stopping;

    GroupConsumeLoop(Console console, RecordFormat format, String topic, long remaining) {
        this.console = console;
        this.format = format;
        this.topic = topic;
        this.remaining = remaining;
        this.out = new BufferedOutputStream(console.out(), OUT_BUFFER_BYTES);
    }

    /** @param stopAt the offset ranges at the start of the command, or null to wait for more records */
    void run(
            MillraceClient client,
            String group,
            IsolationLevel isolation,
            String filter,
            @Nullable Map<TopicPartition, OffsetRange> stopAt) {
        // Commit manually, because a record counts as consumed only once it is flushed to stdout. A slow reader gets a
        // long poll interval, but not an infinite one, because other members may be waiting for revoked partitions.
        ConsumerSettings settings = ConsumerSettings.DEFAULT
                .withIsolationLevel(isolation)
                .withFilter(filter)
                .withGroup(GroupSettings.of(group)
                        .withAutoCommitInterval(Duration.ZERO)
                        .withMaxPollInterval(Duration.ofMinutes(30)));
        CountDownLatch closed = new CountDownLatch(1);
        Consumer consumer = client.newConsumer(settings);
        ShutdownHooks.run(() -> leave(consumer, closed), () -> {
            try (consumer) {
                if (stopAt == null) {
                    printAll(consumer);
                } else {
                    printUntil(
                            new GroupEndOffsets(client.admin(), group, stopAt, consumer.committed(stopAt.keySet())),
                            consumer);
                }
            } catch (IOException e) {
                throw CliException.forWriteFailure(e);
            } finally {
                closed.countDown();
            }
        });
    }

    private void printAll(Consumer consumer) throws IOException {
        consumer.subscribe(List.of(topic));
        while (remaining > 0 && !stopping) {
            print(consumer, consumer.poll(POLL_TIMEOUT));
            commitGaps(consumer, partition -> Long.MAX_VALUE);
        }
    }

    private void printUntil(GroupEndOffsets end, Consumer consumer) throws IOException {
        if (!end.hasUnfinishedPartitions()) {
            return; // Joining would only cause a rebalance.
        }
        consumer.subscribe(List.of(topic));
        while (remaining > 0 && !stopping) {
            commitGaps(consumer, end::offset);
            if (end.pauseAndCheckDone(consumer)) {
                if (end.hasUnfinishedPartitions()) {
                    console.err().println("millrace: the remaining partitions are assigned to other group members");
                }
                return;
            }
            print(
                    consumer,
                    consumer.poll(POLL_UNTIL_END).stream().filter(end::includes).toList());
        }
    }

    private void leave(Consumer consumer, CountDownLatch closed) {
        stopping = true;
        consumer.wakeup();
        try {
            var _ = closed.await(SHUTDOWN_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void print(Consumer consumer, List<ConsumerRecord> records) throws IOException {
        ConsumerRecord last = null;
        for (ConsumerRecord record : records) {
            if (remaining == 0) {
                break;
            }
            if (last != null && !last.topicPartition().equals(record.topicPartition())) {
                commit(consumer, last);
            }
            format.write(
                    out,
                    record.topic(),
                    record.topicPartition().partition(),
                    new StoredRecord(
                            record.offset(), record.timestampMillis(), record.key(), record.value(), record.headers()));
            remaining--;
            last = record;
        }
        if (last != null) {
            commit(consumer, last);
        }
    }

    private void commit(Consumer consumer, ConsumerRecord last) throws IOException {
        out.flush();
        consumer.commitSync(last);
        committed.put(last.topicPartition(), last.offset() + 1);
    }

    /** Commits past the markers and the aborted or filtered records after the printed ones, so that the lag reaches 0. */
    private void commitGaps(Consumer consumer, ToLongFunction<TopicPartition> endOffset) {
        if (remaining == 0) {
            return; // The position may be after records that were not printed.
        }
        committed.keySet().retainAll(consumer.assignment());
        for (TopicPartition partition : consumer.assignment()) {
            long position = consumer.position(partition).orElse(0);
            if (position > committed.getOrDefault(partition, 0L) && position <= endOffset.applyAsLong(partition)) {
                consumer.commitSync(Map.of(partition, new OffsetAndMetadata(position, "")));
                committed.put(partition, position);
            }
        }
    }
}
