package io.millrace.raft.leader;

import io.millrace.raft.message.Input;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.RaftSettings;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * The policy for automatic leadership transfers, which decides when another member can serve the group better and
 * selects the target. A transfer is always safe (§3.10), so the policy only decides whether it is worthwhile. There are
 * three triggers:
 *
 * <ul>
 *   <li>The leader's disk is slow: committed entries are not on its own disk after an election timeout. The group would
 *       soon stall, because a leader stops accepting writes when its disk falls behind.
 *   <li>The leader's log is corrupt ({@link Input.LogCorrupted}), so it can serve and replicate only the intact parts.
 *   <li>The shell requests it ({@link Input.YieldLeadership}) because the disk is full.
 * </ul>
 *
 * <p>A cooldown follows the election and each attempt, so that members in the same condition do not pass leadership
 * back and forth. It does not apply to a full disk, because a member whose disk is full refuses a transfer.
 */
final class LeaderTransferPolicy {
    private static final int COOLDOWN_ELECTION_TIMEOUTS = 10;

    private final RaftSettings settings;
    private long cooldownUntilMillis;
    private long retryAtMillis;
    /** The number of the last attempt that selected each member. */
    private final Map<NodeId, Integer> lastAttempts = new HashMap<>();

    private int attempts;

    /** The commit index that the local disk is expected to reach. */
    private long awaitedIndex;

    private long diskDeadlineMillis = Long.MAX_VALUE;
    private boolean isLate;

    LeaderTransferPolicy(RaftSettings settings, long nowMillis) {
        this.settings = settings;
        this.retryAtMillis = nowMillis;
        startCooldown(nowMillis);
    }

    private void startCooldown(long nowMillis) {
        cooldownUntilMillis = nowMillis + COOLDOWN_ELECTION_TIMEOUTS * settings.electionTimeoutMillisMax();
    }

    /**
     * Returns whether the local disk is too slow, based on this check and earlier ones. It must be late in two
     * consecutive checks. If the whole process was paused, the disk's report may be queued right behind the first
     * check.
     */
    boolean isDiskTooSlow(long nowMillis, long commitIndex, long durableIndex) {
        if (durableIndex >= awaitedIndex) {
            awaitedIndex = commitIndex;
            isLate = false;
            diskDeadlineMillis =
                    durableIndex >= commitIndex ? Long.MAX_VALUE : nowMillis + settings.electionTimeoutMillisMax();
        }
        if (nowMillis < diskDeadlineMillis) {
            return false;
        }
        boolean wasLate = isLate;
        isLate = true;
        diskDeadlineMillis = nowMillis + settings.heartbeatMillis();
        return wasLate;
    }

    /** Returns the latest time for the next disk check. */
    long deadlineMillis() {
        return diskDeadlineMillis;
    }

    /**
     * Selects a transfer target, unless the cooldown is active. Candidates are voters that have responded recently and
     * have all committed entries on disk. The least recently selected one is preferred, because earlier targets may
     * have declined.
     */
    Optional<NodeId> selectTarget(long nowMillis, long commitIndex, NavigableMap<NodeId, Progress> voters) {
        return nowMillis < cooldownUntilMillis
                ? Optional.empty()
                : recordAttempt(nowMillis, bestCandidate(nowMillis, commitIndex, voters, progress -> true));
    }

    /**
     * Selects a target whose log is not corrupt. Such a transfer cannot bounce back, so the cooldown does not apply.
     * The retry delay grows with each failed attempt, for example when the targets' disks are full, because writes are
     * blocked during a transfer.
     */
    Optional<NodeId> selectHealthyTarget(long nowMillis, long commitIndex, NavigableMap<NodeId, Progress> voters) {
        return nowMillis < retryAtMillis
                ? Optional.empty()
                : recordAttempt(
                        nowMillis,
                        bestCandidate(nowMillis, commitIndex, voters, progress -> !progress.isRebuildRequested()));
    }

    private Optional<NodeId> bestCandidate(
            long nowMillis, long commitIndex, NavigableMap<NodeId, Progress> voters, Predicate<Progress> isSuitable) {
        return voters.entrySet().stream()
                .filter(peer -> isSuitable.test(peer.getValue())
                        && peer.getValue().wasActiveSince(nowMillis - settings.electionTimeoutMillisMin())
                        && peer.getValue().matchIndex() >= commitIndex)
                .map(Map.Entry::getKey)
                .min(Comparator.comparingInt(peer -> lastAttempts.getOrDefault(peer, 0)));
    }

    private Optional<NodeId> recordAttempt(long nowMillis, Optional<NodeId> target) {
        target.ifPresent(chosen -> {
            lastAttempts.put(chosen, ++attempts);
            startCooldown(nowMillis);
            retryAtMillis = nowMillis
                    + (long) Math.min(2 * attempts, COOLDOWN_ELECTION_TIMEOUTS) * settings.electionTimeoutMillisMax();
        });
        return target;
    }
}
