package io.millrace.raft.runtime;

import io.millrace.raft.core.RaftCore;
import java.util.Optional;

/**
 * Counts the members that keep up closely, for {@code min.insync.replicas} and for balancing. Once per second it checks
 * which members have everything that the leader had committed one second earlier. This is stricter than
 * {@link InSyncSet}, because a commit does not wait for all in-sync replicas as it does in Kafka.
 */
final class IsrTracker {
    private static final long CHECK_INTERVAL_MILLIS = 1_000;

    /** The last result reported. */
    private RaftEvent.MembersInSync lastReported = new RaftEvent.MembersInSync(0, 0);

    private long commitIndexAtLastCheck;
    private long nextCheckMillis = Long.MIN_VALUE;

    /**
     * Returns the in-sync counts if they have changed. A quiesced group has no timers, so it is checked one last time
     * regardless of the interval.
     */
    Optional<RaftEvent.MembersInSync> check(RaftCore core, long nowMillis) {
        if (nowMillis < nextCheckMillis && !core.isQuiesced()) {
            return Optional.empty();
        }
        var current = new RaftEvent.MembersInSync(
                core.countInSyncVoters(commitIndexAtLastCheck), core.countLaggingMembers(commitIndexAtLastCheck));
        commitIndexAtLastCheck = core.isLeaderIn(core.term()) ? core.commitIndex() : 0;
        nextCheckMillis = nowMillis + CHECK_INTERVAL_MILLIS;
        if (current.equals(lastReported)) {
            return Optional.empty();
        }
        lastReported = current;
        return Optional.of(current);
    }

    /** Resets the tracker on becoming leader. The commit index seen as a follower does not count. */
    void reset() {
        commitIndexAtLastCheck = 0;
        nextCheckMillis = Long.MIN_VALUE;
    }
}
