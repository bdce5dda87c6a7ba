package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.typed.ActorRef;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.replica.api.PartitionReply.OffsetOutOfRange;
import io.millrace.partition.replica.api.PartitionReply.Produced;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.replica.replay.PrefixTruncation;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.Retention;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests retention on a replicated partition. Records are stamped one second after the epoch, and each test supplies the
 * current time.
 */
@Tag("slow")
class PartitionRetentionTest {
    private static final ActorTestKit KIT = ActorTestKit.create("retention", RaftFixtures.CONFIG);
    private static final List<Integer> BROKERS = List.of(1, 2, 3);
    private static final int RECORDS = 60;
    private static final int SEGMENT_BYTES = 1_000;
    private static final long TIMESTAMP = 1_000;
    private static final long RETENTION_MILLIS = 10_000;

    private static long lastTopicId;

    private final Path directory;
    private final Set<Integer> full = ConcurrentHashMap.newKeySet();

    PartitionRetentionTest(@TempDir Path directory) {
        this.directory = directory;
    }

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    private ReplicaGroup group(Retention retention) {
        return group(retention, 1, 2, 3);
    }

    private ReplicaGroup group(Retention retention, Integer... brokers) {
        return new ReplicaGroup(
                KIT,
                broker -> Disk.in(
                        directory.resolve("broker-" + broker),
                        () -> full.contains(broker) ? DiskSpace.EXHAUSTED : DiskSpace.NORMAL),
                ReplicaGroup.STABLE_RAFT,
                ++lastTopicId,
                PartitionSettings.DEFAULT,
                LogSettings.DEFAULT.withSegmentBytes(SEGMENT_BYTES),
                retention,
                brokers);
    }

    private static LeaderObserved leaderWithRecords(ReplicaGroup group) {
        LeaderObserved leader = group.awaitLeader(0);
        for (int i = 0; i < RECORDS; i++) {
            assertThat(group.produce(leader.leaderRef().orElseThrow(), "value " + i))
                    .isInstanceOf(Produced.class);
        }
        return leader;
    }

    private static void applyRetention(ReplicaGroup group, int broker, long nowMillis) {
        group.replica(broker).tell(new PartitionControl.ApplyRetention(nowMillis));
    }

    @Test
    void expiredRecordsAreDeletedOnEveryReplicaIncludingTheActiveSegment() {
        try (ReplicaGroup group = group(new Retention(RETENTION_MILLIS, Retention.UNLIMITED))) {
            LeaderObserved leader = leaderWithRecords(group);
            int leaderId = leader.replica().brokerId();
            Await.untilAsserted(() -> {
                applyRetention(group, leaderId, TIMESTAMP + RETENTION_MILLIS + 1);
                for (int broker : BROKERS) {
                    PartitionStatus status = group.status(broker);
                    assertThat(status.logStartOffset()).isEqualTo(RECORDS);
                    assertThat(status.highWatermark()).isEqualTo(RECORDS);
                    assertThat(status.sizeBytes()).isLessThan(2 * SEGMENT_BYTES);
                }
            });
            assertThat(group.fetch(leader.leaderRef().orElseThrow(), RECORDS - 1, 1 << 20, 0))
                    .isInstanceOfSatisfying(
                            OffsetOutOfRange.class,
                            outOfRange -> assertThat(outOfRange.earliest()).isEqualTo(RECORDS));

            BROKERS.forEach(group::stop);
            BROKERS.forEach(group::start);
            LeaderObserved second = group.awaitLeader(leader.term());
            Produced next = (Produced) group.produce(second.leaderRef().orElseThrow(), "more");
            assertThat(next.baseOffset()).as("offsets are never reused").isEqualTo(RECORDS);
            assertThat(group.readAll(second.leaderRef().orElseThrow(), RECORDS)).containsExactly("more");
        }
    }

    /**
     * Such a replica cannot append the leader's decision. Without this, two full disks out of three would stay full
     * forever.
     */
    @Test
    void replicaWithAFullDiskAppliesRetentionLocally() {
        try (ReplicaGroup group = group(new Retention(RETENTION_MILLIS, Retention.UNLIMITED))) {
            int leaderId = leaderWithRecords(group).replica().brokerId();
            List<Integer> followers =
                    BROKERS.stream().filter(broker -> broker != leaderId).toList();
            Await.untilAsserted(() -> followers.forEach(
                    broker -> assertThat(group.status(broker).highWatermark()).isEqualTo(RECORDS)));
            full.addAll(followers);
            int restarted = followers.get(0);
            group.stop(restarted);
            group.start(restarted);
            Await.untilAsserted(() -> followers.forEach(broker -> {
                applyRetention(group, broker, TIMESTAMP + RETENTION_MILLIS + 1);
                assertThat(group.status(broker).logStartOffset()).isPositive();
            }));
            assertThat(group.status(leaderId).logStartOffset()).isZero();
        }
    }

    /**
     * Otherwise an idle partition would keep forever the records that its broker was about to delete when it stopped.
     */
    @Test
    void prefixTruncationInterruptedByARestartIsResumed() throws IOException {
        int broker = 1;
        try (ReplicaGroup group = group(Retention.FOREVER, broker)) {
            LeaderObserved leader = leaderWithRecords(group);
            long last = group.status(broker).lastIndex();
            long sizeBefore = group.status(broker).sizeBytes();
            group.stop(broker);
            FileStorage files = FileStorage.in(directory
                    .resolve("broker-" + broker)
                    .resolve(group.id(broker).group()));
            try (SegmentedLog log = SegmentedLog.open(
                    files, LogSettings.DEFAULT.withSegmentBytes(SEGMENT_BYTES), OffsetReader.recordBatches())) {
                log.append(List.of(new Entry(
                        last + 1,
                        leader.term(),
                        EntryType.TRUNCATE_PREFIX,
                        new PrefixTruncation(RECORDS / 2).encode())));
                log.sync();
            }
            group.start(broker);
            Await.untilAsserted(() -> {
                assertThat(group.status(broker).logStartOffset()).isEqualTo(RECORDS / 2);
                assertThat(group.status(broker).sizeBytes()).isLessThan(sizeBefore - SEGMENT_BYTES);
            });
        }
    }

    @Test
    void unexpiredRecordsAreKeptAndOnlyTheLeaderDecides() {
        try (ReplicaGroup group = group(new Retention(RETENTION_MILLIS, Retention.UNLIMITED))) {
            LeaderObserved leader = leaderWithRecords(group);
            int leaderId = leader.replica().brokerId();
            long last = group.status(leaderId).lastIndex();
            applyRetention(group, leaderId, TIMESTAMP + RETENTION_MILLIS);
            applyRetention(group, leaderId % 3 + 1, TIMESTAMP + RETENTION_MILLIS + 1);
            assertThat(group.status(leaderId % 3 + 1).lastIndex()).isLessThanOrEqualTo(last);
            assertThat(group.status(leaderId).lastIndex())
                    .as("no truncation entry was appended")
                    .isEqualTo(last);
            assertThat(group.readAll(leader.leaderRef().orElseThrow())).hasSize(RECORDS);
        }
    }

    @Test
    void deleteRecordsTakesEffectOnlyInTheLeadersTerm() {
        try (ReplicaGroup group = group(Retention.FOREVER)) {
            LeaderObserved leader = leaderWithRecords(group);
            int leaderId = leader.replica().brokerId();
            ActorRef<PartitionCommand> ref = leader.leaderRef().orElseThrow();
            ref.tell(new PartitionCommand.DeleteRecordsBefore(leader.term() - 1, RECORDS));
            assertThat(group.status(leaderId).logStartOffset()).isEqualTo(0);
            Await.untilAsserted(() -> {
                ref.tell(new PartitionCommand.DeleteRecordsBefore(leader.term(), RECORDS / 2));
                for (int broker : BROKERS) {
                    assertThat(group.status(broker).logStartOffset()).isEqualTo(RECORDS / 2);
                }
            });
        }
    }

    @Test
    void sizeLimitIsEnforcedOnEveryReplica() {
        try (ReplicaGroup group = group(new Retention(Retention.UNLIMITED, 3 * SEGMENT_BYTES))) {
            LeaderObserved leader = leaderWithRecords(group);
            int leaderId = leader.replica().brokerId();
            assertThat(group.status(leaderId).sizeBytes()).isGreaterThan(5 * SEGMENT_BYTES);
            Await.untilAsserted(() -> {
                applyRetention(group, leaderId, TIMESTAMP);
                for (int broker : BROKERS) {
                    assertThat(group.status(broker).sizeBytes()).isBetween(3L * SEGMENT_BYTES, 5L * SEGMENT_BYTES);
                }
            });
            long earliest = group.status(leaderId).logStartOffset();
            assertThat(group.readAll(leader.leaderRef().orElseThrow(), earliest))
                    .hasSize((int) (RECORDS - earliest))
                    .endsWith("value " + (RECORDS - 1));
        }
    }
}
