package io.millrace.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.GroupSettings;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.consumer.OffsetResetStrategy;
import io.millrace.client.consumer.RebalanceListener;
import io.millrace.client.consumer.WorkerSettings;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.FetchOffsetsRequest;
import io.millrace.protocol.v1.TopicPartitions;
import io.millrace.testing.Await;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class GroupConsumerTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(20);
    private static final GroupSettings MANUAL = GroupSettings.of("workers").withAutoCommitInterval(Duration.ZERO);
    private static final RebalanceListener FAILING = new RebalanceListener() {
        @Override
        public void onPartitionsRevoked(Set<TopicPartition> partitions) {
            throw new IllegalStateException("application error");
        }
    };

    private final ClientFixture fixture = new ClientFixture();
    private final FakeCluster cluster = fixture.cluster;
    private final List<String> events = new CopyOnWriteArrayList<>();

    @AfterEach
    void close() {
        fixture.close();
    }

    private Consumer consumer(GroupSettings group) {
        return fixture.client.newConsumer(ConsumerSettings.DEFAULT.withGroup(group));
    }

    private RebalanceListener listener(String name) {
        return new RebalanceListener() {
            @Override
            public void onPartitionsAssigned(Set<TopicPartition> partitions) {
                events.add(name + " + " + numbers(partitions));
            }

            @Override
            public void onPartitionsRevoked(Set<TopicPartition> partitions) {
                events.add(name + " - " + numbers(partitions));
            }

            @Override
            public void onPartitionsLost(Set<TopicPartition> partitions) {
                events.add(name + " lost " + numbers(partitions));
            }
        };
    }

    private static List<Integer> numbers(Set<TopicPartition> partitions) {
        return partitions.stream().map(TopicPartition::partition).sorted().toList();
    }

    private void produce(String topic, int partitions, int records) {
        try (Producer producer = fixture.client.newProducer()) {
            IntStream.range(0, records).forEach(i -> {
                var _ = producer.send(
                        ProducerRecord.of(topic, null, Bytes.utf8("v" + i)).withPartition(i % partitions));
            });
        }
    }

    /** Polls the consumers in turn until the condition holds. */
    private static void pollUntil(BooleanSupplier condition, List<ConsumerRecord> into, Consumer... consumers) {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (!condition.getAsBoolean()) {
            assertThat(System.nanoTime()).isLessThan(deadline);
            for (Consumer consumer : consumers) {
                into.addAll(consumer.poll(Duration.ofMillis(1)));
            }
        }
    }

    private static Set<TopicPartition> partitions(String topic, int... numbers) {
        Set<TopicPartition> all = new HashSet<>();
        IntStream.of(numbers).forEach(number -> all.add(new TopicPartition(topic, number)));
        return all;
    }

    @Test
    void secondMemberTakesHalfOfThePartitionsWithoutDisturbingTheRest() {
        cluster.createTopic("orders", 4);
        produce("orders", 4, 40);
        List<ConsumerRecord> records = new ArrayList<>();
        Consumer first = consumer(MANUAL);
        first.subscribe(List.of("orders"), listener("first"));
        pollUntil(() -> records.size() == 40, records, first);
        assertThat(first.assignment()).isEqualTo(partitions("orders", 0, 1, 2, 3));
        first.commitSync();

        Consumer second = consumer(MANUAL);
        second.subscribe(List.of("orders"), listener("second"));
        pollUntil(() -> second.assignment().size() == 2, records, first, second);
        assertThat(first.assignment()).hasSize(2).doesNotContainAnyElementsOf(second.assignment());
        assertThat(events).hasSize(3);
        assertThat(events.get(0)).isEqualTo("first + [0, 1, 2, 3]");
        assertThat(events.get(1)).isEqualTo("first - " + numbers(second.assignment()));
        assertThat(events.get(2)).isEqualTo("second + " + numbers(second.assignment()));

        produce("orders", 4, 40);
        pollUntil(() -> records.size() == 80, records, first, second);
        assertThat(records).doesNotHaveDuplicates();
    }

    @Test
    void nextMemberStartsAtTheCommittedOffset() {
        cluster.createTopic("orders", 1);
        produce("orders", 1, 10);
        List<ConsumerRecord> records = new ArrayList<>();
        Consumer first = consumer(MANUAL);
        first.subscribe(List.of("orders"));
        pollUntil(() -> records.size() == 10, records, first);
        first.commitSync(records.get(6));
        assertThat(cluster.groups().committed()).containsExactly("orders-0@7");
        assertThat(first.committed(partitions("orders", 0)))
                .isEqualTo(Map.of(new TopicPartition("orders", 0), new OffsetAndMetadata(7)));
        assertThat(first.committed(Set.of())).isEmpty();
        first.close();
        assertThat(cluster.groups().members()).isZero();

        records.clear();
        Consumer second = consumer(MANUAL);
        second.subscribe(List.of("orders"));
        pollUntil(() -> records.size() == 3, records, second);
        assertThat(records.get(0).offset()).isEqualTo(7);
        CompletableFuture<Map<TopicPartition, OffsetAndMetadata>> done = new CompletableFuture<>();
        second.commitAsync((offsets, failure) -> {
            assertThat(failure).isNull();
            done.complete(offsets);
        });
        assertThat(done.join()).containsExactly(Map.entry(new TopicPartition("orders", 0), new OffsetAndMetadata(10)));
    }

    @Test
    void commitAfterSeekRewindsTheCommittedOffset() {
        cluster.createTopic("orders", 1);
        produce("orders", 1, 10);
        TopicPartition partition = new TopicPartition("orders", 0);
        Consumer consumer = consumer(MANUAL);
        consumer.subscribe(List.of("orders"));
        List<ConsumerRecord> records = new ArrayList<>();
        pollUntil(() -> records.size() == 10, records, consumer);
        consumer.commitSync();
        consumer.seek(partition, 2);
        List<ConsumerRecord> again = new ArrayList<>();
        pollUntil(() -> !again.isEmpty(), again, consumer);
        consumer.commitSync(again.get(0));
        assertThat(cluster.groups().committed()).containsExactly("orders-0@3");
        consumer.commitSync(Map.of(partition, new OffsetAndMetadata(1)));
        assertThat(cluster.groups().committed())
                .as("a stale commit does not rewind")
                .containsExactly("orders-0@3");
    }

    /** Simulates a power failure on a topic whose {@code flush.policy} does not wait for fsync. */
    @Test
    void commitRewindsAfterLogTruncation() {
        cluster.createTopic("orders", 1);
        produce("orders", 1, 6);
        produce("orders", 1, 4);
        Consumer consumer = fixture.client.newConsumer(
                ConsumerSettings.DEFAULT.withGroup(MANUAL).withAutoOffsetReset(OffsetResetStrategy.LATEST));
        consumer.assign(partitions("orders", 0));
        consumer.seek(new TopicPartition("orders", 0), 0);
        List<ConsumerRecord> records = new ArrayList<>();
        pollUntil(() -> records.size() == 10, records, consumer);
        consumer.commitSync();
        consumer.commitSync(); // the earlier seek no longer permits a rewind after this
        cluster.truncateFrom("orders", 0, 6);
        pollUntil(() -> consumer.position(new TopicPartition("orders", 0)).orElse(0) == 6, records, consumer);
        produce("orders", 1, 1);
        pollUntil(() -> records.size() == 11, records, consumer);
        consumer.commitSync();
        assertThat(cluster.groups().committed()).containsExactly("orders-0@7");
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void deletedTopicIsRevokedWhileOtherTopicsContinue(boolean immediately) {
        cluster.createTopic("orders", 1);
        cluster.createTopic("returns", 1);
        Consumer consumer = consumer(MANUAL);
        produce("orders", 1, 1);
        produce("returns", 1, 1);
        consumer.subscribe(List.of("orders", "returns"));
        List<ConsumerRecord> records = new ArrayList<>();
        pollUntil(() -> records.size() == 2, records, consumer);
        cluster.deleteTopic("returns");
        BooleanSupplier isRevoked = () -> consumer.assignment().equals(partitions("orders", 0));
        if (!immediately) {
            int waits = fixture.timers.waits().size();
            // Fetches keep failing with UNKNOWN_TOPIC, unless a heartbeat revokes the partition first.
            pollUntil(() -> isRevoked.getAsBoolean() || fixture.timers.waits().size() > waits + 20, records, consumer);
        }
        cluster.groups().onTopicsChanged();
        pollUntil(isRevoked, records, consumer);
        produce("orders", 1, 1);
        pollUntil(() -> records.size() == 3, records, consumer);
    }

    /** Otherwise its partitions would stay assigned until the session expires. */
    @Test
    void consumerClosedWhileJoiningLeavesAfterTheJoin() throws InterruptedException {
        cluster.createTopic("orders", 1);
        Consumer consumer = consumer(MANUAL);
        Thread closing = new Thread(consumer::close);
        synchronized (cluster.groups()) { // blocks the coordinator
            consumer.subscribe(List.of("orders"));
            closing.start();
            pollUntil(() -> closing.getState() == Thread.State.TIMED_WAITING, new ArrayList<>());
        }
        closing.join();
        assertThat(cluster.groups().log()).containsExactly("join", "leave");
    }

    @Test
    void failedRewindIsAppliedByTheNextCommit() {
        TopicPartition partition = new TopicPartition("orders", 0);
        Consumer consumer = consumerCommittedAtTenAndRewoundToTwo();
        cluster.groups().failNextCommits(Integer.MAX_VALUE);
        List<Boolean> done = new CopyOnWriteArrayList<>();
        consumer.commitAsync(Map.of(partition, new OffsetAndMetadata(3)), (offsets, failure) -> {
            done.add(failure == null);
            cluster.groups().failNextCommits(0);
        });
        consumer.commitAsync(
                Map.of(partition, new OffsetAndMetadata(4)), (offsets, failure) -> done.add(failure == null));
        pollUntil(() -> done.size() == 2, new ArrayList<>(), consumer);
        assertThat(done).containsExactly(false, true);
        assertThat(cluster.groups().committed()).containsExactly("orders-0@4");
    }

    @Test
    void closeWaitsForPendingCommits() {
        TopicPartition partition = new TopicPartition("orders", 0);
        Consumer consumer = consumerCommittedAtTenAndRewoundToTwo();
        cluster.groups().failNextCommits(2);
        consumer.commitAsync(Map.of(partition, new OffsetAndMetadata(3)), (offsets, failure) -> {});
        consumer.commitAsync(Map.of(partition, new OffsetAndMetadata(4)), (offsets, failure) -> {});
        Thread closing = new Thread(consumer::close);
        closing.start();
        pollUntil(() -> !closing.isAlive(), new ArrayList<>());
        assertThat(cluster.groups().committed()).containsExactly("orders-0@4");
    }

    @Test
    void closeLeavesTheGroupEvenIfTheListenerThrows() {
        cluster.createTopic("orders", 1);
        Consumer consumer = consumer(MANUAL);
        consumer.subscribe(List.of("orders"), FAILING);
        pollUntil(() -> !consumer.assignment().isEmpty(), new ArrayList<>(), consumer);
        assertThatThrownBy(consumer::close).hasMessage("application error");
        assertThat(cluster.groups().members()).isZero();
        assertThat(fixture.client.openConsumers()).isZero();
    }

    @Test
    void partitionIsReleasedEvenIfTheListenerThrows() {
        cluster.createTopic("orders", 2);
        Consumer first = consumer(MANUAL);
        first.subscribe(List.of("orders"), FAILING);
        pollUntil(() -> first.assignment().size() == 2, new ArrayList<>(), first);
        Consumer second = consumer(MANUAL);
        second.subscribe(List.of("orders"));
        List<String> thrown = new ArrayList<>();
        pollUntil(
                () -> {
                    try {
                        assertThat(first.poll(Duration.ZERO)).isEmpty();
                    } catch (IllegalStateException e) {
                        thrown.add(e.getMessage());
                    }
                    return second.assignment().size() == 1;
                },
                new ArrayList<>(),
                second);
        assertThat(thrown).containsExactly("application error");
        assertThatThrownBy(first::close).hasMessage("application error");
    }

    @Test
    void closeCommitsHandledOffsetsOfManuallyAssignedPartitions() {
        cluster.createTopic("orders", 1);
        produce("orders", 1, 10);
        Consumer consumer = consumer(GroupSettings.of("workers").withAutoCommitInterval(Duration.ofDays(1)));
        consumer.assign(partitions("orders", 0));
        List<ConsumerRecord> records = new ArrayList<>();
        pollUntil(() -> records.size() == 10, records, consumer);
        assertThat(consumer.poll(Duration.ZERO)).isEmpty();
        consumer.close();
        assertThat(cluster.groups().committed()).containsExactly("orders-0@10");
    }

    /** A consumer and the ten records of its only poll. */
    private record Polled(Consumer consumer, List<ConsumerRecord> records) {}

    private Polled pollTen() {
        return pollTen(GroupSettings.of("workers").withAutoCommitInterval(Duration.ofDays(1)));
    }

    private Polled pollTen(GroupSettings group) {
        cluster.createTopic("orders", 1);
        try (Producer producer = fixture.client.newProducer()) {
            producer.sendBatch(Collections.nCopies(10, ProducerRecord.of("orders", null, Bytes.utf8("v"))))
                    .join();
        }
        Consumer consumer = consumer(group);
        consumer.subscribe(List.of("orders"), new RebalanceListener() {
            @Override
            public void onPartitionsRevoked(Set<TopicPartition> partitions) {
                if (group.autoCommitInterval().isZero()) {
                    consumer.commitSync();
                }
            }
        });
        List<ConsumerRecord> records = consumer.poll(TIMEOUT);
        assertThat(records.size()).isEqualTo(10);
        return new Polled(consumer, records);
    }

    @Test
    void closeCommitsTheLastPoll() {
        pollTen().consumer().close();
        assertThat(cluster.groups().committed()).containsExactly("orders-0@10");
    }

    @Test
    void closeAfterAFailedRecordCommitsOnlyEarlierRecords() {
        Polled polled = pollTen();
        assertThatThrownBy(() -> {
                    try (Consumer consumer = polled.consumer()) {
                        assertThat(consumer.assignment()).hasSize(1);
                        for (ConsumerRecord record : polled.records()) {
                            if (record.offset() == 4) {
                                throw new IllegalStateException("application error");
                            }
                        }
                    }
                })
                .hasMessage("application error");
        assertThat(cluster.groups().committed()).containsExactly("orders-0@4");
    }

    /** The consumer may be closing because processing of the whole poll failed. */
    @Test
    void manualCommitOnRevokeDuringCloseExcludesTheLastPoll() {
        pollTen(MANUAL).consumer().close();
        assertThat(cluster.groups().committed()).isSubsetOf("orders-0@0");
    }

    @Test
    void closeAfterSeekCommitsTheNewPosition() {
        Polled polled = pollTen();
        polled.consumer().seek(new TopicPartition("orders", 0), 3);
        polled.consumer().close();
        assertThat(cluster.groups().committed()).containsExactly("orders-0@3");
    }

    @Test
    void recordsPolledBeforeForEachCountAsHandled() {
        cluster.createTopic("orders", 1);
        produce("orders", 1, 10);
        Consumer consumer = consumer(GroupSettings.of("workers").withAutoCommitInterval(Duration.ofDays(1)));
        consumer.subscribe(List.of("orders"));
        List<ConsumerRecord> records = new ArrayList<>();
        pollUntil(() -> records.size() == 10, records, consumer);
        consumer.wakeup();
        consumer.forEach(record -> {});
        consumer.close();
        assertThat(cluster.groups().committed()).containsExactly("orders-0@10");
    }

    @Test
    void unassignedPartitionIsNotCommittedAgain() {
        cluster.createTopic("orders", 2);
        produce("orders", 2, 20);
        TopicPartition first = new TopicPartition("orders", 0);
        TopicPartition second = new TopicPartition("orders", 1);
        Consumer consumer = consumer(MANUAL);
        consumer.assign(List.of(first, second));
        consumer.seek(first, 5);
        consumer.seek(second, 5);
        List<ConsumerRecord> records = new ArrayList<>();
        pollUntil(() -> records.size() == 10, records, consumer);
        consumer.commitSync(Map.of(first, new OffsetAndMetadata(6)));
        consumer.assign(List.of(second));
        // another consumer continues with the partition
        consumer(MANUAL).commitSync(Map.of(first, new OffsetAndMetadata(9)));
        consumer.seek(second, 0);
        pollUntil(() -> records.size() == 20, records, consumer);
        consumer.commitSync();
        assertThat(cluster.groups().committed()).containsExactly("orders-0@9", "orders-1@10");
    }

    @Test
    void interruptedCloseStillLeavesTheGroup() throws InterruptedException {
        Consumer consumer = consumerCommittedAtTenAndRewoundToTwo();
        cluster.groups().failNextCommits(Integer.MAX_VALUE);
        consumer.commitAsync(
                Map.of(new TopicPartition("orders", 0), new OffsetAndMetadata(3)), (offsets, failure) -> {});
        Thread closing = new Thread(() -> {
            Thread.currentThread().interrupt();
            consumer.close();
        });
        closing.start();
        closing.join();
        pollUntil(() -> cluster.groups().members() == 0, new ArrayList<>());
    }

    private Consumer consumerCommittedAtTenAndRewoundToTwo() {
        cluster.createTopic("orders", 1);
        produce("orders", 1, 10);
        Consumer consumer = consumer(MANUAL);
        consumer.subscribe(List.of("orders"));
        List<ConsumerRecord> records = new ArrayList<>();
        pollUntil(() -> records.size() == 10, records, consumer);
        consumer.commitSync();
        consumer.seek(new TopicPartition("orders", 0), 2);
        return consumer;
    }

    @Test
    void commitIsRetriedUntilThePartitionHasALeader() {
        cluster.createTopic("orders", 2);
        produce("orders", 2, 4);
        List<ConsumerRecord> records = new ArrayList<>();
        Consumer consumer = consumer(MANUAL);
        consumer.subscribe(List.of("orders"));
        pollUntil(() -> records.size() == 4, records, consumer);
        cluster.groups().failNextCommits(3);
        CompletableFuture<Boolean> done = new CompletableFuture<>();
        consumer.commitAsync((offsets, failure) -> done.complete(failure == null));
        pollUntil(done::isDone, records, consumer);
        assertThat(done.join()).isTrue();
        assertThat(cluster.groups().committed()).containsExactly("orders-0@2", "orders-1@2");
    }

    /** The records of a poll count as handled only when the next poll starts. */
    @Test
    void autoCommitCommitsHandledRecords() {
        cluster.createTopic("orders", 1);
        produce("orders", 1, 3);
        List<ConsumerRecord> records = new ArrayList<>();
        Consumer consumer = consumer(GroupSettings.of("workers").withAutoCommitInterval(Duration.ofSeconds(5)));
        consumer.subscribe(List.of("orders"));
        pollUntil(() -> records.size() == 3, records, consumer);
        fixture.timers.advance(Duration.ofSeconds(6));
        assertThat(cluster.groups().committed()).isEmpty();
        pollUntil(() -> cluster.groups().committed().contains("orders-0@3"), records, consumer);
    }

    @Test
    void leaderlessPartitionDoesNotDelayAutoCommitOfOthers() {
        cluster.createTopic("orders", 2);
        produce("orders", 2, 2);
        List<ConsumerRecord> records = new ArrayList<>();
        Consumer consumer = consumer(GroupSettings.of("workers").withAutoCommitInterval(Duration.ofSeconds(5)));
        consumer.subscribe(List.of("orders"));
        pollUntil(() -> records.size() == 2, records, consumer);
        cluster.groups().failCommitsOf("orders", 1);
        fixture.timers.hold(); // any retry would wait forever
        fixture.timers.advance(Duration.ofSeconds(6));
        pollUntil(() -> cluster.groups().committed().contains("orders-0@1"), records, consumer);
        produce("orders", 1, 1);
        pollUntil(() -> records.size() == 3, records, consumer);
        // The test cannot observe when the previous commit completes, so it keeps advancing the clock.
        pollUntil(
                () -> {
                    fixture.timers.advance(Duration.ofSeconds(6));
                    return cluster.groups().committed().contains("orders-0@2");
                },
                records,
                consumer);
        fixture.timers.release(); // needed by the final commit on close
    }

    @Test
    void pendingCommitCompletesBeforeItsPartitionIsReleased() {
        cluster.createTopic("orders", 2);
        produce("orders", 2, 20);
        List<ConsumerRecord> records = new ArrayList<>();
        Consumer first = consumer(MANUAL);
        first.subscribe(List.of("orders"));
        pollUntil(() -> records.size() == 20, records, first);
        cluster.groups().failNextCommits(4); // the commit needs several attempts
        CompletableFuture<Boolean> committed = new CompletableFuture<>();
        Consumer second = consumer(MANUAL);
        second.subscribe(List.of("orders"));
        pollUntil(() -> cluster.groups().members() == 2, records);
        first.commitAsync((offsets, failure) -> committed.complete(failure == null));
        pollUntil(() -> second.assignment().size() == 1, records, first, second);
        assertThat(committed.join()).isTrue();
        produce("orders", 2, 2);
        pollUntil(() -> records.size() == 22, records, first, second);
        assertThat(records).doesNotHaveDuplicates();
    }

    /** The broker would reject a single request with this many offsets. */
    @Test
    void commitWithManyOffsetsIsSplitIntoSeveralRequests() {
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        IntStream.range(0, 10_001).forEach(i -> offsets.put(new TopicPartition("orders", i), new OffsetAndMetadata(1)));
        consumer(MANUAL).commitSync(offsets);
        assertThat(cluster.groups().committed()).hasSize(10_001);
    }

    @Test
    void commitWithLargeMetadataIsSplitIntoSeveralRequests() {
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        OffsetAndMetadata offset = new OffsetAndMetadata(1, "m".repeat(4_096));
        IntStream.range(0, 300).forEach(i -> offsets.put(new TopicPartition("orders", i), offset));
        consumer(MANUAL).commitSync(offsets);
        assertThat(cluster.groups().committed()).hasSize(300);
    }

    /** If the retry were a long poll too, the session could expire before its response. */
    @Test
    void timedOutHeartbeatIsRetriedWithoutLongPolling() {
        cluster.createTopic("orders", 1);
        cluster.groups().setHeartbeatMillis(50);
        try (MillraceClient shortTimeoutClient = fixture.client(Duration.ofMillis(100));
                Consumer consumer = shortTimeoutClient.newConsumer(ConsumerSettings.DEFAULT.withGroup(MANUAL))) {
            consumer.subscribe(List.of("orders"));
            cluster.groups().dropNextHeartbeat();
            pollUntil(() -> cluster.groups().waitsMillisSinceDropped().size() > 1, new ArrayList<>(), consumer);
            assertThat(cluster.groups().waitsMillisSinceDropped()).startsWith(50, 0);
        }
    }

    @Test
    void revocationCommitsFirstSoNoRecordIsHandledTwice() {
        cluster.createTopic("orders", 2);
        produce("orders", 2, 20);
        List<ConsumerRecord> records = new ArrayList<>();
        Consumer first = consumer(GroupSettings.of("workers").withAutoCommitInterval(Duration.ofDays(1)));
        first.subscribe(List.of("orders"));
        pollUntil(() -> records.size() == 20, records, first);
        Consumer second = consumer(MANUAL);
        second.subscribe(List.of("orders"));
        pollUntil(() -> second.assignment().size() == 1, records, first, second);
        assertThat(cluster.groups().committed()).hasSize(1);
        produce("orders", 2, 2);
        pollUntil(() -> records.size() == 22, records, first, second);
        assertThat(records).doesNotHaveDuplicates();
    }

    /** Regression test, found by bin/bench: the polling thread blocked on that commit. */
    @Test
    void retainedPartitionsAreReadDuringTheFinalCommitOfRevokedOnes() {
        cluster.createTopic("orders", 2);
        produce("orders", 2, 20);
        List<ConsumerRecord> records = new ArrayList<>();
        Consumer first = consumer(GroupSettings.of("workers").withAutoCommitInterval(Duration.ofDays(1)));
        first.subscribe(List.of("orders"), listener("first"));
        pollUntil(() -> records.size() == 20, records, first);
        fixture.timers.hold(); // also blocks the retry of the commit
        cluster.groups().failNextCommits(1);
        assertThat(first.poll(Duration.ZERO)).isEmpty();
        Consumer second = consumer(MANUAL);
        second.subscribe(List.of("orders"));
        Thread reader = new Thread(() -> {
            while (events.size() < 2) {
                records.addAll(first.poll(Duration.ZERO));
            }
        });
        reader.setDaemon(true);
        reader.start();
        pollUntil(
                () -> {
                    assertThat(reader.getState()).isNotEqualTo(Thread.State.TIMED_WAITING);
                    return !reader.isAlive();
                },
                new ArrayList<>(),
                second);

        produce("orders", 2, 2);
        pollUntil(() -> records.size() == 21, records, first, second);
        assertThat(second.assignment()).isEmpty();
        fixture.timers.release();
        // the handoff needs no further poll by the first consumer
        pollUntil(() -> records.size() == 22, records, second);
        assertThat(records).doesNotHaveDuplicates();
    }

    /** One partition is being revoked when the consumer is closed. */
    @Test
    void closeAlsoCommitsPartitionsThatAreBeingRevoked() throws InterruptedException {
        cluster.createTopic("orders", 2);
        produce("orders", 2, 20);
        CountDownLatch lastRecords = new CountDownLatch(2);
        CountDownLatch gate = new CountDownLatch(1);
        Consumer first = consumer(GroupSettings.of("workers").withAutoCommitInterval(Duration.ofDays(1)));
        first.subscribe(List.of("orders"));
        Thread reader = new Thread(() -> first.forEach(WorkerSettings.DEFAULT.withWorkers(2), record -> {
            if (record.offset() == 9) {
                lastRecords.countDown();
                gate.await();
            }
        }));
        reader.start();
        lastRecords.await();
        Consumer second = consumer(MANUAL);
        second.subscribe(List.of("orders"));
        pollUntil(() -> first.assignment().size() == 1, new ArrayList<>(), second);

        Thread closing = new Thread(first::close);
        closing.start();
        pollUntil(() -> closing.getState() == Thread.State.TIMED_WAITING, new ArrayList<>(), second);
        gate.countDown();
        closing.join();
        reader.join();

        assertThat(cluster.groups().committed()).containsExactly("orders-0@10", "orders-1@10");
    }

    @Test
    void subscriptionChangeDoesNotDisturbRetainedTopics() {
        cluster.createTopic("orders", 1);
        cluster.createTopic("returns", 1);
        produce("orders", 1, 2);
        produce("returns", 1, 2);
        List<ConsumerRecord> records = new ArrayList<>();
        Consumer consumer = consumer(MANUAL);
        consumer.subscribe(List.of("orders"), listener("one"));
        pollUntil(() -> records.size() == 2, records, consumer);
        consumer.subscribe(List.of("orders", "returns"), listener("one"));
        pollUntil(() -> records.size() == 4, records, consumer);
        assertThat(records.stream().map(ConsumerRecord::topic))
                .containsExactly("orders", "orders", "returns", "returns");
        consumer.subscribe(List.of("returns"), listener("one"));
        pollUntil(() -> consumer.assignment().equals(partitions("returns", 0)), records, consumer);
        assertThat(events).containsExactly("one + [0]", "one + [0]", "one - [0]");
        consumer.unsubscribe();
        assertThat(cluster.groups().members()).isZero();
        consumer.assign(partitions("orders", 0));
        pollUntil(() -> records.size() == 6, records, consumer);
    }

    @Test
    void aStringSubscribesToExactlyThatTopic() {
        cluster.createTopic("orders.eu", 1);
        cluster.createTopic("orders-eu", 1); // The name would match this topic if it were read as a pattern.
        Consumer consumer = consumer(MANUAL);
        consumer.subscribe("orders.eu");
        pollUntil(() -> !consumer.assignment().isEmpty(), new ArrayList<>(), consumer);
        assertThat(consumer.assignment()).isEqualTo(partitions("orders.eu", 0));
    }

    @Test
    void aPatternKeepsItsFlags() {
        cluster.createTopic("Orders-EU", 1);
        Consumer consumer = consumer(MANUAL);
        consumer.subscribe(Pattern.compile("orders-.*", Pattern.CASE_INSENSITIVE));
        pollUntil(() -> !consumer.assignment().isEmpty(), new ArrayList<>(), consumer);
        assertThat(consumer.assignment()).isEqualTo(partitions("Orders-EU", 0));
    }

    @Test
    void patternSubscriptionPicksUpNewTopics() {
        cluster.createTopic("orders-eu", 1);
        cluster.createTopic("returns", 1);
        Consumer consumer = consumer(MANUAL);
        consumer.subscribe(Pattern.compile("orders-.*"));
        List<ConsumerRecord> records = new ArrayList<>();
        pollUntil(() -> consumer.assignment().equals(partitions("orders-eu", 0)), records, consumer);
        cluster.createTopic("orders-us", 1);
        cluster.groups().onTopicsChanged();
        produce("orders-us", 1, 1);
        pollUntil(() -> records.size() == 1, records, consumer);
        assertThat(consumer.assignment()).hasSize(2);
    }

    /** The member resumes at the committed offset, so uncommitted records are handled again. */
    @Test
    void expiredMemberLosesItsPartitionsAndRejoins() {
        cluster.createTopic("orders", 1);
        produce("orders", 1, 5);
        List<ConsumerRecord> records = new ArrayList<>();
        Consumer consumer = consumer(MANUAL);
        consumer.subscribe(List.of("orders"), listener("one"));
        pollUntil(() -> records.size() == 5, records, consumer);
        consumer.commitSync(records.get(2));
        cluster.groups().expireAll();
        pollUntil(() -> events.size() == 3, records, consumer);
        assertThat(events).containsExactly("one + [0]", "one lost [0]", "one + [0]");
        pollUntil(() -> records.size() == 7, records, consumer);
        assertThat(records.subList(5, 7).stream().map(ConsumerRecord::offset)).containsExactly(3L, 4L);
    }

    /**
     * The member has rejoined in the background and owns the partition again, but the application still has records
     * from before.
     */
    @Test
    void expiredMemberCannotCommitUntilTheLossIsReported() {
        Consumer frozen = consumerCommittedAtTenAndRewoundToTwo();
        cluster.groups().expireAll();
        pollUntil(() -> cluster.groups().members() == 1, new ArrayList<>());

        assertThatThrownBy(() -> frozen.commitSync(Map.of(new TopicPartition("orders", 0), new OffsetAndMetadata(3))))
                .isInstanceOfSatisfying(
                        MillraceException.class,
                        rejected -> assertThat(rejected.errorCode()).isEqualTo(ErrorCode.UNKNOWN_MEMBER));
        assertThat(cluster.groups().committed()).containsExactly("orders-0@10");
    }

    @Test
    void closeAfterSessionExpiryReportsPartitionsAsLost() {
        cluster.createTopic("orders", 1);
        Consumer consumer = consumer(MANUAL);
        consumer.subscribe(List.of("orders"), listener("one"));
        pollUntil(() -> events.size() == 1, new ArrayList<>(), consumer);
        cluster.groups().expireAll();
        pollUntil(() -> cluster.groups().members() == 1, new ArrayList<>());
        consumer.close();
        assertThat(events).containsExactly("one + [0]", "one lost [0]");
    }

    /** Rule 3: other members may own its partitions by then. */
    @Test
    void pollReturnsNothingWhileHeartbeatsFailForLongerThanTheSession() {
        cluster.createTopic("orders", 1);
        produce("orders", 1, 2);
        Consumer consumer = fixture.client.newConsumer(
                ConsumerSettings.DEFAULT.withGroup(MANUAL).withPollRecordsMax(1));
        consumer.subscribe(List.of("orders"));
        List<ConsumerRecord> records = new ArrayList<>();
        pollUntil(() -> records.size() == 1, records, consumer);
        synchronized (cluster.groups()) { // blocks the coordinator
            fixture.timers.advance(Duration.ofSeconds(31));
            assertThat(consumer.poll(Duration.ofMillis(20))).isEmpty();
        }
        consumer.subscribe(List.of("orders")); // triggers an immediate heartbeat
        pollUntil(() -> records.size() == 2, records, consumer);
    }

    @Test
    void partitionUnassignedAfterSessionTimeoutIsLostNotRevoked() {
        cluster.createTopic("orders", 1);
        cluster.createTopic("returns", 1);
        Consumer consumer = consumer(MANUAL);
        consumer.subscribe(List.of("orders", "returns"), listener("one"));
        pollUntil(() -> consumer.assignment().size() == 2, new ArrayList<>(), consumer);
        // If a heartbeat of the join were sent after the clock has advanced, it would renew the session.
        Await.until("the member waits for a heartbeat response", cluster.groups()::hasReceivedLongPoll);
        synchronized (cluster.groups()) {
            consumer.subscribe(List.of("orders"), listener("one"));
            fixture.timers.advance(Duration.ofSeconds(31));
        }
        pollUntil(() -> consumer.assignment().equals(partitions("orders", 0)), new ArrayList<>(), consumer);
        assertThat(events).last().isEqualTo("one lost [0]");
    }

    /** Tests rule 4 in {@code groups.proto}. */
    @Test
    void slowWorkerLosesTheRevokedPartitionButKeepsTheOther() {
        cluster.createTopic("orders", 2);
        produce("orders", 2, 2);
        CountDownLatch started = new CountDownLatch(2);
        CountDownLatch release = new CountDownLatch(1);
        Consumer first = consumer(MANUAL.withMaxPollInterval(Duration.ofSeconds(10)));
        first.subscribe(List.of("orders"), listener("first"));
        CompletableFuture<Void> running =
                CompletableFuture.runAsync(() -> first.forEach(WorkerSettings.DEFAULT.withWorkers(2), record -> {
                    started.countDown();
                    release.await();
                }));
        pollUntil(() -> started.getCount() == 0, new ArrayList<>());
        Consumer second = consumer(MANUAL);
        second.subscribe(List.of("orders"));
        pollUntil(() -> first.assignment().size() == 1, new ArrayList<>(), second);
        Set<TopicPartition> kept = first.assignment();

        pollUntil(
                () -> {
                    // counts as a poll, which the blocked workers do not
                    first.subscribe(List.of("orders"), listener("first"));
                    fixture.timers.advance(Duration.ofSeconds(1));
                    return events.size() == 2;
                },
                new ArrayList<>(),
                second);
        pollUntil(() -> second.assignment().size() == 1, new ArrayList<>(), second);
        assertThat(events).containsExactly("first + [0, 1]", "first lost " + numbers(second.assignment()));
        assertThat(first.assignment()).isEqualTo(kept);
        release.countDown();
        first.close();
        running.join();
    }

    @Test
    void rejectedSubscriptionIsReportedOnceAndThePreviousOneContinues() {
        cluster.createTopic("orders", 1);
        Consumer consumer = consumer(MANUAL);
        consumer.subscribe(List.of("orders"), listener("one"));
        pollUntil(() -> events.size() == 1, new ArrayList<>(), consumer);

        consumer.subscribe(Pattern.compile("(?=orders).*")); // RE2 has no lookahead.
        assertThatThrownBy(() -> consumer.poll(TIMEOUT))
                .isInstanceOfSatisfying(
                        MillraceException.class,
                        rejected -> assertThat(rejected.errorCode()).isEqualTo(ErrorCode.INVALID_REQUEST));
        produce("orders", 1, 1);
        List<ConsumerRecord> records = new ArrayList<>();
        pollUntil(() -> records.size() == 1, records, consumer);
        consumer.close();
        assertThat(events).containsExactly("one + [0]", "one - [0]");
        assertThat(cluster.groups().log()).containsExactly("join", "leave");
    }

    @Test
    void staticMemberRetainsItsAssignmentWhenLeaving() {
        cluster.createTopic("orders", 1);
        Consumer consumer = consumer(MANUAL.withInstanceId("till-3"));
        consumer.subscribe(List.of("orders"));
        pollUntil(() -> consumer.assignment().size() == 1, new ArrayList<>(), consumer);
        consumer.close();
        assertThat(cluster.groups().log()).containsExactly("join", "leave, retain assignment");
    }

    @Test
    void memberLeavesAfterMaxPollIntervalAndRejoinsOnTheNextPoll() {
        cluster.createTopic("orders", 2);
        Consumer stuck = consumer(MANUAL.withMaxPollInterval(Duration.ofSeconds(5)));
        stuck.subscribe(List.of("orders"), listener("stuck"));
        pollUntil(() -> stuck.assignment().size() == 2, new ArrayList<>(), stuck);
        fixture.timers.advance(Duration.ofSeconds(6));
        Consumer other = consumer(MANUAL);
        other.subscribe(List.of("orders")); // wakes the first member's heartbeat, which checks the poll interval
        pollUntil(() -> other.assignment().size() == 2, new ArrayList<>(), other);
        pollUntil(() -> stuck.assignment().size() == 1, new ArrayList<>(), other, stuck);
        assertThat(events.get(1)).isEqualTo("stuck lost [0, 1]");
    }

    /** Each new topic in the assignment shows that the polling thread is still running. */
    @Test
    void pollLongerThanMaxPollIntervalKeepsTheMembership() {
        Consumer longPolling = consumer(MANUAL.withMaxPollInterval(Duration.ofSeconds(5)));
        longPolling.subscribe(Pattern.compile("orders-.*"));
        CompletableFuture<List<ConsumerRecord>> polled =
                CompletableFuture.supplyAsync(() -> longPolling.poll(Duration.ofMinutes(1)));
        for (int topics = 1; topics <= 4; topics++) {
            cluster.createTopic("orders-" + topics, 1);
            cluster.groups().onTopicsChanged();
            int expected = topics;
            pollUntil(() -> longPolling.assignment().size() == expected, new ArrayList<>());
            fixture.timers.advance(Duration.ofSeconds(4));
        }
        longPolling.wakeup();
        assertThat(polled.join()).isEmpty();
        assertThat(cluster.groups().log()).containsExactly("join");
    }

    @Test
    void subscriptionChangeDuringJoinTakesEffect() {
        cluster.createTopic("orders", 1);
        cluster.createTopic("returns", 1);
        Consumer consumer = consumer(MANUAL);
        synchronized (cluster.groups()) { // blocks the coordinator until both subscriptions are made
            consumer.subscribe(List.of("orders"));
            consumer.subscribe(List.of("orders", "returns"));
        }
        pollUntil(() -> consumer.assignment().size() == 2, new ArrayList<>(), consumer);
    }

    /** After {@code kill -9}, the instance id stays in use until the previous process's session expires. */
    @Test
    void instanceIdInUseIsReportedUntilTheIdIsFree() {
        cluster.createTopic("orders", 1);
        cluster.groups().setInstanceInUse(true);
        Consumer consumer = consumer(MANUAL.withInstanceId("till-3"));
        consumer.subscribe(List.of("orders"));
        for (int i = 0; i < 2; i++) {
            assertThatThrownBy(() -> consumer.poll(TIMEOUT))
                    .isInstanceOfSatisfying(
                            MillraceException.class,
                            rejected -> assertThat(rejected.errorCode()).isEqualTo(ErrorCode.INSTANCE_ID_IN_USE));
        }
        cluster.groups().setInstanceInUse(false);
        pollUntil(() -> consumer.assignment().size() == 1, new ArrayList<>(), consumer);
    }

    /** Otherwise records that are written before the next member starts would be skipped. */
    @Test
    void forEachCommitsItsStartPositionEvenWithoutRecords() {
        cluster.createTopic("orders", 1);
        produce("orders", 1, 3);
        Consumer consumer = fixture.client.newConsumer(
                ConsumerSettings.DEFAULT.withGroup(MANUAL).withAutoOffsetReset(OffsetResetStrategy.LATEST));
        consumer.subscribe(List.of("orders"));
        CompletableFuture<Void> running = CompletableFuture.runAsync(() -> consumer.forEach(record -> {}));
        pollUntil(
                () -> {
                    consumer.commitSync();
                    return cluster.groups().committed().contains("orders-0@3");
                },
                new ArrayList<>());
        consumer.close();
        running.join();
    }

    @Test
    void heartbeatWaitDoesNotExceedMaxPollInterval() {
        cluster.createTopic("orders", 1);
        Consumer consumer = consumer(MANUAL.withMaxPollInterval(Duration.ofSeconds(2)));
        consumer.subscribe(List.of("orders"));
        pollUntil(() -> cluster.groups().waitMillisMax() > 0, new ArrayList<>(), consumer);
        assertThat(cluster.groups().waitMillisMax()).isLessThanOrEqualTo(2_001);
    }

    /** Another member advanced the partition between its revocation and its return. */
    @Test
    void offsetFetchResponseFromAnEarlierAssignmentIsIgnored() {
        cluster.createTopic("orders", 2);
        produce("orders", 2, 20);
        FakeGroupCoordinator groups = cluster.groups();
        List<String> members = new CopyOnWriteArrayList<>();
        groups.holdOffsets(request -> {
            members.add(request.getMemberId());
            return request.getMemberId().equals(members.get(0)) && partitionsIn(request) != 1;
        });
        List<ConsumerRecord> records = new ArrayList<>();
        Consumer first = consumer(MANUAL);
        first.subscribe(List.of("orders"));
        pollUntil(() -> groups.held().size() == 1, records, first);

        Consumer second = consumer(MANUAL);
        second.subscribe(List.of("orders"));
        pollUntil(() -> second.assignment().size() == 1 && first.assignment().size() == 1, records, first, second);
        TopicPartition moved = second.assignment().iterator().next();
        pollUntil(() -> records.size() == 20, records, first, second);
        groups.holdOffsets(request -> request.getMemberId().equals(members.get(0)));
        second.commitSync(Map.of(moved, new OffsetAndMetadata(7)));
        second.close();
        pollUntil(() -> groups.held().size() == 2, records, first);

        List<ConsumerRecord> again = new ArrayList<>();
        groups.held().get(0).release();
        for (int i = 0; i < 100; i++) {
            again.addAll(first.poll(Duration.ofMillis(1)));
        }
        groups.held().get(1).release();
        pollUntil(() -> again.size() >= 3, again, first);
        assertThat(again.stream().map(ConsumerRecord::offset)).containsExactly(7L, 8L, 9L);
        assertThat(again.get(0).topicPartition()).isEqualTo(moved);
    }

    private static int partitionsIn(FetchOffsetsRequest request) {
        return request.getPartitionsList().stream()
                .mapToInt(TopicPartitions::getPartitionsCount)
                .sum();
    }

    /**
     * A worker holds a record of the revoked partition. The partition is released once that record is handled and
     * committed.
     */
    @Test
    void partitionIsReleasedOnlyWhenItsWorkersAreDone() {
        cluster.createTopic("orders", 2);
        produce("orders", 2, 2);
        CountDownLatch started = new CountDownLatch(2);
        CountDownLatch release = new CountDownLatch(1);
        Consumer first = consumer(GroupSettings.of("workers").withAutoCommitInterval(Duration.ofDays(1)));
        first.subscribe(List.of("orders"));
        WorkerSettings workers = WorkerSettings.DEFAULT.withWorkers(2);
        CompletableFuture<Void> running = CompletableFuture.runAsync(() -> first.forEach(workers, record -> {
            started.countDown();
            release.await();
        }));
        pollUntil(() -> started.getCount() == 0, new ArrayList<>());
        List<ConsumerRecord> records = new ArrayList<>();
        Consumer second = consumer(MANUAL);
        second.subscribe(List.of("orders"));
        pollUntil(() -> first.assignment().size() == 1, records, second);
        assertThat(second.assignment()).isEmpty();
        assertThat(cluster.groups().committed()).isEmpty();
        release.countDown();
        pollUntil(() -> second.assignment().size() == 1, records, second);
        assertThat(records).isEmpty();
        first.close();
        running.join();
        assertThat(cluster.groups().committed()).containsExactly("orders-0@1", "orders-1@1");
        assertThat(cluster.groups().members()).isEqualTo(1);
    }

    @Test
    void invalidCombinationsOfCallsAreRejected() {
        cluster.createTopic("orders", 1);
        Consumer withoutGroup = fixture.client.newConsumer();
        assertThatThrownBy(() -> withoutGroup.subscribe(List.of("orders"))).isInstanceOf(IllegalStateException.class);
        assertThatThrownBy(withoutGroup::commitSync).isInstanceOf(IllegalStateException.class);
        Consumer member = consumer(MANUAL);
        member.subscribe(List.of("orders"));
        assertThatThrownBy(() -> member.assign(partitions("orders", 0))).isInstanceOf(IllegalStateException.class);
    }
}
