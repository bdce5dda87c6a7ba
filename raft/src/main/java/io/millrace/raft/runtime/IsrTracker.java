package io.millrace.raft.runtime;

import io.millrace.raft.core.RaftCore;
import io.millrace.raft.model.NodeId;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * A leader's count of the members that keep up closely during one term, for {@code min.insync.replicas} and for
 * balancing. Once per second it raises the match index that counts as in sync to the commit index of one second earlier. This is
 * stricter than {@link InSyncSet}, because a commit does not wait for all in-sync replicas as it does in Kafka.
 *
 * <p>A reachable voter that is not in sync is <em>awaited</em> at first, so that writes wait for it instead of failing.
 * That applies to every follower after an election, and to one that has stopped and must open its log again.
 */
final class IsrTracker {
    /** Half of the default request timeout, so that a waiting write gets a definite error. */
    static final long AWAIT_MILLIS_MAX = 5_000;

    private static final long SAMPLE_INTERVAL_MILLIS = 1_000;

    /** The voters that are not in sync, each with the time at which that was first seen. */
    private final Map<NodeId, Long> missingSinceMillis = new HashMap<>();

    private Optional<RaftEvent.MembersInSync> lastReported = Optional.empty();
    private long requiredIndex;
    private long sampledCommitIndex;
    private long nextSampleMillis = Long.MIN_VALUE;
    private int lagging;

    /** Returns whether the last check found that this voter was not in sync. */
    boolean isMissing(NodeId voter) {
        return missingSinceMillis.containsKey(voter);
    }

    /** Returns the counts if they have changed. */
    Optional<RaftEvent.MembersInSync> check(RaftCore leader, long nowMillis) {
        // A quiesced group has no timers, so this may be its last check.
        if (nowMillis >= nextSampleMillis || leader.isQuiesced()) {
            requiredIndex = sampledCommitIndex;
            sampledCommitIndex = leader.commitIndex();
            nextSampleMillis = nowMillis + SAMPLE_INTERVAL_MILLIS;
            lagging = leader.countLaggingMembers(requiredIndex);
        }
        var voters = leader.membership().voters();
        missingSinceMillis.keySet().retainAll(voters);
        int awaited = 0;
        for (NodeId voter : voters) {
            if (leader.isInSync(voter, requiredIndex)) {
                missingSinceMillis.remove(voter);
            } else {
                long sinceMillis = missingSinceMillis.computeIfAbsent(voter, any -> nowMillis);
                if (!leader.isUnreachable(voter) && nowMillis - sinceMillis < AWAIT_MILLIS_MAX) {
                    awaited++;
                }
            }
        }
        int inSync = voters.size() - missingSinceMillis.size();
        var current = Optional.of(new RaftEvent.MembersInSync(inSync, awaited, lagging));
        if (current.equals(lastReported)) {
            return Optional.empty();
        }
        lastReported = current;
        return current;
    }
}
