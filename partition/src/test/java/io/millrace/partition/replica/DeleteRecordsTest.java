package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.partition.replica.api.SegmentPolicy;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.Retention;
import io.millrace.raft.log.cache.OffsetAndTimestamp;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.model.Payload;
import io.millrace.testing.Await;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the replicated log start offset, and the topic's limits for the active segment. */
@Tag("slow")
class DeleteRecordsTest {
    private static final ActorTestKit KIT = ActorTestKit.create("delete-records", RaftFixtures.CONFIG);
    private static final ReadMode ANY_REPLICA = new ReadMode(true, false);
    private static final int SMALL_SEGMENT = 500;
    private static final int LARGE_SEGMENT = 1 << 20;
    private static long lastTopicId;

    private final Path directory;

    DeleteRecordsTest(@TempDir Path directory) {
        this.directory = directory;
    }

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    @Test
    void offsetInsideABatchIsExactAndSurvivesARestart() {
        try (ReplicaGroup group = group(LARGE_SEGMENT, 1)) {
            LeaderObserved first = group.awaitLeader(0);
            ActorRef<PartitionCommand> leader = first.leaderRef().orElseThrow();
            group.produce(leader, "a", "b", "c", "d");

            assertThat(startAfter(delete(leader, 2))).isEqualTo(2);
            long lastIndex = group.status(1).lastIndex();
            assertThat(startAfter(delete(leader, 2))).isEqualTo(2);
            assertThat(startAfter(delete(leader, 1))).isEqualTo(2);
            assertThat(group.status(1).lastIndex())
                    .as("repetitions write nothing")
                    .isEqualTo(lastIndex);
            assertThat(delete(leader, 5)).isEqualTo(new PartitionReply.OffsetOutOfRange(0, 2, 4));
            assertThat(delete(leader, -2)).isEqualTo(new PartitionReply.OffsetOutOfRange(0, 2, 4));

            group.stop(1);
            group.start(1);
            leader = group.awaitLeader(first.term()).leaderRef().orElseThrow();
            assertThat(fetch(leader, 1, ReadMode.LEADER)).isEqualTo(new PartitionReply.OffsetOutOfRange(0, 2, 4));
            assertThat(fetch(leader, 2, ReadMode.LEADER)).isInstanceOf(PartitionReply.Fetched.class);
            assertThat(startAfter(delete(leader, -1))).isEqualTo(4);
        }
    }

    @Test
    void timestampSearchSkipsDeletedRecords() {
        try (ReplicaGroup group = group(LARGE_SEGMENT, 1)) {
            ActorRef<PartitionCommand> leader = group.awaitLeader(0).leaderRef().orElseThrow();
            group.produce(leader, 3, batchAt(900, 100, 200));
            group.produce(leader, 2, batchAt(300, 800));
            delete(leader, 2);

            assertThat(find(leader, 0)).contains(new OffsetAndTimestamp(2, 200));
            assertThat(find(leader, 500)).contains(new OffsetAndTimestamp(4, 800));
            assertThat(find(leader, 850)).isEmpty();
            delete(leader, -1);
            assertThat(find(leader, 0)).isEmpty();
        }
    }

    @Test
    void restartedFollowerAndNextLeaderKeepTheOffsetAfterASnapshot() {
        try (ReplicaGroup group = group(SMALL_SEGMENT, 1, 2, 3)) {
            LeaderObserved first = group.awaitLeader(0);
            ActorRef<PartitionCommand> leader = first.leaderRef().orElseThrow();
            int leaderId = first.replica().brokerId();
            int lagging = leaderId % 3 + 1;
            group.stop(lagging);
            for (int i = 0; i < 20; i++) {
                group.produce(leader, "a", "b", "c");
            }
            assertThat(startAfter(delete(leader, 50))).isEqualTo(50);
            Await.untilAsserted(
                    () -> assertThat(group.status(leaderId).sizeBytes()).isLessThan(3 * SMALL_SEGMENT));

            for (int start = 0; start < 2; start++) { // from the snapshot, then from its own files
                group.start(lagging);
                Await.untilAsserted(() -> {
                    assertThat(fetch(group.replica(lagging), 49, ANY_REPLICA))
                            .isInstanceOf(PartitionReply.NotLeader.class);
                    assertThat(fetch(group.replica(lagging), 50, ANY_REPLICA))
                            .isInstanceOf(PartitionReply.Fetched.class);
                });
                assertThat(group.status(lagging).logStartOffset()).isEqualTo(50);
                group.stop(lagging);
            }
            group.start(lagging);
            Await.untilAsserted(() -> assertThat(ask(
                            replyTo -> new PartitionCommand.TransferLeadership(0, OptionalInt.of(lagging), replyTo),
                            leader))
                    .isNotInstanceOf(PartitionReply.TransferFailed.class));
            ActorRef<PartitionCommand> next =
                    group.awaitLeader(first.term()).leaderRef().orElseThrow();
            assertThat(fetch(next, 49, ReadMode.LEADER)).isEqualTo(new PartitionReply.OffsetOutOfRange(0, 50, 60));
        }
    }

    @Test
    void followerWithoutTheCommitIndexServesNothingAndUncommittedDeletionHasNoEffect() {
        try (ReplicaGroup group = group(LARGE_SEGMENT, 1, 2)) {
            LeaderObserved first = group.awaitLeader(0);
            ActorRef<PartitionCommand> leader = first.leaderRef().orElseThrow();
            int leaderId = first.replica().brokerId();
            int follower = 3 - leaderId;
            group.produce(leader, "a", "b", "c");
            delete(leader, 1);
            group.stop(follower);
            group.isolate(follower);
            group.start(follower);

            TestProbe<PartitionReply> pending = KIT.createTestProbe();
            leader.tell(new PartitionCommand.DeleteRecords(0, 3, pending.getRef()));
            assertThat(group.status(leaderId).logStartOffset()).isEqualTo(1);
            Await.untilAsserted(() -> assertThat(group.status(follower).state()).isEqualTo("RUNNING"));
            assertThat(fetch(group.replica(follower), 0, ANY_REPLICA)).isInstanceOf(PartitionReply.NotLeader.class);
            assertThat(pending.receiveMessage(RaftFixtures.TIMEOUT))
                    .isInstanceOfAny(PartitionReply.OutcomeUnknown.class, PartitionReply.NotLeader.class);
        }
    }

    @Test
    void periodicCheckFreesAnActiveSegmentWithOnlyDeletedRecords() {
        try (ReplicaGroup group = group(LARGE_SEGMENT, 1)) {
            ActorRef<PartitionCommand> leader = group.awaitLeader(0).leaderRef().orElseThrow();
            group.produce(leader, "x".repeat(10_000));
            delete(leader, -1);
            Await.untilAsserted(() -> {
                group.replica(1).tell(new PartitionControl.ApplyRetention(1));
                assertThat(group.status(1).sizeBytes()).isLessThan(1_000);
            });
        }
    }

    @Test
    void segmentLimitsApplyWithoutARestart() {
        try (ReplicaGroup group = group(LARGE_SEGMENT, 1)) {
            ActorRef<PartitionCommand> leader = group.awaitLeader(0).leaderRef().orElseThrow();
            group.setSegments(new SegmentPolicy(OptionalLong.of(SMALL_SEGMENT), 60_000));
            group.replica(1).tell(new PartitionControl.ApplyRetention(1_000_000));
            group.status(1); // The check passes through the supervisor, so a write to the leader could overtake it.
            group.produce(leader, "x");
            group.produce(leader, "x".repeat(SMALL_SEGMENT));
            group.produce(leader, "x");
            long bySize = segmentFiles();
            assertThat(bySize).isGreaterThan(1);

            // The first segment that a replica finds is as old as its newest record. Later ones age from a check.
            group.replica(1).tell(new PartitionControl.ApplyRetention(2_000_000));
            long segments = bySize + 1;
            Await.untilAsserted(() -> assertThat(segmentFiles()).isEqualTo(segments));
            group.produce(leader, "x");
            group.replica(1).tell(new PartitionControl.ApplyRetention(2_000_000));
            group.replica(1).tell(new PartitionControl.ApplyRetention(2_059_999));
            group.status(1);
            group.produce(leader, "x");
            assertThat(segmentFiles()).isEqualTo(segments);
            group.replica(1).tell(new PartitionControl.ApplyRetention(2_060_000));
            Await.untilAsserted(() -> assertThat(segmentFiles()).isEqualTo(segments + 1));
        }
    }

    private long segmentFiles() {
        try (Stream<Path> files = Files.walk(directory)) {
            return files.filter(file -> file.toString().endsWith(".log")).count();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private ReplicaGroup group(int segmentBytes, Integer... brokers) {
        return new ReplicaGroup(
                KIT,
                broker -> Disk.in(directory.resolve("broker-" + broker), () -> DiskSpace.NORMAL),
                ReplicaGroup.STABLE_RAFT,
                ++lastTopicId,
                PartitionSettings.DEFAULT,
                LogSettings.DEFAULT.withSegmentBytes(segmentBytes),
                Retention.FOREVER,
                brokers);
    }

    private static PartitionReply delete(ActorRef<PartitionCommand> leader, long offset) {
        return ask(replyTo -> new PartitionCommand.DeleteRecords(0, offset, replyTo), leader);
    }

    private static long startAfter(PartitionReply deleted) {
        return ((PartitionReply.Offsets) deleted).logStartOffset();
    }

    private static PartitionReply fetch(ActorRef<? super PartitionCommand> replica, long offset, ReadMode mode) {
        return ask(replyTo -> new PartitionCommand.Fetch(0, offset, 1 << 20, 1, 0, mode, replyTo), replica);
    }

    private static Optional<OffsetAndTimestamp> find(ActorRef<PartitionCommand> leader, long timestampMillis) {
        OptionalLong timestamp = OptionalLong.of(timestampMillis);
        PartitionReply reply =
                ask(replyTo -> new PartitionCommand.GetOffsets(0, timestamp, ReadMode.LEADER, replyTo), leader);
        return ((PartitionReply.Offsets) reply).atTimestamp();
    }

    private static PartitionReply ask(
            Function<ActorRef<PartitionReply>, PartitionCommand> command, ActorRef<? super PartitionCommand> replica) {
        TestProbe<PartitionReply> probe = KIT.createTestProbe();
        replica.tell(command.apply(probe.getRef()));
        return probe.receiveMessage(RaftFixtures.TIMEOUT);
    }

    private static Payload batchAt(long... timestamps) {
        RecordBatchBuilder builder = new RecordBatchBuilder(1 << 20);
        for (long timestamp : timestamps) {
            assertThat(builder.tryAppend(timestamp, null, Bytes.utf8("x"), List.of()))
                    .isTrue();
        }
        return Payload.wrap(builder.build().toByteArray());
    }
}
