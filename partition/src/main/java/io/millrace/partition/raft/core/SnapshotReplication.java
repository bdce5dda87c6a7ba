package io.millrace.partition.raft.core;

import io.millrace.partition.raft.leader.LeaderState;
import io.millrace.partition.raft.leader.Progress;
import io.millrace.partition.raft.message.Input;
import io.millrace.partition.raft.message.Message.InstallSnapshot;
import io.millrace.partition.raft.message.Message.SnapshotReceived;
import io.millrace.partition.raft.message.Output;
import io.millrace.partition.raft.model.LogPosition;
import io.millrace.partition.raft.model.Payload;
import io.millrace.partition.raft.model.RaftSettings;
import io.millrace.partition.raft.snapshot.SnapshotAssembler;
import io.millrace.partition.raft.snapshot.SnapshotCodec;

/**
 * Log compaction (§5): truncates the log prefix, and sends a snapshot to a follower that needs truncated entries.
 *
 * <p>A snapshot travels in chunks. The follower assembles them in memory and installs the complete snapshot.
 */
final class SnapshotReplication {
    private final RaftState state;
    private final RaftLog log;
    private final RaftSettings settings;
    private final FollowerReplication follower;
    private final Reconfiguration reconfiguration;
    private final SnapshotAssembler incoming = new SnapshotAssembler();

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

    /** See {@link RaftCore#installSnapshot}. */
    InstallSnapshot installSnapshot(Output.SendSnapshot request, Payload snapshot) {
        int offset = Math.min(request.offset(), snapshot.sizeBytes());
        Payload chunk = snapshot.slice(offset, Math.min(settings.appendBytesMax(), snapshot.sizeBytes() - offset));
        return new InstallSnapshot(
                state.self(), request.to(), request.term(), SnapshotCodec.idOf(snapshot), offset, chunk);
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
            progress.onSnapshotReceived(response.bytes(), response.snapshot().sizeBytes());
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
            incoming.add(request.snapshot(), request.offset(), request.chunk())
                    .ifPresent(snapshot -> log.install(snapshot, state.out()));
        }
        state.send(new SnapshotReceived(
                state.self(),
                request.from(),
                state.term(),
                request.snapshot(),
                incoming.receivedBytes(request.snapshot()),
                state.incarnation()));
        if (log.start().equals(position)) {
            incoming.clear(); // The snapshot is installed. Release the buffer, which may hold megabytes.
        }
    }
}
