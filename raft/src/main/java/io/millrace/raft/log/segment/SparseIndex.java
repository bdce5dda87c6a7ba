package io.millrace.raft.log.segment;

import java.util.Arrays;

/**
 * A sparse index of a segment. For one entry per index interval, it stores the entry's index and file position, and the
 * next offset and largest timestamp before the entry. It supports one writer and many readers. Slots are published by
 * the volatile write to {@link #view}.
 */
public final class SparseIndex {
    static final int SLOT_LONGS = 4;

    private static final int INDEX = 0;
    private static final int OFFSET = 1;
    private static final int TIMESTAMP = 2;
    private static final int POSITION = 3;

    private static final View EMPTY = new View(new long[0], 0);

    private volatile View view = EMPTY;

    /** The first {@code count} slots are immutable once published. The array may have spare capacity. */
    private static final class View {
        final long[] slots;
        final int count;

        View(long[] slots, int count) {
            this.slots = slots;
            this.count = count;
        }

        long field(int slot, int field) {
            return slots[slot * SLOT_LONGS + field];
        }

        /**
         * Returns the last slot whose field is at most the value (less than the value if strict), or -1 if there is
         * none.
         */
        int floor(int field, long value, boolean strict) {
            int low = 0;
            int high = count - 1;
            while (low <= high) {
                int middle = (low + high) >>> 1;
                long found = field(middle, field);
                if (found < value || (!strict && found == value)) {
                    low = middle + 1;
                } else {
                    high = middle - 1;
                }
            }
            return high;
        }
    }

    /** A starting point for a scan. */
    public record Slot(long index, long offsetBefore, long maxTimestampBefore, long position) {}

    void add(long index, long offsetBefore, long maxTimestampBefore, long position) {
        View current = view;
        int at = current.count * SLOT_LONGS;
        long[] slots = at < current.slots.length
                ? current.slots
                : Arrays.copyOf(current.slots, Math.max(SLOT_LONGS, current.slots.length * 2));
        slots[at + INDEX] = index;
        slots[at + OFFSET] = offsetBefore;
        slots[at + TIMESTAMP] = maxTimestampBefore;
        slots[at + POSITION] = position;
        view = new View(slots, current.count + 1);
    }

    int count() {
        return view.count;
    }

    public Slot slot(int number) {
        View current = view;
        return new Slot(
                current.field(number, INDEX),
                current.field(number, OFFSET),
                current.field(number, TIMESTAMP),
                current.field(number, POSITION));
    }

    /** Returns the slot from which to scan for an entry, or -1 for the first frame. */
    public int floorOfIndex(long index) {
        return view.floor(INDEX, index, false);
    }

    /** Returns the slot from which to scan for an offset, or -1 for the first frame. */
    public int floorOfOffset(long offset) {
        return view.floor(OFFSET, offset, false);
    }

    /**
     * Returns the slot from which to scan for the first entry with this timestamp or a later one, or -1 for the first
     * frame.
     */
    public int floorOfTimestamp(long timestamp) {
        return view.floor(TIMESTAMP, timestamp, true);
    }

    /** Returns a new index with the first {@code count} slots of this one. */
    SparseIndex prefix(int count) {
        View current = view;
        SparseIndex copy = new SparseIndex();
        copy.view = new View(Arrays.copyOf(current.slots, count * SLOT_LONGS), count);
        return copy;
    }
}
