package io.millrace.partition.replica;

import io.millrace.partition.raft.Entry;
import io.millrace.partition.raft.EntryType;
import java.util.Map;
import java.util.OptionalLong;
import java.util.TreeMap;

/** The prefix truncation decisions that are in the log but not yet committed. */
final class Trims {
    /** Keyed by the index of the decision's entry. Decisions from before a restart are added late, during replay. */
    private final TreeMap<Long, TrimDecision> uncommitted = new TreeMap<>();

    /**
     * Returns whether no decision is pending. The leader makes one at a time, and makes a new one if the previous entry
     * is overwritten.
     */
    boolean isEmpty() {
        return uncommitted.isEmpty();
    }

    void appended(Entry entry) {
        if (entry.type() == EntryType.TRIM) {
            uncommitted.put(entry.index(), TrimDecision.decode(entry.payload()));
        }
    }

    void truncated(long fromIndex) {
        uncommitted.tailMap(fromIndex, true).clear();
    }

    /** Discards all decisions because the log was replaced. */
    void clear() {
        uncommitted.clear();
    }

    /**
     * Removes the decisions committed up to this index and returns the highest index they allow deleting, or empty if
     * there were none.
     */
    OptionalLong committed(long index) {
        Map<Long, TrimDecision> committed = uncommitted.headMap(index, true);
        OptionalLong last =
                committed.values().stream().mapToLong(TrimDecision::index).max();
        committed.clear();
        return last;
    }
}
