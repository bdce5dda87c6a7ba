package io.millrace.partition.replica;

import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.replica.compaction.ReplicaCompaction;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.model.IdleState;
import java.util.function.Function;
import java.util.function.LongPredicate;

/** The part of a replica that decides whether a summary can stand in for it, and until when. */
final class IdleDetector {
    /** About 35 years. Later deadlines count as never. */
    private static final long HORIZON_MILLIS = 1L << 40;

    private final ReplicaState state;
    private final RetentionEnforcer retention;
    private final ReplicaCompaction compaction;

    IdleDetector(ReplicaState state, RetentionEnforcer retention, ReplicaCompaction compaction) {
        this.state = state;
        this.retention = retention;
        this.compaction = compaction;
    }

    /** Returns whether the replica knows all that a summary contains, and nothing is about to change that. */
    boolean canSummarize() {
        return state.isLogStartOffsetKnown()
                && state.transactions().isPresent()
                && !retention.isBusy()
                && !compaction.isCleaning();
    }

    /** @param nowMillis the cluster's time, or 0 if that is unknown, in which case nothing is due */
    boolean isCleanupDue(long nowMillis, DiskSpace space) {
        boolean decidesRetention = state.isLeader() || space != DiskSpace.NORMAL;
        return nowMillis > 0
                && ((decidesRetention && retention.expiresAt(space, nowMillis).test(nowMillis))
                        || cleansAt(space, nowMillis).test(nowMillis));
    }

    /**
     * Reads the log's state while it is open. Returns a function that completes the summary with the Raft member's
     * state.
     */
    Function<IdleState, ReplicaSummary> summarize(long nowMillis) {
        retention.updateAges(nowMillis);
        long startOffset = state.logStartOffset();
        long endOffset = state.offsets().highWatermark();
        long lastStableOffset = state.lastStableOffset();
        int openTransactions = state.openTransactions();
        long sizeBytes = state.log().sizeBytes();
        long settings = state.spec().cleanupSettings();
        long retentionMillis = firstTime(nowMillis, retention.expiresAt(DiskSpace.NORMAL, nowMillis));
        long cleanupMillis = firstTime(nowMillis, cleansAt(DiskSpace.NORMAL, nowMillis));
        long lowDiskMillis = firstTime(
                nowMillis, cleansAt(DiskSpace.LOW, nowMillis).or(retention.expiresAt(DiskSpace.LOW, nowMillis)));
        return raft -> new ReplicaSummary(
                raft,
                startOffset,
                endOffset,
                lastStableOffset,
                openTransactions,
                sizeBytes,
                settings,
                retentionMillis,
                cleanupMillis,
                lowDiskMillis);
    }

    private LongPredicate cleansAt(DiskSpace space, long nowMillis) {
        return retention.changesSegmentsAt(space).or(compaction.hasWorkAt(space, nowMillis));
    }

    /** Bisects the time with the rules that do the work, so that the deadlines need no second copy of those rules. */
    private static long firstTime(long nowMillis, LongPredicate isDue) {
        long dueMillis = nowMillis + HORIZON_MILLIS;
        if (nowMillis <= 0 || isDue.test(nowMillis)) {
            return ReplicaSummary.OVERDUE;
        } else if (!isDue.test(dueMillis)) {
            return ReplicaSummary.NEVER;
        }
        for (long step = HORIZON_MILLIS / 2; step > 0; step /= 2) {
            dueMillis -= isDue.test(dueMillis - step) ? step : 0;
        }
        return dueMillis;
    }
}
