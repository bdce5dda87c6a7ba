package io.millrace.controller.quorum;

import io.millrace.raft.runtime.RaftEvent;

/**
 * Tracks what a metadata replica has learned about commits since it started, to decide whether its broker may act on
 * the applied metadata.
 *
 * <p>The leader's commit index alone is not enough. The commit index is not persisted, and a new leader does not know
 * it fully until its own first entry is committed:
 *
 * <pre>
 * entries 1 to 40 are committed     entry 38 assigned a partition here; this disk may have its only copy
 * all brokers lose power
 * a new leader reports commit 30    its log starts there; at entry 30 the partition is assigned elsewhere
 * its own entry 41 commits          and with it entry 40
 * </pre>
 *
 * <p>A broker that treated entry 30 as current would delete that partition's records. So the replica must have applied
 * an entry of the current leader, which follows everything committed earlier.
 *
 * <p>Having applied the reported commit index is not enough either. A replica that is being rebuilt receives the log in
 * batches, and would treat the first batch as current.
 */
public final class CommitTracker {
    /** 0 until the first commit event after the start or after a snapshot was installed. */
    private long commitIndex;

    private long term;
    private boolean hasLeader;
    /** An index that covers everything committed before the current term; 0 until one is known. */
    private long caughtUpIndex;

    public void onEvent(RaftEvent event) {
        if (event instanceof RaftEvent.SnapshotInstalled) {
            // The leader has not yet reported what is committed beyond the snapshot.
            commitIndex = 0;
            caughtUpIndex = 0;
        } else if (event instanceof RaftEvent.Committed committed) {
            commitIndex = Math.max(commitIndex, committed.index());
            caughtUpIndex = committed.isCurrent() ? committed.index() : caughtUpIndex;
        } else if (event instanceof RaftEvent.RoleChanged changed) {
            caughtUpIndex = changed.term() == term ? caughtUpIndex : 0;
            term = changed.term();
            hasLeader = changed.leader().isPresent();
        }
    }

    long commitIndex() {
        return commitIndex;
    }

    /**
     * Returns whether this applied index covers everything that was committed at the last report, and everything this
     * replica ever knew.
     */
    public boolean isCaughtUp(long appliedIndex) {
        return hasLeader && caughtUpIndex > 0 && appliedIndex >= caughtUpIndex;
    }
}
