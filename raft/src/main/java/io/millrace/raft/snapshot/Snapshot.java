package io.millrace.raft.snapshot;

import io.millrace.raft.membership.Configuration;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;

/**
 * A snapshot that replaces a truncated log prefix (§5). It holds the result of applying all entries up to a position.
 *
 * @param position the position of the last included entry, which is committed
 * @param nextOffset the offset of the first record after that entry
 * @param configuration the configuration in effect at that position
 * @param state the state of the group's {@link StateMachine} at that position
 */
public record Snapshot(LogPosition position, long nextOffset, Configuration configuration, Payload state) {
    /** The maximum size of the state. No snapshot is taken of a larger state. */
    public static final int STATE_BYTES_MAX = 64 << 20;

    /** The maximum size of an encoded snapshot, including metadata. Larger snapshots are not accepted. */
    static final int BYTES_MAX = STATE_BYTES_MAX + (1 << 20);

    public Snapshot {
        if (position.index() < 1 || configuration.index() > position.index()) {
            throw new IllegalArgumentException("invalid snapshot position " + position + " for " + configuration);
        }
    }
}
