package io.millrace.raft.core;

import io.millrace.raft.leader.LeaderState;
import io.millrace.raft.leader.Progress;
import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message.InstallSnapshot;
import io.millrace.raft.message.Message.SnapshotReceived;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.snapshot.SnapshotAssembler;
import io.millrace.raft.snapshot.SnapshotChunk;
import io.millrace.raft.snapshot.SnapshotId;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Log compaction (§5): truncates the log prefix, and sends a snapshot to a follower that needs truncated entries.
 *
 * <p>A snapshot travels in chunks. The follower assembles them in memory and installs the complete snapshot. The
 * chunks of a compacted log come first and go to disk, and the snapshot is installed only after that file is verified
 * and durable (docs/dev/partitions.md#log-compaction).
 */
final class SnapshotReplication {
    /** The number of election timeouts after which a silent follower no longer delays a prefix truncation. */
    private static final int SILENT_ELECTION_TIMEOUTS_MAX = 10;

    private final RaftState state;
    private final RaftLog log;
    private final RaftSettings settings;
    private final FollowerReplication follower;
    private final Reconfiguration reconfiguration;
    private final SnapshotAssembler incoming = new SnapshotAssembler();

    /** The last request whose chunk was passed to the disk, without that chunk. */
    private @Nullable InstallSnapshot lastStored;

    private boolean isStoring;

    /** The end offset of the compacted log of {@link #lastStored}, once that file is installed. */
    private OptionalLong storedEndOffset = OptionalLong.empty();

    SnapshotReplication(
            RaftState state, RaftSettings settings, FollowerReplication follower, Reconfiguration reconfiguration) {
        this.state = state;
        this.log = state.log();
        this.settings = settings;
        this.follower = follower;
        this.reconfiguration = reconfiguration;
    }

    // ------------------------------------------------------------------------------------------------------ any member

    void onTruncatePrefix(long requestedIndex) {
        long index = log.prefixTruncationLimit(requestedIndex);
        if (index > log.start().index()) {
            state.out().truncatePrefixTo(index);
        }
    }

    void onPrefixTruncated(LogPosition start) {
        LeaderState leadership = state.leadership();
        if (log.onPrefixTruncated(start) && leadership != null) {
            leadership.onPrefixTruncated(state.out());
        }
    }

    // ---------------------------------------------------------------------------------------------------------- leader

    /** See {@link RaftCore#replicatedIndex}. */
    long replicatedIndex(long nowMillis) {
        LeaderState leadership = state.leadership();
        long sinceMillis = nowMillis - SILENT_ELECTION_TIMEOUTS_MAX * settings.electionTimeoutMillisMin();
        return leadership == null ? Long.MAX_VALUE : leadership.lowestMatchIndex(sinceMillis);
    }

    void onSnapshotSent(Input.SnapshotSent sent) {
        Progress progress = state.progressOf(sent.to(), sent.term());
        if (progress != null) {
            progress.onSnapshotRead(sent.sent());
        }
    }

    void onSnapshotReceived(SnapshotReceived response) {
        LeaderState leadership = state.leadership();
        Progress progress = state.recordContact(response, response.incarnation());
        if (leadership != null
                && progress != null
                && response.snapshot().position().equals(log.start())) {
            progress.onSnapshotReceived(response.bytes(), response.snapshot().transferBytes());
            leadership.replicateTo(response.from(), progress, state.out());
        }
        reconfiguration.advance();
    }

    // -------------------------------------------------------------------------------------------------------- follower

    void onInstallSnapshot(InstallSnapshot request) {
        LogPosition position = request.snapshot().position();
        if (request.term() == state.term()) {
            follower.onLeaderContact(request.from());
            if (log.matchesAt(position)) {
                // The log already covers the snapshot. Installing it could discard later entries that are committed.
                incoming.clear();
                log.markVerified(position.index());
                state.advanceCommitIndex(position.index());
                follower.acknowledge(request.from());
                return;
            }
            long fileBytes = request.snapshot().compactedLog().sizeBytes();
            if (fileBytes > 0 && !hasCompactedLogOf(request.snapshot())) {
                store(request);
                return;
            }
            incoming.add(request.snapshot(), request.offset() - fileBytes, request.chunk())
                    .filter(snapshot -> fileBytes == 0 || snapshot.nextOffset() <= storedEndOffset.orElseThrow())
                    .ifPresent(snapshot -> log.install(snapshot, state.out()));
        }
        respond(request, request.snapshot().compactedLog().sizeBytes() + incoming.receivedBytes(request.snapshot()));
        if (log.start().equals(position)) {
            incoming.clear(); // The snapshot is installed. Release the buffer, which may hold megabytes.
        }
    }

    private boolean hasCompactedLogOf(SnapshotId id) {
        return storedEndOffset.isPresent()
                && lastStored != null
                && lastStored.snapshot().equals(id);
    }

    /** Passes a chunk to the disk. If the disk is busy with another one, the chunk counts as lost. */
    private void store(InstallSnapshot request) {
        if (!isStoring) {
            isStoring = true;
            storedEndOffset = OptionalLong.empty();
            lastStored = new InstallSnapshot(
                    request.from(), request.to(), request.term(), request.snapshot(), request.offset(), Payload.EMPTY);
            state.out().storeChunk(new SnapshotChunk(request.snapshot(), request.offset(), request.chunk()));
        }
    }

    void onChunkStored(Input.ChunkStored stored) {
        isStoring = false;
        storedEndOffset = stored.endOffset();
        if (lastStored != null && lastStored.term() == state.term()) {
            respond(lastStored, stored.bytes());
        }
    }

    private void respond(InstallSnapshot request, long bytes) {
        state.send(new SnapshotReceived(
                state.self(), request.from(), state.term(), request.snapshot(), bytes, state.incarnation()));
    }
}
