package io.millrace.raft.sim;

import io.millrace.raft.model.Payload;
import io.millrace.raft.sim.model.Batches;
import io.millrace.raft.sim.model.Property;
import java.util.BitSet;

/**
 * A linearizability checker for the clients' operations.
 *
 * <p>Checking linearizability is hard in general, but easy for a log because every operation has a position. An append
 * that received the offsets {@code [b, b+n)} lies between {@code b} and {@code b+n}, and a read that saw the end offset
 * {@code e} lies at {@code e}. The only candidate order is therefore the order of positions, in which reads at the same
 * position commute. It is a linearization if and only if:
 *
 * <ol>
 *   <li>All observations form one sequence. Each offset has the same record in all appends and reads, each value has
 *       one offset, and there are no gaps.
 *   <li>The order respects real time. If X completed before Y started, X's position is not after Y's.
 * </ol>
 *
 * <p>Both conditions are clearly necessary. To see that they are sufficient, assume a cycle of "has an earlier position
 * than" and "completed before" edges. By (2), positions never decrease along the cycle, so they are all equal and the
 * cycle has no edge of the first kind. The second kind alone is an interval order, which has no cycles.
 *
 * <p>One number suffices to check (2) for all pairs. When an operation starts, it records the highest position of any
 * completed operation ({@link #floor}), and its own position must not be lower. An append that never completes cannot
 * be an X. As a Y, it is checked when it gets a position, which is when it is committed. The check is therefore
 * complete and takes linear time.
 *
 * <p>A fetch that a leader serves from its local state has a weaker guarantee: it returns committed records at their
 * offsets, but may be stale. Only (1) is checked for such reads.
 */
final class History {
    private final SafetyChecks checks;
    /** The values of the committed records, by offset. */
    private final LongList committed = new LongList();
    /** The value of {@link #floor} when each value's append started, indexed by value. Values count from 0. */
    private final LongList floorOf = new LongList();

    private final BitSet values = new BitSet();
    /** The highest position of any completed operation. */
    private long floor;

    private long acknowledged;
    private long read;

    History(SafetyChecks checks) {
        this.checks = checks;
    }

    /** Starts an append of the given number of records and returns the first value. */
    long append(int records) {
        long first = floorOf.size();
        for (int i = 0; i < records; i++) {
            floorOf.add(floor);
        }
        return first;
    }

    /** Returns the minimum end offset that a read starting now must see. */
    long floor() {
        return floor;
    }

    /** Records the next entry when it is first committed by any member. */
    void committed(long index, Payload batches) {
        Batches.forEachRecord(batches, (offset, value) -> {
            checks.check(
                    offset == committed.size(),
                    Property.CONTIGUOUS_OFFSETS,
                    "entry %s has a record at offset %s, but the next offset is %s",
                    index,
                    offset,
                    committed.size());
            checks.check(
                    value >= 0 && value < floorOf.size() && !values.get((int) value),
                    Property.COMMITTED_IS_IMMUTABLE,
                    "value %s in entry %s was never sent or is committed twice",
                    value,
                    index);
            checks.check(
                    floorOf.get(value) <= offset,
                    Property.LINEARIZABLE,
                    "value %s is at offset %s, but offsets up to %s were acknowledged before it was sent",
                    value,
                    offset,
                    floorOf.get(value));
            values.set((int) value);
            committed.add(value);
        });
    }

    /** Records an acknowledgment that the values from {@code first} have the offsets from {@code base}. */
    void acknowledged(long base, long first, int records) {
        for (int i = 0; i < records; i++) {
            checks.check(
                    isCommitted(base + i, first + i),
                    Property.ACKNOWLEDGED_IS_COMMITTED,
                    "value %s was acknowledged at offset %s but is not committed there",
                    first + i,
                    base + i);
        }
        acknowledged++;
        floor = Math.max(floor, base + records);
    }

    /** Records that a client has read these records. */
    void read(Payload batches) {
        Batches.forEachRecord(
                batches,
                (offset, value) -> checks.check(
                        isCommitted(offset, value),
                        Property.READ_INTEGRITY,
                        "value %s was read at offset %s but is not committed there",
                        value,
                        offset));
        read++;
    }

    /**
     * Records a linearizable read of the end offset.
     *
     * @param floorAtStart the value of {@link #floor()} when the read started
     */
    void endRead(long floorAtStart, long end) {
        checks.check(
                floorAtStart <= end && end <= committed.size(),
                Property.LINEARIZABLE,
                "a read returned end offset %s, but it must be between %s (already acknowledged) and %s (committed)",
                end,
                floorAtStart,
                committed.size());
        read++;
        floor = Math.max(floor, end);
    }

    private boolean isCommitted(long offset, long value) {
        return offset >= 0 && offset < committed.size() && committed.get(offset) == value;
    }

    /** Returns the offset after the last committed record. */
    long end() {
        return committed.size();
    }

    long acknowledgedCount() {
        return acknowledged;
    }

    long readCount() {
        return read;
    }
}
