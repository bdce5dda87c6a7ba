package io.millrace.partition.raft;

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
 *   <li>The leader's log is corrupt ({@link Input.Damaged}), so it can serve and replicate only the intact parts.
 *   <li>The shell requests it ({@link Input.StepAside}) because the disk is full.
 * </ul>
 *
 * <p>A cooldown follows the election and each attempt, so that members in the same condition do not pass leadership
 * back and forth.
 */
final class Succession {
    private static final int REST_ELECTION_TIMEOUTS = 10;

    private final RaftSettings settings;
    private long restUntilMillis;
    private long retryAtMillis;
    /** The number of the last attempt that selected each member. */
    private final Map<NodeId, Integer> asked = new HashMap<>();

    private int attempts;

    /** The commit index that the local disk is expected to reach. */
    private long awaitedIndex;

    private long patientUntilMillis = Long.MAX_VALUE;
    private boolean isLate;

    Succession(RaftSettings settings, long nowMillis) {
        this.settings = settings;
        this.retryAtMillis = nowMillis;
        rest(nowMillis);
    }

    private void rest(long nowMillis) {
        restUntilMillis = nowMillis + REST_ELECTION_TIMEOUTS * settings.electionTimeoutMillisMax();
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
            patientUntilMillis =
                    durableIndex >= commitIndex ? Long.MAX_VALUE : nowMillis + settings.electionTimeoutMillisMax();
        }
        if (nowMillis < patientUntilMillis) {
            return false;
        }
        boolean wasLate = isLate;
        isLate = true;
        patientUntilMillis = nowMillis + settings.heartbeatMillis();
        return wasLate;
    }

    /** Returns the latest time for the next disk check. */
    long deadlineMillis() {
        return patientUntilMillis;
    }

    /**
     * Selects a transfer target, unless the cooldown is active. Candidates are voters that have responded recently and
     * have all committed entries on disk. The least recently selected one is preferred, because earlier targets may
     * have declined.
     */
    Optional<NodeId> heir(long nowMillis, long commitIndex, NavigableMap<NodeId, Progress> voting) {
        return nowMillis < restUntilMillis
                ? Optional.empty()
                : chosen(nowMillis, best(nowMillis, commitIndex, voting, progress -> true));
    }

    /**
     * Selects a target whose log is not corrupt. Such a transfer cannot bounce back, so the cooldown does not apply.
     * The retry delay grows with each failed attempt, for example when the targets' disks are full, because writes are
     * blocked during a transfer.
     */
    Optional<NodeId> soundHeir(long nowMillis, long commitIndex, NavigableMap<NodeId, Progress> voting) {
        return nowMillis < retryAtMillis
                ? Optional.empty()
                : chosen(nowMillis, best(nowMillis, commitIndex, voting, progress -> !progress.isDamaged()));
    }

    private Optional<NodeId> best(
            long nowMillis, long commitIndex, NavigableMap<NodeId, Progress> voting, Predicate<Progress> isSuitable) {
        return voting.entrySet().stream()
                .filter(peer -> isSuitable.test(peer.getValue())
                        && peer.getValue().wasHeardSince(nowMillis - settings.electionTimeoutMillisMin())
                        && peer.getValue().matchIndex() >= commitIndex)
                .map(Map.Entry::getKey)
                .min(Comparator.comparingInt(peer -> asked.getOrDefault(peer, 0)));
    }

    private Optional<NodeId> chosen(long nowMillis, Optional<NodeId> heir) {
        heir.ifPresent(chosen -> {
            asked.put(chosen, ++attempts);
            rest(nowMillis);
            retryAtMillis = nowMillis
                    + (long) Math.min(2 * attempts, REST_ELECTION_TIMEOUTS) * settings.electionTimeoutMillisMax();
        });
        return heir;
    }
}
