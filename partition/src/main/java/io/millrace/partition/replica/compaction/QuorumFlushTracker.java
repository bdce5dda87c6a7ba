package io.millrace.partition.replica.compaction;

import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;

/**
 * A lower bound on the entries that a majority has fsynced under a relaxed flush policy
 * (docs/dev/storage.md#flush-policies). Replicas fsync some entry types before they acknowledge them, so a committed
 * entry of such a type proves this for all earlier ones. Not thread-safe.
 */
public final class QuorumFlushTracker {
    private long latestIndex;
    private long committedIndex;

    public void onAppended(Entry entry, long commitIndex) {
        if (isAlwaysFlushed(entry)) {
            committedIndex = index(commitIndex);
            latestIndex = entry.index();
        }
    }

    /** Takes account of a committed entry that may have been appended before the replica started. */
    void onCommittedEntryRead(Entry entry) {
        if (isAlwaysFlushed(entry)) {
            committedIndex = Math.max(committedIndex, entry.index());
            latestIndex = Math.max(latestIndex, entry.index());
        }
    }

    private static boolean isAlwaysFlushed(Entry entry) {
        return entry.type() == EntryType.NOOP || entry.type() == EntryType.TRUNCATE_PREFIX;
    }

    public void onTruncated(long fromIndex) {
        if (latestIndex >= fromIndex) {
            latestIndex = committedIndex;
        }
    }

    /** Returns the bound, or 0 if no such entry is known to be committed. */
    public long index(long commitIndex) {
        return latestIndex <= commitIndex ? latestIndex : committedIndex;
    }
}
