package io.millrace.partition.replica;

import io.millrace.partition.raft.RaftCore;
import java.util.Optional;

/**
 * Tracks the in-sync replicas of a group. Once per second it checks which members have everything that the leader had
 * committed one second earlier.
 */
final class InSyncWatch {
    private static final long LOOK_EVERY_MILLIS = 1_000;

    /** The last result reported. */
    private RaftEvent.MembersInSync told = new RaftEvent.MembersInSync(0, 0);

    private long committedAtLastLook;
    private long lookAgainMillis = Long.MIN_VALUE;

    /**
     * Returns the in-sync counts if they have changed. A quiesced group has no timers, so it is checked one last time
     * regardless of the interval.
     */
    Optional<RaftEvent.MembersInSync> look(RaftCore core, long nowMillis) {
        if (nowMillis < lookAgainMillis && !core.isQuiesced()) {
            return Optional.empty();
        }
        var found = new RaftEvent.MembersInSync(
                core.countInSyncVoters(committedAtLastLook), core.countLaggingMembers(committedAtLastLook));
        committedAtLastLook = core.isLeaderIn(core.term()) ? core.commitIndex() : 0;
        lookAgainMillis = nowMillis + LOOK_EVERY_MILLIS;
        if (found.equals(told)) {
            return Optional.empty();
        }
        told = found;
        return Optional.of(found);
    }

    /** Resets the tracker on becoming leader. The commit index seen as a follower does not count. */
    void restart() {
        committedAtLastLook = 0;
        lookAgainMillis = Long.MIN_VALUE;
    }
}
