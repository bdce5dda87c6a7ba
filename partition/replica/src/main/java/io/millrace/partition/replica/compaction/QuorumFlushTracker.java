package io.millrace.partition.replica.compaction;

import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;

/**
 * A lower bound on the entries that a majority has fsynced under a relaxed flush policy
 * (docs/design/storage.md#flush-policies). Replicas fsync some entry types before they acknowledge them, so a committed
 * entry of such a type proves this for all earlier ones. Not thread-safe.
 */
public final class QuorumFlushTracker {
    private long latestIndex;
    private long committedIndex;

    public void onAppended(Entry entry, long commitIndex) {
        if (entry.type() == EntryType.NOOP || entry.type() == EntryType.TRUNCATE_PREFIX) {
            committedIndex = index(commitIndex);
            latestIndex = entry.index();
        }
    }

    public void onTruncated(long fromIndex) {
        if (latestIndex >= fromIndex) {
            latestIndex = committedIndex;
        }
    }

    /** Returns the bound, or 0 if no such entry has been committed since the replica started. */
    public long index(long commitIndex) {
        return latestIndex <= commitIndex ? latestIndex : committedIndex;
    }
}
