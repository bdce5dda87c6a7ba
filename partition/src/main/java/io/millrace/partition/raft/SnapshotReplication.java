package io.millrace.partition.raft;

import io.millrace.partition.raft.Message.InstallSnapshot;
import io.millrace.partition.raft.Message.SnapshotReceived;

/**
 * Log compaction (§5): truncates the log prefix, and sends a snapshot to a follower that needs truncated entries.
 *
 * <p>A snapshot travels in chunks. The follower assembles them in memory and installs the complete snapshot.
 */
final class SnapshotReplication {
    private final RaftState state;
    private final MemberLog log;
    private final RaftSettings settings;
    private final FollowerReplication follower;
    private final Reconfiguration reconfiguration;
    private final SnapshotAssembly incoming = new SnapshotAssembly();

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
        long index = log.trimmableTo(requestedIndex);
        if (index > log.start().index()) {
            state.out().trimTo(index);
        }
    }

    void onPrefixTruncated(LogPosition start) {
        Leadership leadership = state.leadership();
        if (log.trimmed(start) && leadership != null) {
            leadership.logTrimmed(state.out());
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
            progress.snapshotRead(sent.sent());
        }
    }

    void onSnapshotReceived(SnapshotReceived response) {
        Leadership leadership = state.leadership();
        Progress progress = state.recordContact(response, response.incarnation());
        if (leadership != null
                && progress != null
                && response.snapshot().position().equals(log.start())) {
            progress.snapshotReceived(response.bytes(), response.snapshot().sizeBytes());
            leadership.replicateTo(response.from(), progress, state.out());
        }
        reconfiguration.advance();
    }

    // -------------------------------------------------------------------------------------------------------- follower

    void onInstallSnapshot(InstallSnapshot request) {
        LogPosition position = request.snapshot().position();
        if (request.term() == state.term()) {
            follower.onLeaderContact(request.from());
            if (log.agreesAt(position)) {
                // The log already covers the snapshot. Installing it could discard later entries that are committed.
                incoming.clear();
                log.verified(position.index());
                state.advanceCommitIndex(position.index());
                follower.acknowledge(request.from());
                return;
            }
            incoming.add(request.snapshot(), request.offset(), request.piece())
                    .ifPresent(snapshot -> log.install(snapshot, state.out()));
        }
        state.send(new SnapshotReceived(
                state.self(),
                request.from(),
                state.term(),
                request.snapshot(),
                incoming.have(request.snapshot()),
                state.incarnation()));
        if (log.start().equals(position)) {
            incoming.clear(); // The snapshot is installed. Release the buffer, which may hold megabytes.
        }
    }
}
