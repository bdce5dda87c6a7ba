package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.millrace.partition.metrics.ReplicaMetrics;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.replica.api.PartitionReply.Produced;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.runtime.ReassignmentThrottle;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests reassigning replicas to other brokers (docs/dev/controller.md#replica-reassignment). */
@Tag("slow")
class PartitionReassignmentTest {
    private static ActorTestKit kit;
    private static long lastTopicId;

    private final Path directory;
    private final TestProbe<PartitionControl.Reassigned> reassigned;

    PartitionReassignmentTest(@TempDir Path directory) {
        this.directory = directory;
        this.reassigned = kit.createTestProbe();
    }

    @BeforeAll
    static void startSystem() {
        kit = ActorTestKit.create("relocations", RaftFixtures.CONFIG);
    }

    @AfterAll
    static void stopSystem() {
        kit.shutdownTestKit();
    }

    private ReplicaGroup group(Integer... brokers) {
        return new ReplicaGroup(
                kit,
                broker -> Disk.in(directory.resolve("broker-" + broker), () -> DiskSpace.NORMAL),
                ReplicaGroup.STABLE_RAFT,
                ++lastTopicId,
                PartitionSettings.DEFAULT,
                brokers);
    }

    private PartitionControl.Reassigned awaitReassigned() {
        return reassigned.receiveMessage(RaftFixtures.TIMEOUT);
    }

    private static ActorRef<PartitionCommand> ref(LeaderObserved leader) {
        return leader.leaderRef().orElseThrow();
    }

    /** Counts the catch-up bytes and the throttle delay. */
    private static final class CountingMetrics implements ReplicaMetrics {
        final AtomicLong bytes = new AtomicLong();
        final AtomicLong waitedMillis = new AtomicLong();

        @Override
        public void catchUpSent(int sizeBytes) {
            bytes.addAndGet(sizeBytes);
        }

        @Override
        public void throttled(long millis) {
            waitedMillis.addAndGet(millis);
        }
    }

    @Test
    void catchingUpMemberIsThrottledButVotersAreNot() {
        CountingMetrics metrics = new CountingMetrics();
        long bytesPerSecond = 5 << 20;
        try (ReplicaGroup group = group(1, 2)) {
            LeaderObserved before = group.awaitLeader(0);
            group.stop(1);
            group.stop(2);
            group.metrics = metrics;
            group.throttle = new ReassignmentThrottle(() -> bytesPerSecond);
            group.start(1);
            group.start(2);
            LeaderObserved leader = group.awaitLeader(before.term());
            String large = "x".repeat(1 << 18);
            int records = 24;
            for (int i = 0; i < records; i++) {
                assertThat(group.produce(ref(leader), large)).isInstanceOf(Produced.class);
            }
            assertThat(metrics.bytes).as("followers").hasValue(0);

            long startNanos = System.nanoTime();
            group.start(3);
            group.reassign(7, Set.of(1, 2, 3), reassigned.getRef());
            assertThat(awaitReassigned().index()).isEqualTo(7);
            long tookMillis = (System.nanoTime() - startNanos) / 1_000_000;

            long minBytes = (long) records * (1 << 18);
            assertThat(metrics.bytes.get()).isGreaterThanOrEqualTo(minBytes);
            assertThat(metrics.waitedMillis.get()).isPositive();
            // Exclude the first message, which is sent immediately, and the burst capacity.
            assertThat(tookMillis).isGreaterThan(1_000 * (minBytes - (2 << 20)) / bytesPerSecond - 100);
            long afterwards = metrics.bytes.get();
            assertThat(group.produce(ref(leader), large)).isInstanceOf(Produced.class);
            assertThat(metrics.bytes).as("a voter is not throttled").hasValue(afterwards);
        }
    }

    @Test
    void allReplicasCanBeReassignedWithTheirRecords() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            LeaderObserved first = group.awaitLeader(0);
            group.produce(ref(first), "a", "b", "c");
            for (int broker = 4; broker <= 6; broker++) {
                group.start(broker);
            }

            group.reassign(7, Set.of(4, 5, 6), reassigned.getRef());

            PartitionControl.Reassigned done = awaitReassigned();
            LeaderObserved last = group.awaitLeader(first.term());
            while (!last.replica().equals(done.replica())) { // an interim leader that was also removed
                last = group.awaitLeader(last.term());
            }
            assertThat(done.index()).isEqualTo(7);
            assertThat(done.replica().brokerId()).isBetween(4, 6);
            for (int broker = 1; broker <= 3; broker++) {
                group.delete(broker);
            }
            assertThat(group.readAll(ref(last))).containsExactly("a", "b", "c");
            assertThat(((Produced) group.produce(ref(last), "d")).baseOffset()).isEqualTo(3);

            // The new members recover the membership without any bootstrap member.
            for (int broker = 4; broker <= 6; broker++) {
                group.stop(broker);
            }
            for (int broker = 4; broker <= 6; broker++) {
                group.start(broker);
            }
            LeaderObserved again = group.awaitLeader(last.term());
            assertThat(again.replica().brokerId()).isBetween(4, 6);
            assertThat(group.readAll(ref(again))).containsExactly("a", "b", "c", "d");
        }
    }

    @Test
    void replicaCanBeReassignedBackToABrokerThatDeletedIt() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            group.produce(ref(group.awaitLeader(0)), "a");
            group.reassign(7, Set.of(1, 2), reassigned.getRef());
            assertThat(awaitReassigned().index()).isEqualTo(7);
            group.delete(3);

            group.start(3);
            group.reassign(8, Set.of(1, 2, 3), reassigned.getRef());

            assertThat(awaitReassigned().index()).isEqualTo(8);
            assertThat(group.status(3).lastIndex()).isPositive();
        }
    }

    @Test
    void completedReassignmentIsConfirmedAgainButAStaleOneIsIgnored() {
        try (ReplicaGroup group = group(7)) {
            LeaderObserved leader = group.awaitLeader(0);
            group.reassign(4, Set.of(7), reassigned.getRef());
            assertThat(awaitReassigned()).isEqualTo(new PartitionControl.Reassigned(leader.replica(), 4));
            group.reassign(3, Set.of(7), reassigned.getRef());
            group.reassign(5, Set.of(7), reassigned.getRef());
            assertThat(awaitReassigned().index()).isEqualTo(5);
        }
    }
}
