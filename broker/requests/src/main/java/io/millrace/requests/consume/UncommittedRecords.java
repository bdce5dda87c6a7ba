package io.millrace.requests.consume;

import java.util.ArrayDeque;

/**
 * A count of the records of one partition that were delivered and are not committed yet. It cannot be computed from two
 * offsets, because a compacted partition has gaps. With very many gaps, ranges are merged, and a commit inside such a
 * range can leave the count too high.
 */
final class UncommittedRecords {
    private static final int RANGES_MAX = 1_024;
    private static final int RANGE_BYTES = 32;
    private static final int REFERENCE_BYTES = 8;

    /** A range of offsets that ends with a record and has at most {@code count} records. */
    private record Range(long nextOffset, long count) {}

    private final ArrayDeque<Range> ranges = new ArrayDeque<>();
    private long count;

    /** The most ranges that there have been, because the queue keeps its array. */
    private int rangesPeak;

    /** Adds delivered records with consecutive offsets, of which the last is just before {@code nextOffset}. */
    void add(long nextOffset, int records) {
        long merged = ranges.size() == RANGES_MAX ? ranges.removeLast().count() : 0;
        ranges.addLast(new Range(nextOffset, merged + records));
        count += records;
        rangesPeak = Math.max(rangesPeak, ranges.size());
    }

    void removeBefore(long offset) {
        while (!ranges.isEmpty() && ranges.getFirst().nextOffset() <= offset) {
            count -= ranges.removeFirst().count();
        }
        Range first = ranges.pollFirst();
        if (first != null) {
            long left = Math.min(first.count(), first.nextOffset() - offset);
            count -= first.count() - left;
            ranges.addFirst(new Range(first.nextOffset(), left));
        }
    }

    long heapBytes() {
        return (long) ranges.size() * RANGE_BYTES + (long) rangesPeak * REFERENCE_BYTES;
    }

    long count() {
        return count;
    }
}
