package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.millrace.partition.replica.api.CompactionPolicy;
import io.millrace.partition.replica.api.LeaderObserved;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply.Fetched;
import io.millrace.partition.replica.api.PartitionReply.Produced;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.partition.replica.compaction.CompactionCheck;
import io.millrace.partition.replica.compaction.CompactionScheduler;
import io.millrace.partition.routing.ReplicaMessage.PeerMessage;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.CompactedLogStore;
import io.millrace.raft.log.TestDisk;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.raft.runtime.TransferOutcome;
import io.millrace.raft.snapshot.CompactedLogId;
import io.millrace.raft.snapshot.SnapshotId;
import io.millrace.testing.Await;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that a real replica can be built from its leader's compacted log (docs/dev/partitions.md#log-compaction).
 */
@Tag("slow")
class CompactedReplicationTest {
    private static final ActorTestKit KIT = ActorTestKit.create("compacted-replication", RaftFixtures.CONFIG);

    /** Stable leaders, and chunks that are much smaller than the compacted log. */
    private static final RaftSettings RAFT = new RaftSettings(50, 1_500, 3_000, 5, 300, 8 << 20, 64);

    private static final long PRODUCER = 7;
    private static final int KEYS = 10;
    private static final int ROUNDS = 3;

    private final List<TestDisk> disks = List.of(new TestDisk(), new TestDisk(), new TestDisk());
    private final CompactionCheck check = new CompactionCheck(
            new CompactionScheduler(
                    new CompactionScheduler.Settings(1 << 20, 1L << 40), () -> Long.MAX_VALUE, () -> 1_000_000),
            2_000_000);

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    @ParameterizedTest(name = "disk lost: {0}")
    @ValueSource(booleans = {false, true})
    void replicaBuiltFromACompactedLogLeadsWithoutTheDeletedKeyAndDetectsRetries(boolean diskLost) throws Exception {
        try (ReplicaGroup group = new ReplicaGroup(
                KIT,
                this::disk,
                RAFT,
                diskLost ? 2 : 1,
                PartitionSettings.DEFAULT,
                LogSettings.DEFAULT.withSegmentBytes(1_000),
                1,
                2,
                3)) {
            group.setCompaction(Optional.of(new CompactionPolicy(0, 0, Long.MAX_VALUE, 0)));
            LeaderObserved first = group.awaitLeader(0);
            ActorRef<PartitionCommand> leader = first.leaderRef().orElseThrow();
            int leaderId = first.replica().brokerId();
            int lagging = leaderId == 1 ? 2 : 1;

            // The lagging replica has the key in its own compacted log, and then misses the tombstone.
            produce(group, leader, batch("deleted", "secret"));
            Payload original = build(builder("k0", "overwritten").producer(PRODUCER, (short) 0, 0));
            assertThat(produce(group, leader, original).baseOffset()).isEqualTo(1);
            overwriteAllKeys(group, leader, "old");
            Await.untilAsserted(() -> {
                group.replica(lagging).tell(check);
                assertThat(group.raftStatus(lagging).logStart().index()).isPositive();
            });
            group.stop(lagging);
            if (diskLost) {
                disk(lagging).delete(group.id(lagging));
            }
            long lastIndexOfLagging = group.raftStatus(leaderId).lastPosition().index();
            produce(group, leader, batch("deleted", null));
            overwriteAllKeys(group, leader, "new");

            disk(leaderId).space(DiskSpace.LOW); // The leader does not wait for the stopped replica.
            Await.untilAsserted(() -> {
                group.replica(leaderId).tell(check);
                assertThat(readAll(group, leader)).noneMatch(record -> record.startsWith("deleted"));
                assertThat(group.raftStatus(leaderId).logStart().index()).isGreaterThan(lastIndexOfLagging);
            });
            disk(leaderId).space(DiskSpace.NORMAL);

            disk(lagging).space(DiskSpace.EXHAUSTED);
            group.start(lagging);
            assertStoresNoChunk(group, first, lagging);
            disk(lagging).space(DiskSpace.NORMAL);
            long end = group.status(leaderId).highWatermark();
            Await.untilAsserted(() -> {
                assertThat(group.status(lagging).highWatermark()).isEqualTo(end);
                assertThat(group.raftStatus(lagging).hardState().recovering()).isFalse();
                assertThat(group.raftStatus(leaderId).membership().isVoter(new NodeId(lagging)))
                        .isTrue();
            });
            assertThat(disk(lagging).storage.contentOf(CompactedLogStore.FILE).length)
                    .isGreaterThan(RAFT.appendBytesMax());

            TestProbe<TransferOutcome> outcome = KIT.createTestProbe();
            group.raft(leaderId).tell(new RaftCommand.TransferLeadership(new NodeId(lagging), outcome.getRef()));
            outcome.expectMessage(RaftFixtures.TIMEOUT, new TransferOutcome.Transferred());
            LeaderObserved second = group.awaitLeader(first.term());
            assertThat(second.replica().brokerId()).isEqualTo(lagging);
            ActorRef<PartitionCommand> successor = second.leaderRef().orElseThrow();

            List<String> records = readAll(group, successor);
            assertThat(records).noneMatch(record -> record.matches("deleted=.*|.*=old|.*=overwritten"));
            for (int key = 0; key < KEYS; key++) {
                assertThat(records).contains("k" + key + "=new", "only-old-" + key + "=kept");
            }
            Produced retry = produce(group, successor, original);
            assertThat(retry.repeated()).isTrue();
            assertThat(retry.baseOffset()).isEqualTo(1);
            assertThat(produce(group, successor, batch("k0", "next")).baseOffset())
                    .isEqualTo(end);
        }
    }

    /** Sends a chunk that was in flight when the follower's disk became full. */
    private void assertStoresNoChunk(ReplicaGroup group, LeaderObserved leader, int follower) {
        SnapshotId id = new SnapshotId(new LogPosition(1_000, leader.term()), 100, 0, new CompactedLogId(1, 100));
        Message chunk = new Message.InstallSnapshot(
                new NodeId(leader.replica().brokerId()),
                new NodeId(follower),
                leader.term(),
                id,
                0,
                Payload.wrap(new byte[10]));
        Await.untilAsserted(() -> {
            group.replica(follower).tell(new PeerMessage(chunk));
            assertThat(disk(follower).storage.list()).anyMatch(name -> name.endsWith(".compacted.tmp"));
        });
        assertThat(disk(follower).storage.list())
                .filteredOn(name -> name.endsWith(".compacted.tmp"))
                .allSatisfy(name ->
                        assertThat(disk(follower).storage.contentOf(name)).isEmpty());
    }

    private TestDisk disk(int broker) {
        return disks.get(broker - 1);
    }

    /** Fills several segments. It also writes keys that are never written again. */
    private static void overwriteAllKeys(ReplicaGroup group, ActorRef<PartitionCommand> leader, String value) {
        for (int key = 0; key < KEYS; key++) {
            produce(group, leader, batch("only-" + value + "-" + key, "kept"));
        }
        for (int i = 0; i < ROUNDS * KEYS; i++) {
            produce(group, leader, batch("k" + i % KEYS, value));
        }
    }

    private static Produced produce(ReplicaGroup group, ActorRef<PartitionCommand> leader, Payload batch) {
        return (Produced) group.produce(leader, 1, Payload.wrap(batch.toByteArray()));
    }

    /** Returns all records as {@code key=value}. */
    private static List<String> readAll(ReplicaGroup group, ActorRef<PartitionCommand> from) {
        List<String> records = new ArrayList<>();
        for (long offset = 0, end = 1; offset < end; ) {
            Fetched fetched = (Fetched) group.fetch(from, offset, 1 << 20, 0);
            for (RecordBatch batch : fetched.batches().batches()) {
                for (StoredRecord record : batch.records()) {
                    Bytes value = record.value();
                    records.add(Objects.requireNonNull(record.key()).toUtf8() + "="
                            + (value == null ? null : value.toUtf8()));
                }
                offset = batch.nextOffset();
            }
            end = fetched.highWatermark();
        }
        return records;
    }

    private static Payload batch(String key, @Nullable String value) {
        return build(builder(key, value));
    }

    private static RecordBatchBuilder builder(String key, @Nullable String value) {
        RecordBatchBuilder builder = new RecordBatchBuilder(1 << 10);
        builder.tryAppend(1_000, Bytes.utf8(key), value == null ? null : Bytes.utf8(value), List.of());
        return builder;
    }

    private static Payload build(RecordBatchBuilder builder) {
        return Payload.wrap(builder.build().toByteArray());
    }
}
