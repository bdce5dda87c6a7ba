package io.millrace.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.scheduler.HalfMessageProducer;
import io.millrace.client.scheduler.HalfMessageProducer.Decision;
import io.millrace.client.scheduler.ScheduleReceipt;
import io.millrace.client.scheduler.ScheduledMessage;
import io.millrace.client.scheduler.ScheduledMessage.State;
import io.millrace.client.scheduler.Scheduler;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.testing.Await;
import io.millrace.testing.CommandWords;
import io.millrace.testkit.EmbeddedCluster;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests delayed messages, half messages and routes through the Java client and the CLI, against one broker. */
@Timeout(120)
@SuppressWarnings("NullAway.Init") // Set before all tests.
@Tag("slow")
class SchedulingAndRoutingTest {
    private static final Duration DAY = Duration.ofDays(1);
    private static final Duration SHORT_INTERVAL = Duration.ofMillis(100);

    private static EmbeddedCluster cluster;
    private static MillraceClient client;
    private static Scheduler scheduler;

    @TempDir
    private static Path configHome;

    @BeforeAll
    static void start() {
        cluster = EmbeddedCluster.start();
        client = cluster.client();
        scheduler = client.scheduler();
    }

    @AfterAll
    static void stop() {
        client.close();
        cluster.close();
    }

    /** Waits until the broker's scheduler has handled its timers of the given period. */
    private static void awaitDelayedMessage(String topic, Duration delay) {
        String id = scheduler.schedule(record(topic, "tick"), delay).join().id();
        Await.until("the delay has passed", () -> scheduler.describe(id, false).state() == State.DELIVERED);
    }

    @Test
    void delayedMessageKeepsItsContentAndIsNotEarly() {
        client.admin().createTopic("content", 3, 1);
        ProducerRecord record = ProducerRecord.of("content", Bytes.EMPTY, null)
                .withHeader("null", null)
                .withHeader("text", Bytes.utf8("a"));
        Instant tomorrow = Instant.ofEpochMilli(System.currentTimeMillis()).plus(DAY);
        ScheduleReceipt later = scheduler
                .schedule(record.withPartition(2), tomorrow.plusNanos(1))
                .join();
        ScheduleReceipt soon = scheduler
                .schedule(record.withPartition(0), Duration.ofMillis(300))
                .join();

        ConsumerRecord delivered = read("content", 1).get(0);

        assertThat(Instant.now()).isAfterOrEqualTo(soon.deliverAt());
        assertThat(delivered.key()).isEqualTo(Bytes.EMPTY);
        assertThat(delivered.value()).isNull();
        assertThat(delivered.headers()).isEqualTo(record.headers());
        assertThat(later.deliverAt()).isEqualTo(tomorrow.plusMillis(1));
        assertThat(scheduler.describe(later.id(), true).record()).contains(record.withPartition(2));
        assertThat(cli(1, "scheduled cancel " + soon.id(), "")).contains("too late");
    }

    @Test
    void overdueLinesAreDeliveredInOrder() {
        createTopics("overdue");
        List<String> lines =
                IntStream.range(0, 2_100).mapToObj(Integer::toString).toList();

        cli(0, "produce overdue --deliver-at 2020-01-01T00:00:00Z", String.join("\n", lines));

        assertThat(values("overdue", lines.size())).isEqualTo(lines);
    }

    @Test
    void pendingMessagesAreListedShownAndCancelled() throws IOException {
        createTopics("pending");
        List<String> ids = cli(0, "produce pending --delay 7d -K : -H h=1", "k:v\n".repeat(1_005))
                .lines()
                .toList();
        String first = ids.get(0);

        assertThat(scheduler.list("pending", 2_000))
                .extracting(ScheduledMessage::id)
                .hasSize(1_005)
                .isEqualTo(ids);
        assertThat(scheduler.describe(first, false).deliverAt())
                .isAfter(Instant.now().plus(Duration.ofDays(6)));
        assertThat(cli(0, "scheduled show " + first, "")).contains("PENDING", "Key: k\nHeader h: 1\nValue: v\n");
        assertThat(json("scheduled show " + first).at("/record/value").asText()).isEqualTo("v");

        cli(0, "scheduled cancel " + first, "");

        assertThat(json("scheduled show " + first).path("state").asText()).isEqualTo("SCHEDULED_STATE_CANCELLED");
        assertThat(json("scheduled list pending --limit 2").findValuesAsText("id"))
                .isEqualTo(ids.subList(1, 3));
    }

    @Test
    void invalidInputIsReported() {
        createTopics("invalid");

        assertThat(cli(1, "produce invalid --delay 400d", "a\n")).contains("line 1", "366");
        assertThat(cli(1, "produce invalid --delay 1h -p 9", "a\n")).contains("partition");
        assertThat(cli(1, "produce invalid --delay 1h -K :", "k:v\nbad\nk:w\n")).contains("line 2");
        assertThat(cli(2, "produce invalid --delay 1h --deliver-at 5", "")).contains("cannot be used together");
        assertThat(cli(2, "produce invalid --deliver-at noon", "")).contains("ISO 8601");
        assertThat(cli(1, "scheduled show nonsense", "")).contains("not the id of a scheduled message");
        assertThatThrownBy(() ->
                        scheduler.schedule(record("invalid", "a"), Instant.MAX).join())
                .hasMessageContaining("366");
        assertThatThrownBy(() -> scheduler
                        .schedule(List.of(record("invalid", "a"), record("other", "b")), DAY)
                        .join())
                .isInstanceOf(IllegalArgumentException.class);
        assertThat(scheduler.list("invalid", 10)).hasSize(1);
    }

    @Test
    void firstDecisionIsFinalAcrossARestart() {
        createTopics("decided");
        try (var producer = scheduler.halfMessageProducer("decided", "g", DAY, (id, record) -> Decision.UNKNOWN)) {
            String rolledBack = producer.prepare(record("decided", "rolled back"));
            String committed = producer.prepare(record("decided", "committed"));
            String undecided = producer.prepare(record("decided", "undecided"));
            String delayed =
                    scheduler.schedule(record("decided", "delayed"), DAY).join().id();
            assertThat(producer.rollback(rolledBack)).isTrue();
            assertThat(producer.commit(committed)).isTrue();

            cluster.stopBroker(1);
            cluster.startBroker(1);

            assertThat(producer.commit(rolledBack)).isFalse();
            assertThat(producer.rollback(committed)).isFalse();
            assertThat(producer.commit(committed)).isTrue();
            assertThat(producer.commit(undecided)).isTrue();
            assertThat(values("decided", 2)).containsExactly("committed", "undecided");
            assertThat(scheduler.describe(delayed, false).state()).isEqualTo(State.PENDING);
        }
    }

    @Test
    void checksContinueAfterTheCheckerHasThrown() {
        createTopics("checked");
        List<ProducerRecord> checked = new CopyOnWriteArrayList<>();
        try (var producer = scheduler.halfMessageProducer("checked", "g", Duration.ofSeconds(1), (id, record) -> {
            checked.add(record);
            if (checked.size() == 1) {
                throw new IOException("the database is down");
            }
            return Decision.COMMIT;
        })) {
            producer.prepare(record("checked", "a"));

            assertThat(values("checked", 1)).containsExactly("a");
            assertThat(checked)
                    .hasSizeGreaterThan(1)
                    .containsOnly(record("checked", "a").withPartition(0));
        }
    }

    @Test
    void slowCheckersShareABacklogAndDeliverAllOfIt() {
        createTopics("backlog", "backlog-clock");
        Set<Integer> working = ConcurrentHashMap.newKeySet();
        CountDownLatch prepared = new CountDownLatch(1);
        IntFunction<HalfMessageProducer> open =
                instance -> scheduler.halfMessageProducer("backlog", "g", SHORT_INTERVAL, (id, record) -> {
                    prepared.await();
                    working.add(instance);
                    // The undecided messages wait for longer than all their check intervals together.
                    awaitDelayedMessage("backlog-clock", Duration.ofMillis(50));
                    return Decision.COMMIT;
                });
        try (var first = open.apply(1);
                var second = open.apply(2)) {
            List<String> ids = IntStream.range(0, 100)
                    .mapToObj(i -> (i % 2 == 0 ? first : second).prepare(record("backlog", "m" + i)))
                    .toList();
            prepared.countDown();

            Await.until(
                    "all messages are finished",
                    () -> scheduler.list("backlog", 1).isEmpty());
            assertThat(ids).map(id -> scheduler.describe(id, false).state()).containsOnly(State.DELIVERED);
            assertThat(working).hasSize(2);
        }
    }

    @Test
    void closeFinishesTheRunningCheckAndUsesUpNoOthers() {
        createTopics("closing", "closing-clock");
        CountDownLatch closing = new CountDownLatch(1);
        List<String> checked = new CopyOnWriteArrayList<>();
        List<String> ids;
        try (var producer = scheduler.halfMessageProducer("closing", "g", SHORT_INTERVAL, (id, record) -> {
            checked.add(id);
            closing.await();
            awaitDelayedMessage("closing-clock", SHORT_INTERVAL);
            return Decision.COMMIT;
        })) {
            ids = IntStream.range(0, 10)
                    .mapToObj(i -> producer.prepare(record("closing", "m")))
                    .toList();
            Await.until("a check runs", () -> !checked.isEmpty());
            closing.countDown();
        }
        awaitDelayedMessage("closing-clock", SHORT_INTERVAL.multipliedBy(3));

        for (String id : ids) {
            ScheduledMessage message = scheduler.describe(id, false);
            assertThat(message.checks()).isEqualTo(checked.contains(id) ? 1 : 0);
            assertThat(message.state() != State.PREPARED).isEqualTo(checked.contains(id));
        }
    }

    @Test
    void closeInterruptsABlockedCheckerAndIgnoresItsDecision() throws InterruptedException {
        createTopics("blocked");
        Semaphore started = new Semaphore(0);
        Semaphore interrupted = new Semaphore(0);
        HalfMessageProducer.Checker checker = (id, record) -> {
            started.release();
            try {
                new CountDownLatch(1).await();
            } catch (InterruptedException e) {
                interrupted.release();
            }
            return Decision.ROLLBACK;
        };
        String id;
        try (MillraceClient impatient = MillraceClient.builder()
                .bootstrap(cluster.bootstrap())
                .shutdownTimeout(SHORT_INTERVAL)
                .build()) {
            try (var producer = impatient.scheduler().halfMessageProducer("blocked", "g", SHORT_INTERVAL, checker)) {
                id = producer.prepare(record("blocked", "a"));
                started.acquire();
            }
            assertThat(interrupted.tryAcquire(5, TimeUnit.SECONDS)).isTrue();
            // Only the client closes this producer.
            impatient.scheduler().halfMessageProducer("blocked", "g", SHORT_INTERVAL, checker);
            started.acquire();
        }
        assertThat(interrupted.tryAcquire(5, TimeUnit.SECONDS)).isTrue();
        assertThat(scheduler.describe(id, false).state()).isEqualTo(State.PREPARED);
    }

    @Test
    void checksContinueAfterAnOutageAndInARecreatedTopic() {
        createTopics("recreated");
        cluster.stopBroker(1);
        try (var producer =
                scheduler.halfMessageProducer("recreated", "g", SHORT_INTERVAL, (id, record) -> Decision.COMMIT)) {
            cluster.startBroker(1);
            for (String value : List.of("a", "b")) {
                String id = producer.prepare(record("recreated", value));
                Await.until(
                        "the message is delivered",
                        () -> scheduler.describe(id, false).state() == State.DELIVERED);
                client.admin().deleteTopic("recreated");
                createTopics("recreated");
            }
        }
    }

    @Test
    void halfMessageWithoutADecisionBecomesADeadLetter() {
        createTopics("abandoned", "abandoned.dlq");
        try (var producer = scheduler.halfMessageProducer(
                "abandoned", "g", Duration.ofMillis(100), (id, record) -> Decision.UNKNOWN)) {
            String id = producer.prepare(record("abandoned", "a"));

            assertThat(values("abandoned.dlq", 1)).containsExactly("a");
            assertThat(producer.commit(id)).isFalse();
            assertThat(scheduler.describe(id, false).state()).isEqualTo(State.DEAD_LETTER);
        }
    }

    @Test
    void routeCopiesMatchingRecordsAndResumesWhereItWasPaused() throws IOException {
        createTopics("all", "big");
        cli(0, "produce all", "{\"n\":1}\nnot json\n{\"n\":7}\n");
        cli(0, "route create r --from all --to big --when json.n>5 --from-beginning", "");
        assertThat(values("big", 1)).containsExactly("{\"n\":7}");

        assertThat(cli(0, "route pause r", "")).contains("paused");
        cli(0, "produce all", "{\"n\":8}\n");
        assertThat(json("route list").findValuesAsText("state")).containsExactly("PAUSED");
        assertThat(cli(0, "route resume r", "")).contains("running");

        assertThat(values("big", 2)).containsExactly("{\"n\":7}", "{\"n\":8}");
        assertThat(cli(0, "route describe r", "")).contains("json.n>5", "Filter failures: 1");
        assertThat(json("route describe r").at("/partitions/0/offset").asLong()).isBetween(3L, 4L);
        assertThat(cli(1, "route create back --from big --to all", "")).contains("cycle");
        assertThat(cli(1, "route create bad --from all --to big --when json.n>", ""))
                .contains("column");

        cli(0, "route delete r", "");
        assertThat(client.routes().list()).isEmpty();
    }

    @Test
    void recordThatTheTargetRejectsIsListedAsADeadLetter() {
        createTopics("keyless", "keyless.dlq");
        cli(0, "topic create keyed --config cleanup.policy=compact", "");
        cli(0, "route create k --from keyless --to keyed", "");
        cli(0, "produce keyless", "a\n");

        assertThat(values("keyless.dlq", 1)).containsExactly("a");
        assertThat(cli(0, "dlq list keyless", "")).contains("route k: the message has no key");
        assertThat(cli(0, "route resume k --take-ownership", "")).contains("running");
        cli(0, "route delete k", "");
    }

    private static void createTopics(String... topics) {
        for (String topic : topics) {
            client.admin().createTopic(topic, 1, 1);
        }
    }

    private static ProducerRecord record(String topic, String value) {
        return ProducerRecord.of(topic, Bytes.utf8(value));
    }

    private static List<String> values(String topic, int count) {
        return read(topic, count).stream()
                .map(record -> Objects.requireNonNull(record.value()).toUtf8())
                .toList();
    }

    private static List<ConsumerRecord> read(String topic, int count) {
        List<ConsumerRecord> records = new ArrayList<>();
        try (Consumer consumer = client.newConsumer()) {
            TopicPartition partition = new TopicPartition(topic, 0);
            consumer.assign(List.of(partition));
            consumer.seek(partition, 0);
            while (records.size() < count) {
                consumer.poll(Duration.ofSeconds(1)).forEach(records::add);
            }
        }
        return records;
    }

    private static JsonNode json(String command) throws IOException {
        JsonNode document = new ObjectMapper().readTree(cli(0, command + " --json", ""));
        JsonConvention convention = new JsonConvention();
        convention.check(command, document);
        assertThat(convention.violations()).isEmpty();
        return document;
    }

    /** Checks the exit status. Returns stdout after a success, and stderr after a failure. */
    private static String cli(int status, String command, String in) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        Console console = new Console(
                new ByteArrayInputStream(in.getBytes(UTF_8)),
                out,
                new PrintStream(err, true, UTF_8),
                Map.of("MILLRACE_BOOTSTRAP", cluster.bootstrap(), "XDG_CONFIG_HOME", configHome.toString()),
                false);
        int actual = MillraceCli.run(console, CommandWords.split(command));
        assertThat(actual).as("%s: %s", command, err.toString(UTF_8)).isEqualTo(status);
        return (status == 0 ? out : err).toString(UTF_8);
    }
}
