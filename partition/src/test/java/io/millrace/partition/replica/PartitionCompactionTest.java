package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.eventstream.EventStream;
import io.millrace.partition.replica.api.CompactionPolicy;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.PartitionReply.Fetched;
import io.millrace.partition.replica.api.PartitionReply.Produced;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.partition.replica.compaction.CleanedLog;
import io.millrace.partition.replica.compaction.CompactionCheck;
import io.millrace.partition.replica.compaction.CompactionScheduler;
import io.millrace.partition.replica.compaction.FrequentCheck;
import io.millrace.protocol.FlushPolicy;
import io.millrace.protocol.record.Compression;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.CompactedLogStore;
import io.millrace.raft.log.Retention;
import io.millrace.raft.log.cache.OffsetAndTimestamp;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.model.Payload;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests compaction in running replicas. Each test sends the periodic checks itself, with its own time. */
@Tag("slow")
class PartitionCompactionTest {
    private static final ActorTestKit KIT = ActorTestKit.create("compaction", RaftFixtures.CONFIG);
    private static final CompactionPolicy POLICY = new CompactionPolicy(1_000, 0, Long.MAX_VALUE, 0);
    private static final ReadMode ANY_REPLICA = new ReadMode(true, false);

    private static long lastTopicId;

    private final Path directory;
    private final TestProbe<PartitionReply> replies = KIT.createTestProbe();
    private final AtomicLong now = new AtomicLong(10_000);
    private final AtomicLong spareBytes = new AtomicLong(1 << 30);
    private final Map<Integer, DiskSpace> space = new ConcurrentHashMap<>();
    private final CompactionScheduler scheduler =
            new CompactionScheduler(new CompactionScheduler.Settings(1_024, 1 << 30), spareBytes::get, now::get);

    PartitionCompactionTest(@TempDir Path directory) {
        this.directory = directory;
    }

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    private ReplicaGroup group(Integer... brokers) {
        ReplicaGroup group = new ReplicaGroup(
                KIT,
                broker -> Disk.in(
                        directory.resolve("broker-" + broker), () -> space.getOrDefault(broker, DiskSpace.NORMAL)),
                ReplicaGroup.STABLE_RAFT,
                ++lastTopicId,
                PartitionSettings.DEFAULT,
                LogSettings.DEFAULT,
                brokers);
        group.setCompaction(Optional.of(POLICY));
        return group;
    }

    private void write(ReplicaGroup group, LeaderObserved leader, String... batches) {
        for (String records : batches) {
            Payload batch = Payload.wrap(CleanedLog.batch(records, now.get(), Compression.NONE));
            assertThat(group.produce(leader.leaderRef().orElseThrow(), records.split(" ", -1).length, batch))
                    .isInstanceOf(Produced.class);
        }
    }

    /** Repeats the periodic checks on a replica until the assertion holds. */
    private void checkUntil(ReplicaGroup group, int broker, Runnable assertion) {
        Await.untilAsserted(() -> {
            group.replica(broker).tell(new PartitionControl.ApplyRetention(now.get()));
            group.replica(broker).tell(new CompactionCheck(scheduler, now.get()));
            assertion.run();
        });
    }

    /** Compacts the whole log of a replica, and waits until its Raft log has been truncated. */
    private void compact(ReplicaGroup group, int broker, String... expected) {
        checkUntil(group, broker, () -> {
            group.raft(broker).tell(RaftCommand.RollSegment.INSTANCE);
            assertThat(read(group, broker, group.status(broker).logStartOffset()))
                    .containsExactly(expected);
            assertThat(files(group, broker))
                    .filteredOn(name -> name.endsWith(".log"))
                    .hasSize(1);
            assertThat(files(group, broker))
                    .contains(CompactedLogStore.FILE)
                    .anyMatch(name -> name.endsWith(".snapshot"));
        });
    }

    private Path directoryOf(ReplicaGroup group, int broker) {
        return directory.resolve("broker-" + broker).resolve(group.id(broker).group());
    }

    private List<String> files(ReplicaGroup group, int broker) {
        return List.of(directoryOf(group, broker).toFile().list());
    }

    /** Reads up to the high watermark, one batch at a time. */
    private List<String> read(ReplicaGroup group, int broker, long from) {
        List<String> records = new ArrayList<>();
        for (long position = from; ; ) {
            group.replica(broker)
                    .tell(new PartitionCommand.Fetch(1, position, 1, 1, 0, ANY_REPLICA, 1 << 20, replies.getRef()));
            PartitionReply reply = replies.receiveMessage(RaftFixtures.TIMEOUT);
            assertThat(reply).isInstanceOf(Fetched.class);
            Fetched fetched = (Fetched) reply;
            if (position == fetched.highWatermark()) {
                return records;
            }
            long first = position;
            ReplicaGroup.records(fetched.batches()).stream()
                    .filter(record -> record.offset() >= first)
                    .forEach(record -> records.add(CleanedLog.format(record)));
            position = fetched.batches().nextOffset();
        }
    }

    private Optional<Long> offsetAt(ReplicaGroup group, long timestampMillis) {
        group.replica(1)
                .tell(new PartitionCommand.GetOffsets(
                        1, OptionalLong.of(timestampMillis), ReadMode.LEADER, replies.getRef()));
        return replies.expectMessageClass(PartitionReply.Offsets.class, RaftFixtures.TIMEOUT)
                .atTimestamp()
                .map(OffsetAndTimestamp::offset);
    }

    private void deleteRecords(ActorRef<? super PartitionCommand> leader, long offset) {
        leader.tell(new PartitionCommand.DeleteRecords(1, offset, replies.getRef()));
        replies.expectMessageClass(PartitionReply.Offsets.class, RaftFixtures.TIMEOUT);
    }

    @Test
    void laggingReplicaDoesNotResurrectAKeyWhoseTombstoneItMissed() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            LeaderObserved leader = group.awaitLeader(0);
            int leaderId = leader.replica().brokerId();
            int lagging = leaderId == 3 ? 2 : 3;
            write(group, leader, "a=1 b=1", "b=2");
            compact(group, lagging, "0:a=1", "2:b=2");
            group.stop(lagging);

            write(group, leader, "c=1", "a");
            compact(group, leaderId, "2:b=2", "3:c=1", "4:a");
            now.addAndGet(POLICY.deleteRetentionMillis());
            compact(group, leaderId, "2:b=2", "3:c=1");

            group.start(lagging);
            Await.untilAsserted(() -> assertThat(read(group, lagging, 0)).containsExactly("2:b=2", "3:c=1"));
        }
    }

    @Test
    void recordsAndProducerStateSurviveARestart() {
        try (ReplicaGroup group = group(1)) {
            LeaderObserved leader = group.awaitLeader(0);
            write(group, leader, "a=1");
            assertThat(group.produceAs(leader.leaderRef().orElseThrow(), 7, 0, 0, "keyless"))
                    .isInstanceOf(Produced.class);
            compact(group, 1, "0:a=1");
            group.stop(1);
            group.start(1);
            LeaderObserved restarted = group.awaitLeader(leader.term());
            assertThat(group.produceAs(restarted.leaderRef().orElseThrow(), 7, 0, 0, "keyless"))
                    .isInstanceOfSatisfying(
                            Produced.class,
                            retry -> assertThat(retry.baseOffset()).isEqualTo(1));
            assertThat(read(group, 1, 0)).containsExactly("0:a=1");
        }
    }

    @Test
    void timestampSearchAndDeleteRecordsCoverTheCompactedLog() {
        try (ReplicaGroup group = group(1)) {
            LeaderObserved leader = group.awaitLeader(0);
            for (String record : List.of("a=1", "b=1", "c=1", "b=2")) {
                now.addAndGet(100);
                write(group, leader, record);
            }
            compact(group, 1, "0:a=1", "2:c=1", "3:b=2");
            now.addAndGet(100);
            write(group, leader, "d=1");
            assertThat(offsetAt(group, 0)).contains(0L);
            assertThat(offsetAt(group, 10_200)).contains(2L);
            assertThat(offsetAt(group, 10_401)).contains(4L);
            assertThat(offsetAt(group, 10_501)).isEmpty();

            deleteRecords(leader.leaderRef().orElseThrow(), 3);
            assertThat(offsetAt(group, 0)).contains(3L);
            assertThat(group.fetch(group.replica(1), 2, 100, 0)).isInstanceOf(PartitionReply.OffsetOutOfRange.class);
            deleteRecords(leader.leaderRef().orElseThrow(), 4);
            checkUntil(group, 1, () -> assertThat(files(group, 1)).noneMatch(name -> name.contains("compacted")));
            assertThat(read(group, 1, 4)).containsExactly("4:d=1");
        }
    }

    @Test
    void retentionAppliesToTheCompactedLogAfterThePolicyChangesToDelete() {
        try (ReplicaGroup group = group(1)) {
            LeaderObserved leader = group.awaitLeader(0);
            write(group, leader, "old=1");
            now.addAndGet(5_000);
            write(group, leader, "a=1 a=2");
            compact(group, 1, "0:old=1", "2:a=2");
            group.setCompaction(Optional.empty());
            group.reconfigure(LogSettings.DEFAULT.flush(), new Retention(4_000, Retention.UNLIMITED), Optional.empty());
            write(group, leader, "a=3 a=4");
            group.raft(1).tell(RaftCommand.RollSegment.INSTANCE);
            checkUntil(
                    group, 1, () -> assertThat(group.status(1).logStartOffset()).isEqualTo(1));
            assertThat(read(group, 1, 1)).containsExactly("2:a=2", "3:a=3", "4:a=4");

            now.addAndGet(5_000);
            checkUntil(group, 1, () -> assertThat(files(group, 1)).noneMatch(name -> name.contains("compacted")));
            assertThat(group.status(1).logStartOffset()).isEqualTo(5);
        }
    }

    @Test
    void logStartOffsetIsNotBelowTheStoredRecordsAfterARestart() throws IOException {
        try (ReplicaGroup group = group(1)) {
            LeaderObserved leader = group.awaitLeader(0);
            write(group, leader, "a=1 a=2");
            compact(group, 1, "1:a=2");
            group.stop(1);
            // A follower with a full disk deletes an expired compacted log without an entry or a new snapshot.
            for (String name : files(group, 1)) {
                if (name.startsWith("compacted")) {
                    Files.delete(directoryOf(group, 1).resolve(name));
                }
            }
            group.start(1);
            group.awaitLeader(leader.term());
            assertThat(group.fetch(group.replica(1), 0, 100, 0)).isInstanceOf(PartitionReply.OffsetOutOfRange.class);
            assertThat(group.status(1).logStartOffset()).isEqualTo(2);
        }
    }

    @Test
    void compactedReplicaSubscribesToFrequentChecks() {
        try (ReplicaGroup group = group(1)) {
            write(group, group.awaitLeader(0), "a=1 a=2");
            group.raft(1).tell(RaftCommand.RollSegment.INSTANCE);
            Await.untilAsserted(() -> {
                KIT.system()
                        .eventStream()
                        .tell(new EventStream.Publish<>(new FrequentCheck(new CompactionCheck(scheduler, now.get()))));
                assertThat(read(group, 1, 0)).containsExactly("1:a=2");
            });
        }
    }

    @Test
    void checkUsesAPolicyChangeThatWasNotAnnouncedYet() {
        try (ReplicaGroup group = group(1)) {
            LeaderObserved leader = group.awaitLeader(0);
            write(group, leader, "a=1 a=2");
            group.raft(1).tell(RaftCommand.RollSegment.INSTANCE);
            write(group, leader, "b=1");
            group.compaction = Optional.empty();
            group.replica(1).tell(new CompactionCheck(scheduler, now.get()));
            awaitQueuedRounds(group, 1);
            assertThat(read(group, 1, 0)).containsExactly("0:a=1", "1:a=2", "2:b=1");
        }
    }

    @Test
    void relaxedFlushPolicyCompactsOnlyWhatAMajorityHasFlushed() {
        try (ReplicaGroup group = group(1, 2)) {
            group.reconfigure(FlushPolicy.OS, Retention.FOREVER, Optional.empty());
            LeaderObserved leader = group.awaitLeader(0);
            int leaderId = leader.replica().brokerId();
            int follower = 3 - leaderId;
            write(group, leader, "a=1 a=2");
            group.raft(follower).tell(RaftCommand.RollSegment.INSTANCE);
            group.raftStatus(follower);
            write(group, leader, "b=1");
            Await.untilAsserted(() -> assertThat(read(group, follower, 0)).hasSize(3));
            group.replica(follower).tell(new CompactionCheck(scheduler, now.get()));
            awaitQueuedRounds(group, follower);
            assertThat(read(group, follower, 0)).hasSize(3);

            compact(group, leaderId, "1:a=2", "2:b=1");
            compact(group, follower, "1:a=2", "2:b=1");
            long lastIndex = group.status(leaderId).lastIndex();
            group.replica(leaderId).tell(new CompactionCheck(scheduler, now.get()));
            group.status(leaderId);
            assertThat(group.raftStatus(leaderId).lastPosition().index())
                    .as("an idle partition writes nothing")
                    .isEqualTo(lastIndex);
        }
    }

    @Test
    void restartedFollowerOfAnIdlePartitionCompactsUnderARelaxedFlushPolicy() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            group.reconfigure(FlushPolicy.OS, Retention.FOREVER, Optional.empty());
            LeaderObserved leader = group.awaitLeader(0);
            int leaderId = leader.replica().brokerId();
            int follower = leaderId % 3 + 1;
            write(group, leader, "a=1 a=2");
            compact(group, leaderId, "1:a=2");
            Await.until(
                    "the follower has flushed all entries",
                    () -> group.raftStatus(follower).durableIndex()
                            == group.status(leaderId).lastIndex());

            group.stop(follower);
            group.start(follower);

            compact(group, follower, "1:a=2");
        }
    }

    /** Waits for the rounds that a replica has queued, by compacting another partition with the same scheduler. */
    private void awaitQueuedRounds(ReplicaGroup group, int broker) {
        group.status(broker);
        try (ReplicaGroup other = group(1)) {
            write(other, other.awaitLeader(0), "a=1 a=2");
            compact(other, 1, "1:a=2");
        }
    }

    @Test
    void replicaWithACorruptCompactedLogIsRebuilt() throws IOException {
        try (ReplicaGroup group = group(1, 2, 3)) {
            LeaderObserved leader = group.awaitLeader(0);
            int leaderId = leader.replica().brokerId();
            int follower = leaderId == 3 ? 2 : 3;
            write(group, leader, "a=1 a=2");
            compact(group, follower, "1:a=2");
            compact(group, leaderId, "1:a=2");
            Path file = directoryOf(group, follower).resolve(CompactedLogStore.FILE);
            byte[] bytes = Files.readAllBytes(file);
            bytes[30] ^= 1;
            Files.write(file, bytes);
            group.replica(follower).tell(new PartitionCommand.Fetch(1, 0, 1, 1, 0, ANY_REPLICA, 0, replies.getRef()));
            replies.expectMessageClass(PartitionReply.ReplicaFailed.class, RaftFixtures.TIMEOUT);
            Await.untilAsserted(() -> assertThat(read(group, follower, 0)).containsExactly("1:a=2"));
        }
    }

    @Test
    void failingRoundIsReportedUntilOneSucceeds() {
        try (ReplicaGroup group = group(1)) {
            spareBytes.set(0);
            write(group, group.awaitLeader(0), "a=" + "x".repeat(600_000), "b=" + "x".repeat(600_000));
            checkUntil(group, 1, () -> {
                group.raft(1).tell(RaftCommand.RollSegment.INSTANCE);
                assertThat(scheduler.failingReplicas().get(group.id(1))).contains("disk-reserve");
            });

            group.stop(1);
            assertThat(scheduler.failingReplicas()).as("a stop repairs nothing").containsKey(group.id(1));
            group.start(1);

            spareBytes.set(1 << 30);
            checkUntil(group, 1, () -> assertThat(scheduler.failingReplicas()).isEmpty());
        }
    }

    @Test
    void aDiscardedRecordDoesNotReplaceTheEarlierOneOfItsKey() {
        try (ReplicaGroup group = group(1)) {
            LeaderObserved leader = group.awaitLeader(0);
            write(group, leader, "a=1 b=1");
            String[] common = read(group, 1, 0).toArray(String[]::new);
            write(group, leader, "a=2");
            group.replica(1)
                    .tell(new PartitionCommand.SealPartition(
                            1, 1, 2, 100, List.of(), OptionalLong.empty(), replies.getRef()));
            replies.expectMessageClass(PartitionReply.Offsets.class, RaftFixtures.TIMEOUT);

            compact(group, 1, common);

            group.stop(1);
            group.start(1);
            assertThat(group.produce(
                            group.awaitLeader(leader.term()).leaderRef().orElseThrow(), "late"))
                    .as("the snapshot has the seal")
                    .isInstanceOf(PartitionReply.Fenced.class);
        }
    }

    @Test
    void fullDiskCompactsTheActiveSegmentWhateverTheDirtyRatio() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            LeaderObserved leader = group.awaitLeader(0);
            write(group, leader, "a=1", "b=1");
            List.of(1, 2, 3).forEach(broker -> compact(group, broker, "0:a=1", "1:b=1"));
            group.setCompaction(Optional.of(new CompactionPolicy(1_000, 0, Long.MAX_VALUE, 1)));
            write(group, leader, "a=2");
            for (int broker : List.of(1, 2, 3)) {
                checkUntil(
                        group, broker, () -> assertThat(read(group, broker, 0)).hasSize(3));
            }

            spareBytes.set(0);
            space.putAll(Map.of(1, DiskSpace.LOW, 2, DiskSpace.EXHAUSTED, 3, DiskSpace.FULL));
            for (int broker : List.of(1, 2, 3)) {
                checkUntil(group, broker, () -> {
                    assertThat(read(group, broker, 0)).containsExactly("1:b=1", "2:a=2");
                    assertThat(files(group, broker))
                            .filteredOn(name -> name.endsWith(".log"))
                            .hasSize(1);
                });
            }
        }
    }

    /** After its restart, the follower cannot compact by itself, because it does not know what is committed. */
    @Test
    void fullFollowerBehindTheLeadersLogAcceptsASmallCompactedLog() {
        try (ReplicaGroup group = group(1, 2, 3)) {
            LeaderObserved leader = group.awaitLeader(0);
            int leaderId = leader.replica().brokerId();
            int follower = leaderId % 3 + 1;
            write(group, leader, "a=1", "a=2");
            checkUntil(
                    group, follower, () -> assertThat(read(group, follower, 0)).hasSize(2));
            group.stop(follower);
            write(group, leader, "a=3");
            space.put(leaderId, DiskSpace.LOW); // so that it keeps no entries for the follower
            compact(group, leaderId, "2:a=3");

            space.put(follower, DiskSpace.EXHAUSTED);
            group.start(follower);
            checkUntil(
                    group, follower, () -> assertThat(read(group, follower, 0)).containsExactly("2:a=3"));
        }
    }
}
