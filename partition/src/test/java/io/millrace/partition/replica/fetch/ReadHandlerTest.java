package io.millrace.partition.replica.fetch;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.millrace.partition.replica.ReplicaGroup;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.PartitionReply.Fetched;
import io.millrace.partition.replica.api.PartitionReply.NotLeader;
import io.millrace.partition.replica.api.PartitionReply.OffsetOutOfRange;
import io.millrace.partition.replica.api.PartitionReply.Offsets;
import io.millrace.partition.replica.api.PartitionReply.Overloaded;
import io.millrace.partition.replica.api.PartitionReply.Produced;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.cache.OffsetAndTimestamp;
import io.millrace.raft.model.Payload;
import io.millrace.testing.Await;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests follower reads, linearizable reads and timestamp lookups. */
@Tag("slow")
class ReadHandlerTest {
    private static final ReadMode COMMITTED = new ReadMode(true, false);
    private static final ReadMode LINEARIZABLE = new ReadMode(true, true);

    private static ActorTestKit kit;
    private static long lastTopicId;

    private final Path directory;

    ReadHandlerTest(@TempDir Path directory) {
        this.directory = directory;
    }

    @BeforeAll
    static void startSystem() {
        kit = ActorTestKit.create("reads", RaftFixtures.CONFIG);
    }

    @AfterAll
    static void stopSystem() {
        kit.shutdownTestKit();
    }

    private ReplicaGroup group(PartitionSettings settings, Integer... brokers) {
        return new ReplicaGroup(kit, directory, ++lastTopicId, settings, brokers);
    }

    private ReplicaGroup group(Integer... brokers) {
        return group(PartitionSettings.DEFAULT, brokers);
    }

    /**
     * Returns a follower once it serves reads. The leader can be elected and commit without it, and it redirects reads
     * until it has learned the commit index and replayed its log.
     */
    private int awaitFollower(LeaderObserved leader, ReplicaGroup group) {
        int follower = leader.replica().brokerId() % 3 + 1;
        Await.untilAsserted(() ->
                assertThat(fetch(group.replica(follower), 0, 0, COMMITTED)).isInstanceOf(Fetched.class));
        return follower;
    }

    private static ActorRef<PartitionCommand> ref(LeaderObserved leader) {
        return leader.leaderRef().orElseThrow();
    }

    private PartitionReply fetch(ActorRef<? super PartitionCommand> from, long offset, long waitMillis, ReadMode mode) {
        TestProbe<PartitionReply> probe = kit.createTestProbe();
        from.tell(new PartitionCommand.Fetch(1, offset, 1 << 20, 1, waitMillis, mode, probe.getRef()));
        return probe.receiveMessage(RaftFixtures.TIMEOUT);
    }

    private Offsets offsets(ActorRef<? super PartitionCommand> from, long timestamp, ReadMode mode) {
        TestProbe<PartitionReply> probe = kit.createTestProbe();
        from.tell(new PartitionCommand.GetOffsets(1, OptionalLong.of(timestamp), mode, probe.getRef()));
        return (Offsets) probe.receiveMessage(RaftFixtures.TIMEOUT);
    }

    @Test
    void followerServesCommittedRecordsOnlyWhenTheRequestAllowsIt() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            LeaderObserved leader = group.awaitLeader(0);
            group.produce(ref(leader), "a", "b");
            ActorRef<ReplicaMessage> follower = group.replica(awaitFollower(leader, group));
            Fetched fetched = (Fetched) fetch(follower, 0, 60_000, COMMITTED);
            assertThat(ReplicaGroup.records(fetched.batches())).hasSize(2);
            assertThat(fetched.highWatermark()).isEqualTo(2);
            assertThat(fetch(follower, 0, 0, ReadMode.LEADER)).isInstanceOf(NotLeader.class);
        }
    }

    @Test
    void delayedFetchCompletesOnTheCommitThatReachesMinBytes() {
        try (ReplicaGroup group = group(1)) {
            ActorRef<PartitionCommand> leader = ref(group.awaitLeader(0));
            group.produce(leader, "a");
            int batchBytes = RaftFixtures.batch("a").sizeBytes();
            TestProbe<PartitionReply> probe = kit.createTestProbe();
            leader.tell(new PartitionCommand.Fetch(5, 0, 1 << 20, 5 * batchBytes, 60_000, probe.getRef()));
            leader.tell(new PartitionCommand.Fetch(3, 0, 1 << 20, 3 * batchBytes, 60_000, probe.getRef()));
            leader.tell(new PartitionCommand.Fetch(2, 0, 2 * batchBytes, 1 << 20, 60_000, probe.getRef()));
            for (int i = 0; i < 5; i++) {
                group.produce(leader, "a");
            }
            assertThat(probe.receiveSeveralMessages(3, RaftFixtures.TIMEOUT))
                    .map(Fetched.class::cast)
                    .allSatisfy(fetched ->
                            assertThat(ReplicaGroup.records(fetched.batches())).hasSize((int) fetched.requestId()));
        }
    }

    @Test
    void longPollOnAFollowerCompletesWhenItLearnsOfTheCommit() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            LeaderObserved leader = group.awaitLeader(0);
            group.produce(ref(leader), "a");
            ActorRef<ReplicaMessage> follower = group.replica(awaitFollower(leader, group));
            fetch(follower, 0, 60_000, COMMITTED);
            TestProbe<PartitionReply> probe = kit.createTestProbe();
            follower.tell(new PartitionCommand.Fetch(7, 1, 1_000, 1, 60_000, COMMITTED, probe.getRef()));
            group.produce(ref(leader), "b");
            Fetched woken = (Fetched) probe.receiveMessage(RaftFixtures.TIMEOUT);
            assertThat(ReplicaGroup.records(woken.batches())).hasSize(1);
        }
    }

    /** Otherwise a follower that has just started would make consumers reset their offsets. */
    @Test
    void followerRedirectsUnknownOffsetsToTheLeader() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            LeaderObserved leader = group.awaitLeader(0);
            group.produce(ref(leader), "a");
            int follower = awaitFollower(leader, group);
            fetch(group.replica(follower), 0, 60_000, COMMITTED);
            NotLeader redirect = (NotLeader) fetch(group.replica(follower), 99, 60_000, COMMITTED);
            assertThat(redirect.leader()).hasValue(leader.replica().brokerId());
            assertThat(fetch(ref(leader), 99, 0, COMMITTED)).isInstanceOf(OffsetOutOfRange.class);
        }
    }

    /** That error would make consumers reset to the beginning, or skip records that the new leader has acknowledged. */
    @Test
    void isolatedLeaderDoesNotReportOffsetOutOfRange() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            LeaderObserved old = group.awaitLeader(0);
            group.produce(ref(old), "a");
            group.isolate(old.replica().brokerId());
            LeaderObserved next = group.awaitLeader(old.term());
            group.produce(ref(next), "b", "c");
            assertThat(fetch(ref(old), 3, 0, ReadMode.LEADER)).isInstanceOf(NotLeader.class);
        }
    }

    /** Its end offset would send consumers that want only new records back to the beginning. */
    @Test
    void newlyStartedFollowerServesNeitherRecordsNorOffsets() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            LeaderObserved leader = group.awaitLeader(0);
            group.produce(ref(leader), "a");
            int follower = awaitFollower(leader, group);
            group.stop(follower);
            group.isolate(follower);
            group.start(follower);
            Await.untilAsserted(
                    () -> assertThat(group.status(follower).term()).as("open").isPositive());
            // It does not know the log start offset yet, so it could serve deleted records.
            assertThat(fetch(group.replica(follower), 0, 0, COMMITTED)).isInstanceOf(NotLeader.class);
            TestProbe<PartitionReply> probe = kit.createTestProbe();
            group.replica(follower)
                    .tell(new PartitionCommand.GetOffsets(1, OptionalLong.empty(), COMMITTED, probe.getRef()));
            probe.expectMessageClass(NotLeader.class, RaftFixtures.TIMEOUT);
        }
    }

    @Test
    void linearizableReadSeesAllAcknowledgedWrites() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            LeaderObserved leader = group.awaitLeader(0);
            ActorRef<ReplicaMessage> follower = group.replica(awaitFollower(leader, group));
            Await.untilAsserted(
                    () -> assertThat(fetch(follower, 0, 0, LINEARIZABLE)).isInstanceOf(Fetched.class));
            for (int i = 0; i < 50; i++) {
                group.produce(ref(leader), "v" + i);
                Fetched fetched = (Fetched) fetch(follower, i, 0, LINEARIZABLE);
                assertThat(fetched.highWatermark()).isEqualTo(i + 1);
                assertThat(offsets(follower, 0, LINEARIZABLE).highWatermark()).isEqualTo(i + 1);
                Fetched fromLeader = (Fetched) fetch(ref(leader), i, 0, new ReadMode(false, true));
                assertThat(fromLeader.highWatermark()).isEqualTo(i + 1);
            }
        }
    }

    @Test
    void isolatedFollowerServesStaleReadsButNotLinearizableOnes() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            LeaderObserved leader = group.awaitLeader(0);
            group.produce(ref(leader), "a");
            int follower = awaitFollower(leader, group);
            fetch(group.replica(follower), 0, 60_000, COMMITTED);
            group.isolate(follower);
            group.produce(ref(leader), "b");
            assertThat(fetch(group.replica(follower), 0, 60_000, COMMITTED)).isInstanceOf(Fetched.class);
            assertThat(fetch(group.replica(follower), 0, 60_000, LINEARIZABLE)).isInstanceOf(NotLeader.class);
        }
    }

    @Test
    void cancelledFetchFreesItsSlot() {
        PartitionSettings one = new PartitionSettings(
                1 << 20, 1 << 20, 4, 1, 1 << 20, PartitionSettings.DEFAULT_PRODUCER_EXPIRY_MILLIS, 1_024, 0);
        try (ReplicaGroup group = group(one, 1)) {
            ActorRef<PartitionCommand> leader = ref(group.awaitLeader(0));
            TestProbe<PartitionReply> cancelled = kit.createTestProbe();
            leader.tell(new PartitionCommand.Fetch(1, 0, 1_000, 1, 60_000, cancelled.getRef()));
            assertThat(group.fetch(leader, 0, 1_000, 60_000)).isInstanceOf(Overloaded.class);

            leader.tell(new PartitionCommand.CancelFetch(1, cancelled.getRef()));
            TestProbe<PartitionReply> active = kit.createTestProbe();
            leader.tell(new PartitionCommand.Fetch(1, 0, 1_000, 1, 60_000, active.getRef()));
            group.produce(leader, "a");
            assertThat(active.receiveMessage(RaftFixtures.TIMEOUT)).isInstanceOf(Fetched.class);
            cancelled.expectNoMessage();
        }
    }

    @Test
    void timestampLookupFindsRecordsInsideCompressedBatches() {
        try (ReplicaGroup group = group(1)) {
            ActorRef<PartitionCommand> leader = ref(group.awaitLeader(0));
            produce(leader, Compression.NONE, 100, 300, 200);
            produce(leader, Compression.LZ4, 150, 400, 350, 500);
            assertThat(offsets(leader, 0, ReadMode.LEADER).atTimestamp()).hasValue(new OffsetAndTimestamp(0, 100));
            assertThat(offsets(leader, 101, ReadMode.LEADER).atTimestamp()).hasValue(new OffsetAndTimestamp(1, 300));
            assertThat(offsets(leader, 301, ReadMode.LEADER).atTimestamp()).hasValue(new OffsetAndTimestamp(4, 400));
            assertThat(offsets(leader, 500, ReadMode.LEADER).atTimestamp()).hasValue(new OffsetAndTimestamp(6, 500));
            Offsets later = offsets(leader, 501, ReadMode.LEADER);
            assertThat(later).isEqualTo(new Offsets(1, 0, 7, Optional.empty()));
        }
    }

    private void produce(ActorRef<PartitionCommand> leader, Compression compression, long... timestamps) {
        RecordBatchBuilder builder = new RecordBatchBuilder(1 << 20);
        for (long timestamp : timestamps) {
            builder.tryAppend(timestamp, null, Bytes.utf8("at " + timestamp), List.of());
        }
        Bytes bytes = builder.build(compression);
        TestProbe<PartitionReply> probe = kit.createTestProbe();
        Payload payload = Payload.wrap(bytes.unsafeArray(), bytes.unsafeOffset(), bytes.size());
        leader.tell(new PartitionCommand.Produce(1, payload, timestamps.length, probe.getRef()));
        assertThat(probe.receiveMessage(RaftFixtures.TIMEOUT)).isInstanceOf(Produced.class);
    }
}
