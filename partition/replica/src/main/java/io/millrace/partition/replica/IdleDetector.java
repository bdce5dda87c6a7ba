package io.millrace.partition.replica;

import io.millrace.partition.replica.api.ReplicaSummary;
import io.millrace.partition.replica.compaction.ReplicaCompaction;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.passivation.IdleState;
import java.util.function.Function;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;

/** The part of a replica that decides whether it has been idle for long enough to passivate, and until when. */
final class IdleDetector {
    /** About 35 years. Later deadlines count as never. */
    private static final long HORIZON_MILLIS = 1L << 40;

    private final ReplicaState state;
    private final RetentionEnforcer retention;
    private final ReplicaCompaction compaction;
    private final LongSupplier monotonicMillis;

    // Cached reads bypass the replica, so use is detected by comparing counters between checks.
    private long seenBytes;
    private long seenLedIndex;
    private long lastUseMillis = Long.MIN_VALUE / 2;

    IdleDetector(
            ReplicaState state,
            RetentionEnforcer retention,
            ReplicaCompaction compaction,
            LongSupplier monotonicMillis) {
        this.state = state;
        this.retention = retention;
        this.compaction = compaction;
        this.monotonicMillis = monotonicMillis;
    }

    /**
     * Returns whether no client has used the replica for this long. A follower counts only reads, because it stops only
     * after its leader has reported that there are no writes.
     */
    boolean isUnusedFor(long millis) {
        long ledIndex = state.isLeader() ? state.commitIndex() : seenLedIndex;
        // Rejected writes count too, because a new leader would forget that it has seen their first attempts.
        long bytes = state.load().bytesIn() + state.load().bytesOut();
        if (ledIndex != seenLedIndex || bytes != seenBytes) {
            seenLedIndex = ledIndex;
            seenBytes = bytes;
            lastUseMillis = monotonicMillis.getAsLong();
        }
        return monotonicMillis.getAsLong() - lastUseMillis >= millis;
    }

    /** Returns whether a summary can stand in for the replica, and no cleanup is due. */
    boolean hasNoWork(long nowMillis, DiskSpace space) {
        boolean decidesRetention = state.isLeader() || space != DiskSpace.NORMAL;
        return nowMillis > 0
                && state.isLogStartOffsetKnown()
                && state.transactions().isPresent()
                && state.openTransactions() == 0
                && state.manifest() == null
                && !retention.isBusy()
                && !(decidesRetention && retention.expiresAt(space, nowMillis).test(nowMillis))
                && !cleansAt(space, nowMillis).test(nowMillis);
    }

    /**
     * Reads the log's state while it is open. Returns a function that completes the summary with the Raft member's
     * state.
     */
    Function<IdleState, ReplicaSummary> summarize(long nowMillis) {
        retention.updateAges(nowMillis);
        long startOffset = state.logStartOffset();
        long endOffset = state.offsets().highWatermark();
        long sizeBytes = state.log().sizeBytes();
        long settings = state.spec().cleanupSettings();
        long retentionMillis = firstTime(nowMillis, retention.expiresAt(DiskSpace.NORMAL, nowMillis));
        long cleanupMillis = firstTime(nowMillis, cleansAt(DiskSpace.NORMAL, nowMillis));
        long lowDiskMillis = firstTime(
                nowMillis, cleansAt(DiskSpace.LOW, nowMillis).or(retention.expiresAt(DiskSpace.LOW, nowMillis)));
        return raft -> new ReplicaSummary(
                raft, startOffset, endOffset, sizeBytes, settings, retentionMillis, cleanupMillis, lowDiskMillis);
    }

    private LongPredicate cleansAt(DiskSpace space, long nowMillis) {
        return retention.changesSegmentsAt(space).or(compaction.hasWorkAt(space, nowMillis));
    }

    /** Bisects the time with the rules that do the work, so that the deadlines need no second copy of those rules. */
    private static long firstTime(long nowMillis, LongPredicate isDue) {
        long dueMillis = nowMillis + HORIZON_MILLIS;
        if (!isDue.test(dueMillis)) {
            return ReplicaSummary.NEVER;
        }
        for (long step = HORIZON_MILLIS / 2; step > 0; step /= 2) {
            dueMillis -= isDue.test(dueMillis - step) ? step : 0;
        }
        return dueMillis;
    }
}
