package io.millrace.raft.log;

import io.millrace.raft.membership.Configuration;
import io.millrace.raft.membership.MembershipCodec;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;
import io.millrace.raft.snapshot.Snapshot;
import io.millrace.raft.snapshot.SnapshotCodec;
import io.millrace.raft.snapshot.StateMachine;
import java.io.IOException;
import java.util.List;

/**
 * Builds a snapshot by applying log entries to the snapshot at the start of the log, in preparation for a prefix
 * truncation. The result depends only on the log, so members that truncate at the same position get identical
 * snapshots.
 */
public final class SnapshotBuilder {
    private static final int READ_BYTES = 1 << 20;

    private SnapshotBuilder() {}

    /**
     * Builds the snapshot at a position. Blocks while reading the log, which may be written concurrently.
     *
     * @param position the position of a committed entry
     * @param bootstrap the bootstrap configuration, used if the log starts at zero
     * @param stateMachine a new state machine, which this method modifies
     * @throws EntriesUnavailableException if the log does not contain the position, or was truncated or reset
     *     concurrently
     * @throws LogCorruptedException if the data on disk is corrupt
     */
    public static Snapshot build(
            SegmentedLog log, LogPosition position, Configuration bootstrap, StateMachine stateMachine)
            throws IOException {
        Configuration configuration = bootstrap;
        LogPosition at = log.start();
        if (at.index() > 0) {
            Snapshot start = SnapshotCodec.decode(log.encodedSnapshot(at));
            stateMachine.restore(start.state());
            configuration = start.configuration();
        }
        while (at.index() < position.index()) {
            List<Entry> entries = log.read(at.index() + 1, position.index(), READ_BYTES);
            for (Entry entry : entries) {
                stateMachine.apply(entry);
                if (entry.type() == EntryType.CONFIGURATION) {
                    configuration = new Configuration(entry.position(), MembershipCodec.decode(entry.payload()));
                }
                at = entry.position();
            }
            if (entries.isEmpty()) {
                break;
            }
        }
        if (!at.equals(position)) {
            throw new EntriesUnavailableException("The log has no entry at " + position + "; found " + at);
        }
        Snapshot snapshot =
                new Snapshot(position, log.nextOffsetAt(position.index()), configuration, stateMachine.snapshot());
        long sizeBytes = snapshot.state().sizeBytes();
        if (sizeBytes > stateMachine.snapshotBytesMax()) {
            throw new IOException("the snapshot at " + position + " is too large to send to followers: " + sizeBytes
                    + " bytes; the limit is " + stateMachine.snapshotBytesMax() + ". The log prefix is not truncated");
        }
        return snapshot;
    }

    /**
     * Returns the last configuration in the log, committed or not, or else the configuration at the start of the log.
     * Blocks while reading the whole log.
     *
     * @param bootstrap see {@link #build}
     */
    public static Configuration latestConfiguration(SegmentedLog log, Configuration bootstrap) throws IOException {
        LogPosition last = log.lastPosition();
        return last.index() == 0
                ? bootstrap
                : build(log, last, bootstrap, NoOpStateMachine.INSTANCE).configuration();
    }

    /** A state machine that ignores all entries. */
    enum NoOpStateMachine implements StateMachine {
        INSTANCE;

        @Override
        public void apply(Entry entry) {}

        @Override
        public Payload snapshot() {
            return Payload.EMPTY;
        }

        @Override
        public void restore(Payload snapshot) {}
    }
}
