package io.millrace.cluster.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.OffsetResetStrategy;
import io.millrace.cluster.ProcessCluster;
import io.millrace.cluster.workload.Load;
import io.millrace.protocol.TopicPartition;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Restarts all three brokers one at a time while records are produced and consumed, as an operator does for an upgrade
 * or a configuration change.
 */
@Order(Integer.MAX_VALUE - 1) // long tests start early; see junit-platform.properties
@Tag("full")
class RollingRestartTest {
    private static final int PARTITIONS = 12;
    private static final int RECORDS_PER_SECOND = 600;
    private static final Pattern TRANSFERRED =
            Pattern.compile("Transferred leadership of (\\d+) of (\\d+) Raft groups");

    @Test
    void rollingRestartCausesNoLossDuplicatesOrFailedSends(@TempDir Path directory)
            throws IOException, InterruptedException {
        try (ProcessCluster cluster =
                new ProcessCluster(directory, 3, id -> "millrace.leader-balance.report-interval = 500 ms\n")) {
            cluster.startAll();
            try (Load load = new Load(cluster.addresses(), PARTITIONS, 3);
                    MillraceClient client = cluster.client()) {
                AtomicBoolean reading = new AtomicBoolean(true);
                Map<TopicPartition, Long> handled = new ConcurrentHashMap<>();
                CompletableFuture<Void> reader = CompletableFuture.runAsync(
                        () -> handle(client, reading, handled), task -> new Thread(task, "reader").start());
                load.start(RECORDS_PER_SECOND);
                long startNanos = System.nanoTime();
                for (int broker = 1; broker <= 3; broker++) {
                    load.awaitAcknowledged(1);
                    assertThat(cluster.stop(broker))
                            .as("exit code of broker %s", broker)
                            .isZero();
                    assertLeadershipTransferred(cluster, broker);
                    cluster.start(broker);
                    cluster.awaitReady(broker);
                    awaitReplicated(cluster);
                }
                load.awaitAcknowledged(1);
                long endNanos = System.nanoTime();
                load.stop();
                System.out.printf(
                        "rolling restart: %d records in %.0f s; longest gap without an acknowledgment: %.0f ms%n",
                        load.acknowledged(),
                        (endNanos - startNanos) / 1e9,
                        load.longestGapMillis(startNanos, endNanos));
                Await.until(
                        "all records are consumed",
                        () -> reader.isDone()
                                || handled.values().stream()
                                                .mapToLong(Long::longValue)
                                                .sum()
                                        == load.acknowledged());
                reading.set(false);
                reader.join();
                assertThat(load.acknowledged()).isEqualTo(load.sent());
                load.assertAuditPasses();
            }
        }
    }

    /**
     * Consumes as the only member of a group, and checks that each partition is delivered from the beginning, in order
     * and without duplicates.
     */
    private static void handle(MillraceClient client, AtomicBoolean reading, Map<TopicPartition, Long> handled) {
        try (Consumer consumer = client.newConsumer(
                ConsumerSettings.DEFAULT.withGroup("readers").withAutoOffsetReset(OffsetResetStrategy.EARLIEST))) {
            consumer.subscribe(List.of(Load.topic()));
            while (reading.get()) {
                for (ConsumerRecord record : consumer.poll(Duration.ofMillis(100))) {
                    Long next = handled.getOrDefault(record.topicPartition(), 0L);
                    assertThat(record.offset())
                            .as("of %s", record.topicPartition())
                            .isEqualTo(next);
                    handled.put(record.topicPartition(), next + 1);
                }
            }
        }
    }

    /**
     * Waits until all replicas have caught up. A ready broker may still lack records written while it was down, and the
     * next restart must wait for them.
     */
    private static void awaitReplicated(ProcessCluster cluster) {
        Await.until("no replica is behind", () -> {
            int controller = cluster.awaitController();
            return cluster.get(controller, "/api/v1/controller")
                    .filter(response -> response.statusCode() == 200)
                    .filter(response -> response.body().contains("\"underReplicated\" : 0,")
                            && response.body().contains("\"offlinePartitions\" : 0,"))
                    .isPresent();
        });
    }

    private static void assertLeadershipTransferred(ProcessCluster cluster, int broker) throws IOException {
        String output = Files.readString(cluster.outputOf(broker));
        Matcher matcher = TRANSFERRED.matcher(output);
        assertThat(matcher.find())
                .as("the shutdown log of broker %s: %s", broker, output)
                .isTrue();
        System.out.printf("broker %d: %s%n", broker, matcher.group());
        // Normally all leaderships are transferred, but a stalled machine may miss some.
        assertThat(Integer.parseInt(matcher.group(1)))
                .as(matcher.group())
                .isGreaterThan(Integer.parseInt(matcher.group(2)) / 2);
    }
}
