package io.millrace.partition.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.producer.ContentHash;
import io.millrace.partition.producer.DedupBounds;
import io.millrace.partition.producer.Digest;
import io.millrace.partition.producer.Eviction;
import io.millrace.partition.producer.ProducerBatch;
import io.millrace.partition.producer.ProducerState;
import io.millrace.partition.producer.ProducerState.LogUpdate;
import io.millrace.partition.producer.StateGrowth;
import io.millrace.partition.producer.TransactionUpdate;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.Idempotence;
import io.millrace.protocol.record.TransactionMarker;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the budget together with the planners and the states of its partitions, in virtual time. */
class ProducerMemoryTest {
    private static final long BUDGET_BYTES = 200_000;
    private static final long RETRY_AGE_MILLIS = 45_000;
    private static final Optional<DedupBounds> DEDUPLICATION = Optional.of(new DedupBounds(1L << 40, 1_000_000));

    private final ProducerMemory memory = new ProducerMemory(BUDGET_BYTES, RETRY_AGE_MILLIS, topic -> "User:" + topic);
    private long nowMillis;

    @Test
    @Tag("slow")
    void floodStaysBoundedAndForgetsNoRecentProducer() {
        Partition quiet = new Partition(Optional.empty());
        quiet.write(1, 0);
        List<Partition> flooded = IntStream.range(0, 20)
                .mapToObj(i -> new Partition(i % 4 == 0 ? DEDUPLICATION : Optional.empty()))
                .toList();
        record Written(Partition partition, long producer, long millis) {}
        ArrayDeque<Written> recent = new ArrayDeque<>();
        int accepted = 0;
        for (int producer = 0; producer < 60_000; producer++) {
            // The partitions are flooded one after the other, so each finds the memory taken by idle ones.
            Partition partition = flooded.get(producer / 1_000 % flooded.size());
            if (partition.write(producer, 0)) {
                recent.add(new Written(partition, producer, nowMillis));
                accepted++;
            }
            if (producer % 100 == 0) {
                recent.removeIf(written -> nowMillis + 500 - written.millis() >= RETRY_AGE_MILLIS);
                checkAfter(500);
                assertThat(memory.usedBytes()).isLessThan(2 * BUDGET_BYTES);
                assertThat(recent).allMatch(written -> written.partition().knows(written.producer()));
            }
        }
        assertThat(accepted).as("the budget holds under 3,000, and is reused").isGreaterThan(4 * 3_000);
        assertThat(quiet.knows(1)).isTrue();

        checkAfter(2 * RETRY_AGE_MILLIS);
        assertThat(memory.usedBytes()).isLessThanOrEqualTo(BUDGET_BYTES);
        assertThat(flooded).allMatch(partition -> partition.write(100_000, 0));
    }

    @Test
    void ownerThatFloodsManyPartitionsDoesNotShrinkTheLargerPartitionOfAnother() {
        Partition quiet = new Partition("bob", Optional.empty());
        IntStream.range(0, 500).forEach(producer -> quiet.write(producer, 0));
        for (int i = 0; i < 100; i++) {
            Partition flooded = new Partition(DEDUPLICATION);
            IntStream.range(0, 100).forEach(producer -> flooded.write(producer, 0));
        }

        checkAfter(0);

        assertThat(memory.shares()).containsExactly(Map.entry("User:eve", 0L));
        assertThat(quiet.write(500, 0)).isTrue();
    }

    @Test
    void burstStopsAtOnceAndLeavesMemoryForEachLaterOwner() {
        for (String owner : List.of("eve", "mallory", "bob")) {
            int admitted = 0;
            for (int partition = 0; partition < 1_000; partition++) {
                ProducerMemory.Account account = memory.open(replicaOf(owner, 0), (bytes, millis) -> {});
                if (account.mayGrowBy(10_000)) {
                    account.setSize(10_000, 0);
                    admitted++;
                }
            }
            assertThat(admitted).as(owner).isPositive();
            assertThat(memory.usedBytes()).isBetween(BUDGET_BYTES, 2 * BUDGET_BYTES);
        }
    }

    @Test
    void leaderWaitsToLoadOnlyForOtherLeadersOfItsOwner() {
        ProducerMemory.Account loaded = memory.open(replicaOf("eve", 0), (bytes, millis) -> {});
        ProducerMemory.Account waiting = memory.open(replicaOf("eve", 0), (bytes, millis) -> {});
        assertThat(waiting.mayLoad(10 * BUDGET_BYTES))
                .as("it could otherwise never shrink")
                .isTrue();

        loaded.setSize(BUDGET_BYTES, 0);
        assertThat(waiting.mayLoad(BUDGET_BYTES))
                .as("the others would not shrink further")
                .isTrue();

        loaded.setSize(BUDGET_BYTES + 1_000, 0);
        assertThat(waiting.mayLoad(BUDGET_BYTES)).isFalse();
        waiting.setLedBrokers(List.of(1));
        assertThat(waiting.mayLoad(BUDGET_BYTES)).isTrue();
        loaded.setLedBrokers(List.of(1));
        assertThat(waiting.mayLoad(BUDGET_BYTES)).isFalse();
        assertThat(memory.open(replicaOf("bob", 0), (bytes, millis) -> {}).mayLoad(BUDGET_BYTES / 2))
                .isTrue();

        loaded.setSize(3 * BUDGET_BYTES, 0);
        assertThat(memory.open(replicaOf("bob", 0), (bytes, millis) -> {}).mayGrowBy(10_000))
                .isTrue();
    }

    @Test
    void leaderThatWasLoadedLastStopsForAWaitingOneAfterItsTurn() {
        loadLeader("bob", 0, 10_000);
        loadLeader("eve", 0, BUDGET_BYTES);
        ProducerMemory.Account waiting = loadLeader("eve", 2, 0);
        ProducerMemory.Account latest = loadLeader("eve", 1, BUDGET_BYTES / 4);
        assertThat(memory.replicasToStop(0)).as("no leader waits").isEmpty();

        assertThat(waiting.mayLoad(BUDGET_BYTES / 4)).isFalse();
        assertThat(memory.replicasToStop(0)).isEmpty();
        assertThat(memory.replicasToStop(ProducerMemory.TURN_MILLIS)).containsExactly(replicaOf("eve", 1));

        latest.close();
        assertThat(memory.replicasToStop(ProducerMemory.TURN_MILLIS)).isEmpty();
        assertThat(waiting.mayLoad(BUDGET_BYTES / 4)).isTrue();
    }

    @Test
    void largestOwnerStopsItsLeaderForASmallerOwner() {
        loadLeader("eve", 0, 3 * BUDGET_BYTES);
        loadLeader("bob", 0, 10_000);

        assertThat(loadLeader("bob", 1, 0).mayLoad(50_000)).isFalse();
        memory.replicasToStop(0);
        assertThat(memory.replicasToStop(ProducerMemory.TURN_MILLIS)).containsExactly(replicaOf("eve", 0));
    }

    private ProducerMemory.Account loadLeader(String topic, int partition, long bytes) {
        ProducerMemory.Account account = memory.open(replicaOf(topic, partition), (share, millis) -> {});
        account.setLedBrokers(List.of(1));
        account.setSize(bytes, 0);
        return account;
    }

    private static ReplicaId replicaOf(String topic, int partition) {
        return new ReplicaId(topic, 1, partition, 1);
    }

    @Test
    void slowChurnIsNeverRefused() {
        Partition partition = new Partition(Optional.empty());
        for (int producer = 0; producer < 9_000; producer++) {
            assertThat(partition.write(producer, 0)).isTrue();
            checkAfter(200);
            assertThat(memory.usedBytes()).isLessThanOrEqualTo(BUDGET_BYTES);
        }
        assertThat(partition.log)
                .filteredOn(LogUpdate.EvictionUpdate.class::isInstance)
                .hasSizeLessThan(30);
    }

    @Test
    void knownProducersWaitOnlyAtTwiceTheBudget() {
        Partition partition = new Partition(Optional.empty());
        int writes = 0;
        while (partition.write(writes % 1_000, writes / 1_000) && ++writes < 16_000) {
            checkAfter(0);
        }
        assertThat(memory.usedBytes()).isBetween(2 * BUDGET_BYTES, 2 * BUDGET_BYTES + 100);
        assertThat(partition.state.growthBy(batch(0, 0), false)).as("a retry").isEmpty();
    }

    @Test
    void internalProducersAndOpenTransactionsAreNeverEvicted() {
        Partition partition = new Partition(Optional.empty());
        partition.write(Idempotence.INTERNAL_PRODUCER_ID_MIN, 0);
        partition.begin(0);
        for (int producer = 1; producer < 4_000; producer++) {
            partition.begin(producer);
            partition.end(producer, true);
        }

        checkAfter(EvictionPlanner.MARKER_AGE_MILLIS - 1);
        assertThat(partition.knows(1)).isFalse();
        assertThat(partition.state.describeProducers())
                .as("markers are kept for longer")
                .hasSize(4_001);
        assertThat(partition.refused).containsExactly(StateGrowth.TRANSACTIONAL_PRODUCER);

        checkAfter(EvictionPlanner.MARKER_AGE_MILLIS);
        assertThat(memory.usedBytes()).isLessThan(BUDGET_BYTES);
        assertThat(partition.refused).isEmpty();
        assertThat(partition.knows(Idempotence.INTERNAL_PRODUCER_ID_MIN)).isTrue();
        assertThat(partition.knows(0)).isTrue();
        assertThat(partition.state.hasOpenTransaction(0)).isTrue();
    }

    @Test
    void abortsHoldBackOnlyTransactionsUntilTheirRecordsAreDeleted() {
        Partition partition = new Partition(Optional.empty());
        for (int i = 0; i < 6_000; i++) {
            partition.begin(1);
            partition.end(1, false);
        }
        checkAfter(0);
        assertThat(partition.refused).containsOnly(StateGrowth.TRANSACTION, StateGrowth.TRANSACTIONAL_PRODUCER);

        partition.commit(new LogUpdate.LogStartUpdate(partition.nextIndex(), partition.offset));
        checkAfter(0);
        assertThat(partition.refused).isEmpty();
    }

    @Test
    @Tag("slow")
    void followerThatTruncatesAndRestartsAgreesWithItsLeader() {
        for (int seed = 0; seed < 200; seed++) {
            Random random = new Random(seed);
            Partition leader = new Partition(DEDUPLICATION);
            for (int step = 0; step < 200; step++) {
                switch (random.nextInt(20)) {
                    case 0 ->
                        leader.evict(new Eviction(
                                random.nextLong(-1, leader.offset + 1), random.nextLong(-1, leader.offset + 1)));
                    case 1, 2 -> leader.begin(random.nextInt(5));
                    case 3, 4 -> leader.end(random.nextInt(5), random.nextBoolean());
                    default -> leader.write(random.nextInt(5, 60), step);
                }
            }
            ProducerState follower = new ProducerState(DEDUPLICATION);
            for (int committed = 0; committed < leader.log.size(); ) {
                int appended = Math.min(leader.log.size(), committed + random.nextInt(40));
                leader.log.subList(committed, appended).forEach(follower::onAppended);
                follower.onAppended(new LogUpdate.EvictionUpdate(appended + 1, new Eviction(1_000, 1_000)));
                committed = random.nextInt(committed, appended + 1);
                follower.onCommitted(committed);
                if (random.nextBoolean()) {
                    follower.onTruncated(committed + 1);
                } else {
                    follower = ProducerState.fromBytes(follower.committedCopy().toBytes(), DEDUPLICATION);
                }
            }
            assertThat(follower.toBytes()).as("seed %d", seed).isEqualTo(leader.state.toBytes());
            assertThat(follower.retryBytes()).isEqualTo(leader.state.retryBytes());
        }
    }

    @Test
    void bytesOfAnEvictionNeverChange() {
        byte[] stored = HexFormat.of().parseHex("010000000000000007ffffffffffffffff");

        assertThat(new Eviction(7, Eviction.NO_OFFSET).toBytes()).isEqualTo(stored);
        assertThat(Eviction.fromBytes(stored)).isEqualTo(new Eviction(7, Eviction.NO_OFFSET));
    }

    private void checkAfter(long millis) {
        nowMillis += millis;
        Map<String, Long> shares = memory.shares();
        memory.enforce(shares.isEmpty() ? Map.of() : Map.of(1, shares), nowMillis);
    }

    private static Optional<ProducerBatch> batch(long producer, int sequence) {
        return Optional.of(new ProducerBatch(producer, (short) 0, sequence, 1));
    }

    /** A leader that commits each entry at once. */
    private final class Partition {
        final List<LogUpdate> log = new ArrayList<>();
        final EvictionPlanner planner = new EvictionPlanner(memory.retryAgeMillis());
        final ProducerState state;
        final ProducerMemory.Account account;
        Set<StateGrowth> refused = Set.of();
        long offset;

        Partition(Optional<DedupBounds> bounds) {
            this("eve", bounds);
        }

        Partition(String topic, Optional<DedupBounds> bounds) {
            state = new ProducerState(bounds);
            account = memory.open(replicaOf(topic, 0), this::onShare);
            account.setLedBrokers(List.of(1));
        }

        void onShare(long bytes, long millis) {
            EvictionPlanner.Plan plan = planner.plan(state, bytes, millis);
            refused = plan.refused();
            plan.eviction().ifPresent(this::evict);
        }

        void evict(Eviction eviction) {
            commit(new LogUpdate.EvictionUpdate(nextIndex(), eviction));
        }

        boolean knows(long producer) {
            return state.growthBy(batch(producer, 0), false).isEmpty();
        }

        boolean write(long producer, int sequence) {
            boolean isAdmitted = Collections.disjoint(refused, state.growthBy(batch(producer, sequence), false));
            if (isAdmitted) {
                append(batch(producer, sequence), List.of());
            }
            return isAdmitted;
        }

        void begin(long producer) {
            append(batch(producer, 0), List.of(new TransactionUpdate.Write(producer, (short) 0, offset, offset, -1)));
        }

        void end(long producer, boolean commits) {
            var marker = new TransactionMarker(producer, (short) 0, nextIndex(), commits);
            append(Optional.empty(), List.of(new TransactionUpdate.End(marker, offset)));
        }

        void append(Optional<ProducerBatch> batch, List<TransactionUpdate> transactions) {
            var batches = batch.stream()
                    .map(header -> new Digest.SequencedBatch(header, offset, 0))
                    .toList();
            ContentHash hash = transactions.isEmpty() ? new ContentHash(1, offset) : ContentHash.NONE;
            commit(new LogUpdate.DigestUpdate(nextIndex(), 1, new Digest(nowMillis, offset, List.of(hash), batches)));
            commit(new LogUpdate.Records(nextIndex(), 1, offset++, 1, batches, transactions));
        }

        long nextIndex() {
            return log.size() + 1L;
        }

        void commit(LogUpdate update) {
            log.add(update);
            state.onAppended(update);
            state.onCommitted(update.index());
            planner.onCommitted(offset, nowMillis);
            account.setSize(state.retryBytes(), state.transactions().heapBytes());
        }
    }
}
