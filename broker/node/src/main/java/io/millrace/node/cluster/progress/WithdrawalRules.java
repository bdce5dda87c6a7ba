package io.millrace.node.cluster.progress;

import io.millrace.raft.transport.PeerHealth.Status;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The rules by which a broker withdraws from the cluster and returns (docs/dev/storage.md#hung-and-full-disks).
 * Pure, and not thread-safe.
 *
 * <pre>
 *  observation                                                  status
 *  no progress for a third of the timeout                       SLOW
 *  no progress for the timeout, and the others cannot take over STALLED
 *  no progress for the timeout, and the others can take over    WITHDRAWN, until progress has lasted for a while
 *  the others are ahead in the metadata, and it has not         STALE, until it has caught up
 *  advanced for the timeout
 * </pre>
 *
 * <p>The others can take over if the healthy ones are a majority of the metadata voters and at least half of all
 * brokers. A fault that affects most brokers therefore makes none withdraw.
 *
 * <p>A broker with a hung disk still sends heartbeats, so the others would leave its leaderships and the controller
 * with it. To <i>withdraw</i> means that it announces the problem and stops serving clients. The others then treat it
 * as unreachable, and fail over as in a network partition.
 */
final class WithdrawalRules {
    /**
     * The longest probation, in stall timeouts. The probation is the time for which a withdrawn broker must make
     * progress before it returns. It doubles with each repeated withdrawal, so that a disk that hangs again and again
     * does not cause a failover each time.
     */
    private static final int PROBATION_TIMEOUTS_MAX = 12;

    private static final long PROBATION_RESET_MILLIS = 600_000;

    /**
     * The input of one step.
     *
     * @param delayMillis how long the broker has made no progress
     * @param healthy the other brokers that are healthy, with the metadata index that each has applied, or 0
     */
    record Observation(
            long delayMillis,
            long metadataIndex,
            Map<Integer, Long> healthy,
            Set<Integer> voters,
            Set<Integer> brokers) {}

    private final long timeoutMillis;
    private Status status = Status.HEALTHY;
    /** Whether the broker has returned from a withdrawal, but still lacks metadata that the others have. */
    private boolean catchingUp;

    private long probationMillis;
    private long metadataIndex;
    // The last times at which these conditions held.
    private long slowMillis;
    private long neededMillis;
    private long advancingMillis;
    private long withdrawnMillis;

    WithdrawalRules(long timeoutMillis) {
        this.timeoutMillis = timeoutMillis;
    }

    Status status() {
        return status;
    }

    /** Returns whether the broker may serve clients. */
    boolean mayServe() {
        return status != Status.WITHDRAWN && status != Status.STALE && !catchingUp;
    }

    /** Updates the status. Call it several times per second, with a clock that stops while the process is paused. */
    void step(long nowMillis, Observation seen) {
        boolean slow = seen.delayMillis >= timeoutMillis / 3;
        boolean stalled = seen.delayMillis >= timeoutMillis;
        boolean needed = !canTakeOver(seen.healthy.keySet(), seen);
        boolean behind = canTakeOver(ahead(seen), seen);
        slowMillis = slow ? nowMillis : slowMillis;
        neededMillis = needed ? nowMillis : neededMillis;
        if (!behind || seen.metadataIndex != metadataIndex || status == Status.WITHDRAWN) {
            advancingMillis = nowMillis;
        }
        metadataIndex = seen.metadataIndex;

        if (status == Status.WITHDRAWN && (slow || (!needed && nowMillis - slowMillis < probationMillis))) {
            withdrawnMillis = nowMillis;
            catchingUp = true;
        } else if (stalled && nowMillis - neededMillis >= timeoutMillis / 3) {
            // The others must have been healthy for a while. Suppose that shared storage pauses the disks of all
            // brokers, and this one resumes a moment after the others. Without the wait, it would withdraw just before
            // its disk returns.
            withdraw(nowMillis);
        } else if (behind && (status == Status.STALE || nowMillis - advancingMillis >= timeoutMillis)) {
            status = Status.STALE;
        } else {
            status = stalled ? Status.STALLED : slow ? Status.SLOW : Status.HEALTHY;
            catchingUp &= behind;
        }
    }

    private void withdraw(long nowMillis) {
        boolean repeats = probationMillis > 0 && nowMillis - withdrawnMillis < PROBATION_RESET_MILLIS;
        probationMillis =
                repeats ? Math.min(2 * probationMillis, PROBATION_TIMEOUTS_MAX * timeoutMillis) : timeoutMillis;
        status = Status.WITHDRAWN;
        withdrawnMillis = nowMillis;
        catchingUp = true;
    }

    private static Set<Integer> ahead(Observation seen) {
        return seen.healthy.entrySet().stream()
                .filter(peer -> peer.getValue() > seen.metadataIndex)
                .map(Map.Entry::getKey)
                .collect(Collectors.toSet());
    }

    private static boolean canTakeOver(Set<Integer> others, Observation seen) {
        return 2 * seen.voters.stream().filter(others::contains).count() > seen.voters.size()
                && 2 * seen.brokers.stream().filter(others::contains).count() >= seen.brokers.size();
    }
}
