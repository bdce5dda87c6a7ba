package io.millrace.raft.runtime;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.CompactedLog;
import io.millrace.raft.log.CompactedLogStore;
import io.millrace.raft.log.CompactedLogWriter;
import io.millrace.raft.log.IncomingCompactedLog;
import io.millrace.raft.log.LogCorruptedException;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.log.SimulatedStorage;
import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.membership.Configuration;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.message.Output;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import io.millrace.raft.snapshot.Snapshot;
import io.millrace.raft.snapshot.SnapshotChunk;
import java.io.IOException;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests both ends of the transfer of a compacted log, without Raft. */
class CompactedLogTransferTest {
    private static final LogPosition START = new LogPosition(20, 1);
    private static final int RECORDS = 10;
    private static final int CHUNK_BYTES = 100;

    private final Random random = new Random(1);
    private final Replica leader = new Replica("a");
    private final SimulatedStorage disk = new SimulatedStorage();
    private final SegmentedLog follower = open(disk);
    private final IncomingCompactedLog incoming = new IncomingCompactedLog();

    CompactedLogTransferTest() throws IOException {}

    /** A replica whose log consists of a snapshot and a compacted log. */
    private final class Replica {
        final SimulatedStorage storage = new SimulatedStorage();
        final SegmentedLog log = open(storage);
        final SnapshotSender sender = new SnapshotSender(log, Runnable::run, random::nextLong);

        Replica(String value) throws IOException {
            compact(value);
            Configuration members = Configuration.bootstrap(Membership.ofVoters(Set.of(new NodeId(1))));
            log.reset(new Snapshot(START, RECORDS, members, Payload.EMPTY));
        }

        void compact(String value) throws IOException {
            try (CompactedLogStore.PendingFile file = log.compacted().createPending()) {
                CompactedLogWriter writer = new CompactedLogWriter(file, 0);
                for (int offset = 0; offset < RECORDS; offset++) {
                    byte[] batch = RaftFixtures.batch(value).toByteArray();
                    RecordBatches.assignOffsets(batch, 0, batch.length, offset, 1);
                    writer.append(RecordBatch.at(Bytes.wrap(batch), 0), CompactedLog.NO_TOMBSTONES);
                }
                writer.finish(RECORDS, 0);
                assertThat(log.compacted().install(file)).isTrue();
            }
        }

        SnapshotChunk chunk(long offset) {
            return sender.read(new Output.SendSnapshot(new NodeId(2), 1, START, offset), CHUNK_BYTES)
                    .toCompletableFuture()
                    .join();
        }

        byte[] file() {
            return storage.contentOf(CompactedLogStore.FILE);
        }
    }

    @Test
    void transferContinuesWithTheSameFileWhileTheLeaderCleans() throws IOException {
        byte[] original = leader.file();
        long offset = store(leader.chunk(0));
        leader.compact("b");
        finish(leader, offset);
        assertThat(disk.contentOf(CompactedLogStore.FILE)).isEqualTo(original);
    }

    @Test
    void filesOfTwoLeadersAreNotMixed() throws IOException {
        Replica successor = new Replica("b");
        assertThat(successor.file()).hasSameSizeAs(leader.file());
        store(leader.chunk(0));
        assertThat(store(successor.chunk(CHUNK_BYTES))).isZero();
        assertThat(store(successor.chunk(0))).isEqualTo(CHUNK_BYTES);
        assertThat(store(leader.chunk(CHUNK_BYTES))).as("a delayed chunk").isZero();
        assertThat(store(successor.chunk(0))).as("a duplicate").isEqualTo(CHUNK_BYTES);
        assertThat(store(successor.chunk(2 * CHUNK_BYTES))).as("after a loss").isEqualTo(CHUNK_BYTES);
        finish(successor, CHUNK_BYTES);
        assertThat(disk.contentOf(CompactedLogStore.FILE)).isEqualTo(successor.file());
        assertThat(disk.list()).noneMatch(name -> name.endsWith(".tmp"));
    }

    @Test
    void receivedFileSurvivesAPowerFailure() throws IOException {
        finish(leader, 0);
        disk.crash(random);
        assertThat(open(disk).compacted().summary())
                .isEqualTo(leader.log.compacted().summary());
        assertThat(disk.contentOf(CompactedLogStore.FILE)).isEqualTo(leader.file());
    }

    @Test
    void leaderSendsNothingOfACorruptFile() {
        leader.storage.flipBit(CompactedLogStore.FILE, 5 * CHUNK_BYTES, 0);
        assertThatThrownBy(() -> leader.chunk(0)).hasCauseInstanceOf(LogCorruptedException.class);
        assertThatThrownBy(() -> leader.chunk(CHUNK_BYTES)).hasCauseInstanceOf(LogCorruptedException.class);
    }

    @Test
    void corruptionDuringTheTransferIsDetectedAtBothEnds() throws IOException {
        long offset = store(leader.chunk(0));
        leader.storage.flipBit(CompactedLogStore.FILE, 5 * CHUNK_BYTES, 0);
        while (offset > 0 && offset < leader.file().length) {
            offset = store(leader.chunk(offset));
        }
        assertThat(offset).isZero();
        assertThat(follower.compacted().summary()).isEmpty();
        assertThatThrownBy(() -> leader.chunk(0)).hasCauseInstanceOf(LogCorruptedException.class);
    }

    @Test
    void fileIsClosedWhenNoFollowerNeedsIt() {
        int openFiles = leader.storage.openFiles();
        leader.chunk(0);
        assertThat(leader.sender.closeIfUnused(START.index() - 1)).isTrue();
        assertThat(leader.storage.openFiles()).isEqualTo(openFiles + 1);
        assertThat(leader.sender.closeIfUnused(START.index())).isFalse();
        assertThat(leader.storage.openFiles()).isEqualTo(openFiles);
    }

    @Test
    void onlyACompactedLogDelaysTruncation() {
        assertThat(leader.sender.truncationLimit(30, 25)).isEqualTo(25);
        assertThat(leader.sender.truncationLimit(30, Long.MAX_VALUE)).isEqualTo(30);
        assertThat(new SnapshotSender(follower, Runnable::run, random::nextLong).truncationLimit(30, 25))
                .isEqualTo(30);
    }

    private long store(SnapshotChunk chunk) throws IOException {
        return incoming.add(follower.compacted(), chunk).bytes();
    }

    private void finish(Replica from, long offset) throws IOException {
        for (long next = offset; follower.compacted().summary().isEmpty(); ) {
            long received = store(from.chunk(next));
            assertThat(received).isGreaterThan(next);
            next = received;
        }
    }

    private SegmentedLog open(SimulatedStorage storage) throws IOException {
        return storage.openLog(LogSettings.DEFAULT, OffsetReader.recordBatches(), random::nextLong);
    }
}
