package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.PartitionReply.Produced;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.protocol.FlushPolicy;
import io.millrace.protocol.record.TransactionMarker;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.TestDisk;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import io.millrace.raft.runtime.LogWriterTest;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.raft.runtime.TransferOutcome;
import io.millrace.testing.Await;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests which records survive failures when they are acknowledged before being fsynced. */
@Tag("slow")
class FlushPolicyTest {
    private static final ActorTestKit KIT = ActorTestKit.create("flushes", RaftFixtures.CONFIG);

    private static long lastTopicId = 3_000;

    private final Map<Integer, TestDisk> disks = new ConcurrentHashMap<>();
    private final List<ReplicaGroup> groups = new ArrayList<>();

    @AfterEach
    void stop() {
        groups.forEach(ReplicaGroup::close);
    }

    @AfterAll
    static void stopSystem() {
        KIT.shutdownTestKit();
    }

    /**
     * Returns a group that leaves flushing to the operating system, which never does it here. Producer state is
     * snapshotted every 4 KiB.
     */
    private ReplicaGroup group(Integer... brokers) {
        ReplicaGroup group = new ReplicaGroup(
                KIT,
                this::disk,
                ReplicaGroup.STABLE_RAFT,
                ++lastTopicId,
                PartitionSettings.DEFAULT,
                LogSettings.DEFAULT.withFlush(FlushPolicy.OS).withSegmentBytes(16 << 10),
                brokers);
        groups.add(group);
        return group;
    }

    /**
     * Waits until the leader's first entry is on all disks. On a busy machine, a late fsync of that entry would also
     * flush the test's records.
     */
    private static LeaderObserved awaitStableLeader(ReplicaGroup group) {
        LeaderObserved leader = group.awaitLeader(0);
        for (int broker = 1; broker <= 3; broker++) {
            awaitCaughtUp(group, broker, leader.replica().brokerId());
        }
        return leader;
    }

    private TestDisk disk(int broker) {
        return disks.computeIfAbsent(broker, b -> new TestDisk());
    }

    private static ActorRef<PartitionCommand> ref(LeaderObserved leader) {
        return leader.leaderRef().orElseThrow();
    }

    private static void awaitCaughtUp(ReplicaGroup group, int broker, int leader) {
        Await.untilAsserted(() -> {
            assertThat(group.status(broker).state()).isEqualTo("RUNNING");
            assertThat(group.status(broker).durableIndex())
                    .isEqualTo(group.status(leader).lastIndex());
        });
    }

    /** Cuts the power to all these brokers before any of them restarts. */
    private void losePower(ReplicaGroup group, int... brokers) {
        for (int broker : brokers) {
            disk(broker).storage.crash(LogWriterTest.dropUnflushed());
            group.stop(broker);
        }
    }

    private static void start(ReplicaGroup group, int... brokers) {
        for (int broker : brokers) {
            group.start(broker);
        }
    }

    private void awaitProducerSnapshot(int broker) {
        Await.untilAsserted(
                () -> assertThat(disk(broker).storage.list()).anyMatch(name -> name.startsWith("producers-")));
    }

    private static void assertWritten(PartitionReply reply) {
        assertThat(reply)
                .isInstanceOfSatisfying(
                        Produced.class,
                        written -> assertThat(written.repeated()).isFalse());
    }

    private static void assertDuplicate(PartitionReply reply) {
        assertThat(reply)
                .isInstanceOfSatisfying(
                        Produced.class,
                        written -> assertThat(written.repeated()).isTrue());
    }

    @Test
    void transactionMarkerSurvivesAPowerLoss() {
        ReplicaGroup group = group(1);
        LeaderObserved leader = group.awaitLeader(0);
        assertWritten(group.produce(ref(leader), "a"));
        Payload marker = Payload.wrap(
                new TransactionMarker(7, (short) 0, 1, false).toBatch(0).toByteArray());
        assertWritten(group.produce(ref(leader), 1, marker));
        assertWritten(group.produce(ref(leader), "lost"));

        losePower(group, 1);
        start(group, 1);
        group.awaitLeader(leader.term());

        assertThat(group.status(1).highWatermark()).isEqualTo(2);
    }

    @Test
    void recordsAreAcknowledgedWithoutFsync() {
        ReplicaGroup group = group(1, 2, 3);
        ActorRef<PartitionCommand> leader = ref(group.awaitLeader(0));
        assertWritten(group.produce(leader, "a"));
        disks.values().forEach(TestDisk::hangFsyncs);
        assertWritten(group.produce(leader, "b"));
        assertThat(group.readAll(leader)).containsExactly("a", "b");
        disks.values().forEach(TestDisk::resume);
    }

    @Test
    void killingAllBrokersLosesNoRecords() {
        ReplicaGroup group = group(1, 2, 3);
        LeaderObserved first = group.awaitLeader(0);
        assertWritten(group.produce(ref(first), "a", "b"));
        for (int broker = 1; broker <= 3; broker++) {
            disk(broker).storage.kill();
            group.stop(broker);
        }
        start(group, 1, 2, 3);
        assertThat(group.readAll(ref(group.awaitLeader(first.term())))).containsExactly("a", "b");
    }

    @Test
    void followerRecoversFromTheLeaderAfterPowerLoss() {
        ReplicaGroup group = group(1, 2, 3);
        LeaderObserved first = awaitStableLeader(group);
        int leader = first.replica().brokerId();
        int follower = leader % 3 + 1;
        assertWritten(group.produce(ref(first), "a", "b"));
        awaitCaughtUp(group, follower, leader);
        losePower(group, follower);
        start(group, follower);
        awaitCaughtUp(group, follower, leader);
        assertThat(group.status(leader).term()).isEqualTo(first.term());
        assertWritten(group.produce(ref(first), "c"));
        awaitCaughtUp(group, follower, leader);
    }

    @Test
    void powerLossOnAllBrokersKeepsFlushedRecordsAndTheGroupRecovers() {
        ReplicaGroup group = group(1, 2, 3);
        LeaderObserved first = awaitStableLeader(group);
        String large = "x".repeat(10_000);
        assertWritten(group.produce(ref(first), large));
        assertWritten(group.produce(ref(first), large)); // rolls the segment, which flushes the first record
        for (int broker = 1; broker <= 3; broker++) {
            awaitCaughtUp(group, broker, first.replica().brokerId());
        }
        losePower(group, 1, 2, 3);
        start(group, 1, 2, 3);
        LeaderObserved second = group.awaitLeader(first.term());
        assertThat(group.readAll(ref(second))).containsExactly(large);
        assertWritten(group.produce(ref(second), "new"));
        assertThat(group.readAll(ref(second))).containsExactly(large, "new");
    }

    @Test
    void producerSnapshotAheadOfTheLogIsDiscarded() {
        ReplicaGroup group = group(1);
        LeaderObserved first = group.awaitLeader(0);
        assertWritten(group.produceAs(ref(first), 7, 0, 0, "x".repeat(5_000)));
        awaitProducerSnapshot(1);
        losePower(group, 1);
        start(group, 1);
        LeaderObserved second = group.awaitLeader(first.term());
        assertThat(group.readAll(ref(second))).isEmpty();
        assertWritten(group.produceAs(ref(second), 8, 0, 0, "a"));
        assertWritten(group.produceAs(ref(second), 8, 0, 1, "b"));
        group.stop(1);
        group.start(1);
        LeaderObserved third = group.awaitLeader(second.term());
        assertDuplicate(group.produceAs(ref(third), 8, 0, 0, "a"));
        assertWritten(group.produceAs(ref(third), 7, 0, 0, "x".repeat(5_000)));
    }

    @Test
    void replicaFailsUntilRestartWhenAMajorityLostItsCommittedEntries() {
        ReplicaGroup group = group(1, 2, 3);
        LeaderObserved first = awaitStableLeader(group);
        int leader = first.replica().brokerId();
        int survivor = leader % 3 + 1;
        int other = 6 - leader - survivor;
        assertWritten(group.produce(ref(first), "lost"));
        awaitCaughtUp(group, survivor, leader);
        Await.untilAsserted(
                () -> assertThat(group.status(survivor).highWatermark()).isOne());
        group.isolate(survivor);
        losePower(group, leader, other);
        start(group, leader, other);
        LeaderObserved second = group.awaitLeader(first.term());
        assertWritten(group.produce(ref(second), "a"));
        group.reconnect(survivor);
        Await.untilAsserted(() -> {
            assertThat(group.status(survivor).state()).isEqualTo("FAILED");
            assertThat(group.status(survivor).problem()).contains("committed entry");
        });
        assertWritten(group.produce(ref(second), "b"));

        group.stop(survivor);
        group.start(survivor);
        awaitCaughtUp(group, survivor, second.replica().brokerId());
        assertThat(group.readAll(ref(second))).containsExactly("a", "b");
    }

    @Test
    void replicaReportsRecoveringWhileLookingUpItsEndOffset() {
        ReplicaGroup group = group(1, 2, 3);
        LeaderObserved first = awaitStableLeader(group);
        int leader = first.replica().brokerId();
        int survivor = leader % 3 + 1;
        int other = 6 - leader - survivor;
        assertWritten(group.produce(ref(first), "lost"));
        awaitCaughtUp(group, survivor, leader);
        group.stop(survivor);
        losePower(group, leader, other);
        start(group, leader, other);
        LeaderObserved second = group.awaitLeader(first.term());
        assertWritten(group.produce(ref(second), "a"));
        group.isolate(survivor);
        group.start(survivor);
        Await.untilAsserted(() -> assertThat(group.status(survivor).state()).isEqualTo("RUNNING"));

        disk(survivor).hangReads();
        try {
            group.reconnect(survivor);
            Await.untilAsserted(() -> assertThat(group.status(survivor).state()).isEqualTo("RECOVERING"));
        } finally {
            disk(survivor).resume();
        }
        awaitCaughtUp(group, survivor, second.replica().brokerId());
        assertThat(group.readAll(ref(second))).containsExactly("a");
    }

    /**
     * A majority that has lost records continues without them, and a replica that still has them discards them. This is
     * the only loss beyond the unflushed tail.
     */
    @Test
    void replicaDiscardsEntriesAndProducerStateThatAMajorityLost() {
        ReplicaGroup group = group(1, 2, 3);
        LeaderObserved first = awaitStableLeader(group);
        int leader = first.replica().brokerId();
        int survivor = leader % 3 + 1;
        int other = 6 - leader - survivor;
        assertWritten(group.produceAs(ref(first), 7, 0, 0, "x".repeat(5_000)));
        awaitCaughtUp(group, survivor, leader);
        awaitProducerSnapshot(survivor);
        group.stop(survivor);
        losePower(group, leader, other);
        start(group, leader, other);
        LeaderObserved second = group.awaitLeader(first.term());
        assertWritten(group.produceAs(ref(second), 8, 0, 0, "a"));
        group.start(survivor);
        awaitCaughtUp(group, survivor, second.replica().brokerId());

        TestProbe<TransferOutcome> transferred = KIT.createTestProbe();
        group.raft(second.replica().brokerId())
                .tell(new RaftCommand.TransferLeadership(new NodeId(survivor), transferred.getRef()));
        assertThat(transferred.receiveMessage(RaftFixtures.TIMEOUT)).isInstanceOf(TransferOutcome.Transferred.class);
        LeaderObserved third = group.awaitLeader(second.term());
        assertThat(third.replica().brokerId()).isEqualTo(survivor);
        assertThat(group.readAll(ref(third))).containsExactly("a");
        assertDuplicate(group.produceAs(ref(third), 8, 0, 0, "a"));
        assertWritten(group.produceAs(ref(third), 7, 0, 0, "x".repeat(5_000)));
    }
}
