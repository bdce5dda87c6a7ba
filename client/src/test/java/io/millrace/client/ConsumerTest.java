package io.millrace.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.grpc.Status;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.ConsumerStats;
import io.millrace.client.consumer.OffsetRange;
import io.millrace.client.consumer.OffsetResetStrategy;
import io.millrace.client.consumer.RecordHandler;
import io.millrace.client.consumer.WorkerSettings;
import io.millrace.client.metrics.ConsumerMetrics;
import io.millrace.client.producer.BatchCompression;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.testing.Await;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class ConsumerTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(20);
    private static final Duration NO_WAIT = Duration.ZERO;
    private static final TopicPartition FIRST = new TopicPartition("orders", 0);
    private static final TopicPartition SECOND = new TopicPartition("orders", 1);

    private final ClientFixture fixture = new ClientFixture();
    private final FakeCluster cluster = fixture.cluster;

    @AfterEach
    void close() {
        fixture.close();
    }

    private Consumer consumer(ConsumerSettings settings, TopicPartition... partitions) {
        Consumer consumer = fixture.client.newConsumer(settings);
        consumer.assign(List.of(partitions));
        return consumer;
    }

    private Consumer consumer(TopicPartition... partitions) {
        return consumer(ConsumerSettings.DEFAULT, partitions);
    }

    private void produce(TopicPartition partition, String... values) {
        try (Producer producer = fixture.client.newProducer()) {
            for (String value : values) {
                producer.sendSync(ProducerRecord.of(partition.topic(), null, Bytes.utf8(value))
                        .withPartition(partition.partition()));
            }
        }
    }

    /** Polls until the given number of values has arrived, and returns them. */
    private static List<String> values(Consumer consumer, int count) {
        List<String> values = new ArrayList<>();
        while (values.size() < count) {
            List<ConsumerRecord> records = consumer.poll(TIMEOUT);
            assertThat(records).as("after " + values).isNotEmpty();
            records.forEach(record -> values.add(text(record)));
        }
        return values;
    }

    private static String text(ConsumerRecord record) {
        Bytes value = record.value();
        return value == null ? "null" : value.toUtf8();
    }

    private static String[] numbered(int count) {
        return IntStream.range(0, count).mapToObj(i -> "v" + i).toArray(String[]::new);
    }

    @Test
    void metersReportProgressAndLagOfTheAssignedPartitions() {
        cluster.createTopic("orders", 2);
        produce(FIRST, numbered(5));
        produce(SECOND, numbered(3));
        Consumer consumer = consumer(ConsumerSettings.DEFAULT.withPollRecordsMax(1), FIRST, SECOND);
        var registry = new SimpleMeterRegistry();
        new ConsumerMetrics(consumer, Tags.empty()).bindTo(registry);
        consumer.pause(List.of(SECOND));
        consumer.seekToBeginning();
        values(consumer, 1);
        Await.until("the lag is known", () -> consumer.lag(SECOND).isPresent());

        assertThat(registry.get("millrace.consumer.records.consumed")
                        .functionCounter()
                        .count())
                .isEqualTo(1);
        assertThat(registry.get("millrace.consumer.partitions.assigned").gauge().value())
                .isEqualTo(2);
        assertThat(registry.get("millrace.consumer.records.lag").gauge().value())
                .isEqualTo(7);
        assertThat(registry.get("millrace.consumer.records.lag.max").gauge().value())
                .isEqualTo(4);
        consumer.close();
        assertThat(consumer.stats()).isEqualTo(new ConsumerStats(1, 0, 0, 0));
    }

    @Test
    void pollFailsIfNoBrokerHasEverResponded() {
        cluster.close();
        Consumer consumer = fixture.client.newConsumer();
        consumer.assign(List.of(new TopicPartition("orders", 0)));
        assertThatThrownBy(() -> consumer.poll(Duration.ofMinutes(1)))
                .isInstanceOfSatisfying(
                        MillraceException.class,
                        failure -> assertThat(failure.errorCode()).isEqualTo(ErrorCode.CONNECTION_FAILED))
                .hasMessageContaining("cannot reach any broker at 127.0.0.1:");
    }

    @Test
    void recordsOfEachPartitionArriveInOrderFromItsLeader() {
        cluster.createTopic("orders", 2);
        cluster.strictLeaders();
        produce(FIRST, "a", "b", "c");
        produce(SECOND, "x", "y");
        Consumer consumer = consumer(FIRST, SECOND);
        List<ConsumerRecord> records = new ArrayList<>();
        while (records.size() < 5) {
            records.addAll(consumer.poll(TIMEOUT));
        }
        assertThat(records.stream()
                        .filter(r -> r.topicPartition().equals(FIRST))
                        .map(ConsumerTest::text))
                .containsExactly("a", "b", "c");
        assertThat(records.stream()
                        .filter(r -> r.topicPartition().equals(SECOND))
                        .map(ConsumerTest::text))
                .containsExactly("x", "y");
        assertThat(consumer.position(FIRST)).hasValue(3);
        assertThat(consumer.lag(FIRST)).hasValue(0);
        assertThat(consumer.available(FIRST)).hasValue(new OffsetRange(0, 3));
        assertThat(cluster.fetchLog()).allMatch(line -> line.startsWith("1<orders-0") || line.startsWith("2<orders-1"));
    }

    @Test
    void pollAcceptsAnInfiniteTimeout() {
        cluster.createTopic("orders", 1);
        Consumer consumer = consumer(FIRST);
        CompletableFuture<List<ConsumerRecord>> polled =
                CompletableFuture.supplyAsync(() -> consumer.poll(ChronoUnit.FOREVER.getDuration()));
        produce(FIRST, "a");
        assertThat(polled.join()).extracting(ConsumerTest::text).containsExactly("a");
    }

    @Test
    void pollWaitsForTheNextRecordAndReturnsEmptyOnTimeout() {
        cluster.createTopic("orders", 1);
        Consumer consumer = consumer(FIRST);
        assertThat(consumer.poll(Duration.ofMillis(1))).isEmpty();
        CompletableFuture<List<String>> waiting = CompletableFuture.supplyAsync(() -> values(consumer, 1));
        produce(FIRST, "late");
        assertThat(waiting.join()).containsExactly("late");
    }

    @ParameterizedTest
    @EnumSource(BatchCompression.class)
    void readsBatchesOfEveryCodec(BatchCompression compression) {
        cluster.createTopic("orders", 1);
        try (Producer producer = fixture.client.newProducer(ProducerSettings.DEFAULT.withCompression(compression))) {
            for (String value : numbered(50)) {
                var _ = producer.send(ProducerRecord.of("orders", Bytes.utf8("key"), Bytes.utf8(value.repeat(20))));
            }
        }
        assertThat(values(consumer(FIRST), 50)).startsWith("v0".repeat(20)).endsWith("v49".repeat(20));
    }

    @Test
    void pollRespectsRecordLimitAndRotatesPartitions() {
        cluster.createTopic("orders", 2);
        produce(FIRST, numbered(10));
        produce(SECOND, numbered(10));
        Consumer consumer = consumer(ConsumerSettings.DEFAULT.withPollRecordsMax(4), FIRST, SECOND);
        consumer.seekToBeginning();
        Await.until(
                "each partition has sent its second fetch",
                () -> cluster.fetchLog().size() >= 4);
        List<ConsumerRecord> first = consumer.poll(TIMEOUT);
        List<ConsumerRecord> second = consumer.poll(TIMEOUT);
        assertThat(first).hasSize(4);
        assertThat(second).hasSize(4);
        assertThat(first.get(0).topicPartition()).isNotEqualTo(second.get(0).topicPartition());
    }

    @Test
    void seekSetsThePosition() {
        cluster.createTopic("orders", 1);
        produce(FIRST, numbered(5));
        Consumer consumer = consumer(FIRST);
        consumer.seek(FIRST, 3);
        assertThat(values(consumer, 2)).containsExactly("v3", "v4");
        consumer.seekToBeginning();
        assertThat(values(consumer, 5)).startsWith("v0");
        consumer.seekToEnd(FIRST);
        Await.until("the position is 5", () -> consumer.position(FIRST).orElse(-1) == 5);
        produce(FIRST, "new");
        assertThat(values(consumer, 1)).containsExactly("new");
        assertThatThrownBy(() -> consumer.seek(SECOND, 0)).isInstanceOf(IllegalStateException.class);
    }

    @Test
    void seekToTimestampStartsAtTheFirstRecordAtOrAfterIt() {
        cluster.createTopic("orders", 1);
        try (Producer producer = fixture.client.newProducer()) {
            for (long at : List.of(1_000L, 2_000L, 3_000L)) {
                producer.sendSync(ProducerRecord.of("orders", null, Bytes.utf8("at " + at))
                        .withTimestamp(at));
            }
        }
        Consumer consumer = consumer(FIRST);
        consumer.seekToTimestamp(1_500);
        assertThat(values(consumer, 2)).containsExactly("at 2000", "at 3000");
        consumer.seekToTimestamp(9_000, FIRST);
        Await.until("the position is 3", () -> consumer.position(FIRST).orElse(-1) == 3);
    }

    @Test
    void pausedPartitionReturnsNothingUntilResumedAndLosesNoRecords() {
        cluster.createTopic("orders", 2);
        produce(FIRST, numbered(3));
        Consumer consumer = consumer(FIRST, SECOND);
        consumer.pause(List.of(FIRST));
        produce(SECOND, "other");
        assertThat(values(consumer, 1)).containsExactly("other");
        assertThat(consumer.poll(NO_WAIT)).isEmpty();
        assertThat(consumer.paused()).containsExactly(FIRST);
        consumer.resume(List.of(FIRST));
        assertThat(values(consumer, 3)).containsExactly(numbered(3));
    }

    /** Without polls, the buffered data stays within its limit however much is available. */
    @Test
    void prefetchIsBoundedPerPartition() {
        cluster.createTopic("orders", 1);
        String large = "x".repeat(10_000);
        produce(FIRST, IntStream.range(0, 20).mapToObj(i -> large).toArray(String[]::new));
        Consumer consumer = consumer(
                ConsumerSettings.DEFAULT
                        .withFetchBytesMax(15_000)
                        .withPrefetchBytesMax(40_000)
                        .withPollRecordsMax(1),
                FIRST);
        consumer.seekToBeginning();
        Await.until("three fetches are sent", () -> cluster.fetchLog().size() >= 3);
        assertThat(consumer.poll(TIMEOUT)).hasSize(1);
        assertThat(cluster.fetchLog()).hasSize(3);
        assertThat(values(consumer, 19)).hasSize(19);
    }

    @Test
    void partitionsShareTheTotalPrefetchBuffer() {
        cluster.createTopic("orders", 2);
        produce(FIRST, Collections.nCopies(6, "x".repeat(10_000)).toArray(String[]::new));
        Consumer consumer = consumer(ConsumerSettings.DEFAULT.withBufferBytesMax(50_000), FIRST, SECOND);
        for (int poll = 0; poll < 3; poll++) {
            assertThat(consumer.poll(TIMEOUT))
                    .as("records that fit into half of the buffer")
                    .hasSize(2);
        }
    }

    @Test
    void outOfRangeOffsetIsResetAccordingToTheStrategy() {
        cluster.createTopic("orders", 1);
        produce(FIRST, numbered(5));
        cluster.truncatePrefix("orders", 0, 2);

        Consumer earliest = consumer(FIRST);
        earliest.seek(FIRST, 0);
        assertThat(values(earliest, 3)).containsExactly("v2", "v3", "v4");

        Consumer latest = consumer(ConsumerSettings.DEFAULT.withAutoOffsetReset(OffsetResetStrategy.LATEST), FIRST);
        latest.seek(FIRST, 99);
        Await.until("the position is 5", () -> latest.position(FIRST).orElse(-1) == 5);

        Consumer strict = consumer(ConsumerSettings.DEFAULT.withAutoOffsetReset(OffsetResetStrategy.NONE), FIRST);
        assertThat(failureOf(strict).errorCode()).isEqualTo(ErrorCode.OFFSET_OUT_OF_RANGE);
        strict.seek(FIRST, 1);
        MillraceException failure = failureOf(strict);
        assertThat(failure.errorCode()).isEqualTo(ErrorCode.OFFSET_OUT_OF_RANGE);
        assertThat(failure.metadata()).containsEntry("earliest_offset", "2");
        strict.seek(FIRST, 4);
        assertThat(values(strict, 1)).containsExactly("v4");
    }

    /** Regression test: a record that was waiting for worker queue space was mistaken for one abandoned by a seek. */
    @Test
    void recordsFetchedBeforePrefixTruncationAreStillHandled() {
        cluster.createTopic("orders", 1);
        String large = "x".repeat(10_000);
        produce(FIRST, IntStream.range(0, 10).mapToObj(i -> i + large).toArray(String[]::new));
        Consumer consumer =
                consumer(ConsumerSettings.DEFAULT.withFetchBytesMax(15_000).withPrefetchBytesMax(40_000), FIRST);
        consumer.seekToBeginning();
        Await.until("three fetches are sent", () -> cluster.fetchLog().size() >= 3);
        cluster.truncatePrefix("orders", 0, 7);
        List<Long> handled = new CopyOnWriteArrayList<>();
        consumer.forEach(WorkerSettings.DEFAULT.withQueueRecordsMax(1), record -> {
            if (record.offset() == 0) {
                Await.until(
                        "the consumer has noticed the truncation",
                        () -> cluster.fetchLog().contains("1<orders-0@7")
                                || Collections.frequency(cluster.fetchLog(), "1<orders-0@3") > 1);
            }
            handled.add(record.offset());
            if (record.offset() == 9) {
                consumer.wakeup();
            }
        });
        assertThat(handled).containsExactly(0L, 1L, 2L, 7L, 8L, 9L);
    }

    @Test
    void corruptBatchBlocksLaterRecordsUntilSeek() {
        cluster.createTopic("orders", 1);
        produce(FIRST, "a", "b", "c");
        cluster.corrupt("orders", 0, 1);
        Consumer consumer = consumer(FIRST);
        assertThat(values(consumer, 1)).containsExactly("a");
        produce(FIRST, "d");
        for (int i = 0; i < 100; i++) {
            assertThat(failureOf(consumer).errorCode()).isEqualTo(ErrorCode.CORRUPT_BATCH);
        }
        consumer.seek(FIRST, 2);
        assertThat(values(consumer, 2)).containsExactly("c", "d");
    }

    /** Repeated because the fetch in flight may or may not be served from the deleted topic. */
    @RepeatedTest(3)
    @Tag("slow")
    void recreatedTopicIsReadFromTheBeginning() {
        cluster.createTopic("orders", 1);
        produce(FIRST, "a", "b");
        Consumer consumer = consumer(ConsumerSettings.DEFAULT.withFetchWaitMax(Duration.ofSeconds(1)), FIRST);
        assertThat(values(consumer, 2)).containsExactly("a", "b");
        Await.until(
                "a fetch waits at the end of the log", () -> cluster.fetchLog().contains("1<orders-0@2"));
        cluster.deleteTopic("orders");
        cluster.createTopic("orders", 1);
        produce(FIRST, numbered(4));
        assertThat(values(consumer, 4)).containsExactly(numbered(4));
    }

    /** A broker that has just started is reachable but cannot serve fetches yet. */
    @Test
    void followerReadSwitchesReplicaIfBrokerIsNotReady() {
        cluster.createTopic("orders", 1);
        produce(FIRST, "a");
        cluster.failNextFetch(FakeCluster.error(Status.Code.UNAVAILABLE, ErrorReason.BROKER_NOT_READY, null, Map.of()));
        assertThat(values(consumer(ConsumerSettings.DEFAULT.withFollowerRead(true), FIRST), 1))
                .containsExactly("a");
        assertThat(cluster.fetchLog().get(1)).isNotEqualTo(cluster.fetchLog().get(0));
    }

    private static MillraceException failureOf(Consumer consumer) {
        MillraceException failure = catchThrowableOfType(MillraceException.class, () -> consumer.poll(TIMEOUT));
        assertThat(failure).isNotNull();
        return failure;
    }

    @Test
    void permanentErrorIsThrownAndOtherPartitionsRemainReadable() {
        cluster.createTopic("orders", 1);
        produce(FIRST, "a");
        TopicPartition missing = new TopicPartition("nowhere", 0);
        Consumer consumer = consumer(missing);
        MillraceException failure = failureOf(consumer);
        assertThat(failure.errorCode()).isEqualTo(ErrorCode.UNKNOWN_TOPIC);
        assertThat(failure.metadata()).containsEntry("topic", "nowhere");
        consumer.assign(List.of(FIRST));
        assertThat(values(consumer, 1)).containsExactly("a");
    }

    @Test
    void transientErrorsAreRetriedWithBackoffAndNotThrown() {
        cluster.createTopic("orders", 1);
        produce(FIRST, "a");
        RuntimeException overloaded = FakeCluster.error(
                Status.Code.RESOURCE_EXHAUSTED, ErrorReason.OVERLOADED, Duration.ofMillis(7), Map.of());
        cluster.failNextFetch(overloaded, overloaded, overloaded);
        assertThat(values(consumer(FIRST), 1)).containsExactly("a");
        assertThat(fixture.timers.waits().stream().filter(wait -> !wait.isZero()))
                .hasSizeGreaterThanOrEqualTo(3);
    }

    @Test
    void consumerFollowsTheNewLeaderAfterTheOldOneDies() {
        cluster.createTopic("orders", 1);
        cluster.strictLeaders();
        produce(FIRST, "a");
        Consumer consumer = consumer(FIRST);
        assertThat(values(consumer, 1)).containsExactly("a");
        cluster.moveLeader("orders", 0, 2);
        cluster.broker(1).kill();
        produce(FIRST, "b");
        assertThat(values(consumer, 1)).containsExactly("b");
        assertThat(cluster.fetchLog()).anyMatch(line -> line.equals("2<orders-0@1"));
    }

    @Test
    void consumerSwitchesToTheLeaderAfterAForwardedFetch() {
        cluster.createTopic("orders", 1);
        produce(FIRST, "a");
        Consumer consumer = consumer(FIRST);
        assertThat(values(consumer, 1)).containsExactly("a");
        cluster.moveLeader("orders", 0, 2);
        produce(FIRST, "b");
        assertThat(values(consumer, 1)).containsExactly("b");
        produce(FIRST, "c");
        assertThat(values(consumer, 1)).containsExactly("c");
        assertThat(cluster.fetchLog()).contains("2<orders-0@2").doesNotContain("1<orders-0@2");
    }

    @Test
    void followerReadFetchesFromAFollower() {
        cluster.createTopic("orders", 1);
        produce(FIRST, numbered(3));
        Consumer consumer = consumer(ConsumerSettings.DEFAULT.withFollowerRead(true), FIRST);
        assertThat(values(consumer, 3)).containsExactly(numbered(3));
        assertThat(cluster.fetchLog()).isNotEmpty().noneMatch(line -> line.startsWith("1<"));
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3}) // broker 1 is the leader
    void followerReadPrefersTheReplicaInTheClientsRack(int broker) {
        cluster.createTopic("orders", 1);
        produce(FIRST, numbered(3));
        try (MillraceClient rackClient = fixture.clientIn("rack-" + broker)) {
            Consumer consumer = rackClient.newConsumer(ConsumerSettings.DEFAULT.withFollowerRead(true));
            consumer.assign(List.of(FIRST));
            assertThat(values(consumer, 3)).containsExactly(numbered(3));
        }
        assertThat(cluster.fetchLog()).isNotEmpty().allMatch(line -> line.startsWith(broker + "<"));
    }

    @Test
    void retainedPartitionKeepsItsPositionOnAssign() {
        cluster.createTopic("orders", 2);
        produce(FIRST, "a");
        Consumer consumer = consumer(FIRST);
        values(consumer, 1);
        consumer.assign(consumer.partitionsOf("orders"));
        assertThat(consumer.assignment()).containsExactlyInAnyOrder(FIRST, SECOND);
        produce(FIRST, "b");
        assertThat(values(consumer, 1)).containsExactly("b");
    }

    @Test
    void blockedPollReturnsOnWakeupAndFailsOnClose() {
        cluster.createTopic("orders", 1);
        Consumer consumer = consumer(FIRST);
        consumer.wakeup();
        assertThat(consumer.poll(TIMEOUT)).isEmpty();
        CompletableFuture<MillraceException> waiting = CompletableFuture.supplyAsync(() -> failureOf(consumer));
        consumer.close();
        assertThat(waiting.join().errorCode()).isEqualTo(ErrorCode.CLOSED);
    }

    // --------------------------------------------------------------------------------------------------------- workers

    private static CompletableFuture<Void> inBackground(
            Consumer consumer, WorkerSettings workers, RecordHandler handler) {
        return CompletableFuture.runAsync(() -> consumer.forEach(workers, handler));
    }

    @ParameterizedTest
    @EnumSource(WorkerSettings.Order.class)
    void workersPreserveTheConfiguredOrderAndLoseNoRecords(WorkerSettings.Order order) {
        cluster.createTopic("orders", 2);
        try (Producer producer = fixture.client.newProducer()) {
            for (int i = 0; i < 2_000; i++) {
                var _ = producer.send(ProducerRecord.of("orders", Bytes.utf8("key" + i % 13), Bytes.utf8("v" + i))
                        .withPartition(i % 2));
            }
        }
        Consumer consumer = consumer(FIRST, SECOND);
        Map<String, List<Long>> seen = new ConcurrentHashMap<>();
        AtomicInteger count = new AtomicInteger();
        var running = inBackground(consumer, new WorkerSettings(4, order, 7), record -> {
            String orderingKey = order == WorkerSettings.Order.KEY
                    ? record.topicPartition() + "/" + record.key()
                    : record.topicPartition().toString();
            // Not synchronized, because only one thread at a time uses each list.
            seen.computeIfAbsent(orderingKey, key -> new ArrayList<>()).add(record.offset());
            if (count.incrementAndGet() == 2_000) {
                consumer.wakeup();
            }
        });
        running.join();
        assertThat(seen.values().stream().mapToInt(List::size).sum()).isEqualTo(2_000);
        assertThat(seen.values())
                .allSatisfy(offsets -> assertThat(offsets).isSorted().doesNotHaveDuplicates());
    }

    /** One partition's worker is stuck. The other partition proceeds, and the backlog of the first stays bounded. */
    @Test
    void stuckWorkerDelaysOnlyItsOwnPartition() {
        cluster.createTopic("orders", 2);
        produce(FIRST, numbered(50));
        produce(SECOND, numbered(50));
        CountDownLatch release = new CountDownLatch(1);
        CountDownLatch others = new CountDownLatch(50);
        List<Long> first = new CopyOnWriteArrayList<>();
        Consumer consumer = consumer(FIRST, SECOND);
        var running = inBackground(consumer, new WorkerSettings(2, WorkerSettings.Order.PARTITION, 3), record -> {
            if (record.topicPartition().equals(FIRST)) {
                release.await();
                first.add(record.offset());
                if (first.size() == 50) {
                    consumer.wakeup();
                }
            } else {
                others.countDown();
            }
        });
        Await.until(
                "the other records are handled",
                () -> others.getCount() == 0 && consumer.position(FIRST).isPresent());
        assertThat(first).isEmpty();
        assertThat(consumer.position(FIRST).orElseThrow()).isLessThanOrEqualTo(1 + 3 + 1);
        release.countDown();
        running.join();
        assertThat(first).hasSize(50).isSorted();
    }

    @Test
    void handlerExceptionEndsForEachAndStopsItsWorker() {
        cluster.createTopic("orders", 1);
        produce(FIRST, numbered(10));
        List<Long> seen = new CopyOnWriteArrayList<>();
        Consumer consumer = consumer(FIRST);
        MillraceException failure = catchThrowableOfType(
                MillraceException.class,
                () -> consumer.forEach(record -> {
                    seen.add(record.offset());
                    if (record.offset() == 3) {
                        throw new IllegalStateException("no such order");
                    }
                }));
        assertThat(failure).hasMessageContaining("no such order").hasCauseInstanceOf(IllegalStateException.class);
        assertThat(seen).containsExactly(0L, 1L, 2L, 3L);
        assertThat(consumer.poll(TIMEOUT).get(0).offset()).isEqualTo(3);
    }

    /** Otherwise a record that cannot be handled would be redelivered forever. */
    @Test
    void handlerCanSeekPastARecordBeforeThrowing() {
        cluster.createTopic("orders", 1);
        produce(FIRST, numbered(10));
        Consumer consumer = consumer(FIRST);
        assertThatThrownBy(() -> consumer.forEach(record -> {
                    consumer.seek(FIRST, 7);
                    throw new IllegalStateException("no such order");
                }))
                .isInstanceOf(MillraceException.class);
        assertThat(values(consumer, 1).get(0)).isEqualTo("v7");
    }

    /** One record is in the handler, three are queued, and one did not fit into the queue. */
    @Test
    void wakeupWithFullWorkerQueuesLosesNoRecords() throws InterruptedException {
        cluster.createTopic("orders", 1);
        produce(FIRST, numbered(10));
        CountDownLatch release = new CountDownLatch(1);
        List<Long> seen = new CopyOnWriteArrayList<>();
        Consumer consumer = consumer(FIRST);
        Thread reader =
                new Thread(() -> consumer.forEach(new WorkerSettings(1, WorkerSettings.Order.PARTITION, 3), record -> {
                    release.await();
                    seen.add(record.offset());
                }));
        reader.start();
        Await.until("the position is 5", () -> consumer.position(FIRST).orElse(0) == 5);
        consumer.wakeup();
        Await.until("the reader waits for the worker", () -> reader.getState() == Thread.State.WAITING);
        release.countDown();
        reader.join();
        while (seen.size() < 10) {
            List<ConsumerRecord> records = consumer.poll(TIMEOUT);
            assertThat(records).as("after " + seen).isNotEmpty();
            records.forEach(record -> seen.add(record.offset()));
        }
        assertThat(seen).containsExactly(0L, 1L, 2L, 3L, 4L, 5L, 6L, 7L, 8L, 9L);
    }

    @Test
    void closeWaitsForTheRunningHandler() {
        cluster.createTopic("orders", 1);
        produce(FIRST, numbered(5));
        CountDownLatch started = new CountDownLatch(1);
        CountDownLatch release = new CountDownLatch(1);
        List<Long> seen = new CopyOnWriteArrayList<>();
        Consumer consumer = consumer(FIRST);
        var running = inBackground(consumer, WorkerSettings.DEFAULT, record -> {
            started.countDown();
            release.await();
            seen.add(record.offset());
        });
        Await.until(
                "a worker has started",
                () -> started.getCount() == 0 && consumer.position(FIRST).orElse(0) == 5);
        CompletableFuture<Void> closing = CompletableFuture.runAsync(consumer::close);
        assertThat(closing).isNotDone();
        release.countDown();
        closing.join();
        running.join();
        assertThat(seen).startsWith(0L);
    }
}
