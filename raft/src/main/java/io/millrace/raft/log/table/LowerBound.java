package io.millrace.raft.log.table;

import io.millrace.raft.model.LogPosition;

/**
 * The value of a row: a point up to which some state is known to be durable. Bounds are ordered by epoch, and then by
 * position. For a log, that is the order in which Raft compares logs in an election (§5.4.1). {@link RowKind} says
 * what the two numbers mean.
 */
public record LowerBound(long epoch, long position) {
    /** The value of a row that does not exist. */
    public static final LowerBound ZERO = new LowerBound(0, 0);

    public static LowerBound of(LogPosition entry) {
        return new LowerBound(entry.term(), entry.index());
    }

    public boolean exceeds(LowerBound other) {
        return epoch > other.epoch || (epoch == other.epoch && position > other.position);
    }
}
