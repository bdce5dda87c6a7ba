package io.millrace.partition.replica;

import io.millrace.partition.raft.model.Entry;
import io.millrace.partition.raft.model.EntryType;
import java.util.Map;
import java.util.OptionalLong;
import java.util.TreeMap;

/** The prefix truncation decisions that are in the log but not yet committed. */
final class PendingPrefixTruncations {
    /** Keyed by the index of the decision's entry. Decisions from before a restart are added late, during replay. */
    private final TreeMap<Long, PrefixTruncation> uncommitted = new TreeMap<>();

    /**
     * Returns whether no decision is pending. The leader makes one at a time, and makes a new one if the previous entry
     * is overwritten.
     */
    boolean isEmpty() {
        return uncommitted.isEmpty();
    }

    void onAppended(Entry entry) {
        if (entry.type() == EntryType.TRUNCATE_PREFIX) {
            uncommitted.put(entry.index(), PrefixTruncation.decode(entry.payload()));
        }
    }

    void onTruncated(long fromIndex) {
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
    OptionalLong onCommitted(long index) {
        Map<Long, PrefixTruncation> committed = uncommitted.headMap(index, true);
        OptionalLong last =
                committed.values().stream().mapToLong(PrefixTruncation::index).max();
        committed.clear();
        return last;
    }
}
