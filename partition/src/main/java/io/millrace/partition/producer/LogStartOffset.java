package io.millrace.partition.producer;

import java.util.NavigableMap;
import java.util.TreeMap;

/** The replicated log start offset of a partition: the highest offset that a committed entry has set (decision 014). */
final class LogStartOffset {
    /** The offsets of uncommitted entries, by index. */
    private final NavigableMap<Long, Long> uncommitted = new TreeMap<>();

    private long committed;

    long committed() {
        return committed;
    }

    void advanceTo(long offset) {
        committed = Math.max(committed, offset);
    }

    void onAppended(long index, long offset) {
        uncommitted.put(index, offset);
    }

    void onTruncated(long fromIndex) {
        uncommitted.tailMap(fromIndex, true).clear();
    }

    void onCommitted(long index) {
        while (!uncommitted.isEmpty() && uncommitted.firstKey() <= index) {
            advanceTo(uncommitted.pollFirstEntry().getValue());
        }
    }
}
