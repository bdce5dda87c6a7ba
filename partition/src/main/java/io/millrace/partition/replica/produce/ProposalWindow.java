package io.millrace.partition.replica.produce;

import java.util.Arrays;
import java.util.concurrent.TimeUnit;

/**
 * The limit on a partition's proposals in flight. It allows one proposal for each 0.5 ms of the fastest recent commit.
 * Between distant brokers, a request therefore need not wait for the previous proposal to commit. The limit is at least
 * the configured minimum, and otherwise at most 32. Not thread-safe.
 *
 * <p>A commit is recent if it belongs to one of the last few <em>bursts</em>. A burst ends when no proposal is in
 * flight. Its first proposal has waited for no other one, so queueing cannot enlarge the window, and an overloaded
 * partition still merges its requests. If the followers themselves respond later, for example because the nearest one
 * has failed, the window grows after a few bursts.
 */
final class ProposalWindow {
    /** The window keeps its minimum for this many commits, because the first ones are slow even with near brokers. */
    static final int COMMITS_TO_MEASURE = 64;

    static final int RECENT_BURSTS = 6;

    private static final long NANOS_PER_PROPOSAL = TimeUnit.MICROSECONDS.toNanos(500);
    private static final int SIZE_MAX = 32;

    private final int sizeMin;

    /** The fastest commit of each recent burst, as a ring. */
    private final long[] fastestNanos = new long[RECENT_BURSTS];

    private int burst;
    private long commits;

    ProposalWindow(int sizeMin) {
        this.sizeMin = sizeMin;
        Arrays.fill(fastestNanos, Long.MAX_VALUE);
    }

    /** @param nanos the time from the proposal to its commit */
    void onCommitted(long nanos, boolean endsBurst) {
        commits++;
        fastestNanos[burst] = Math.min(fastestNanos[burst], nanos);
        if (endsBurst) {
            burst = (burst + 1) % RECENT_BURSTS;
            fastestNanos[burst] = Long.MAX_VALUE;
        }
    }

    int size() {
        if (commits < COMMITS_TO_MEASURE) {
            return sizeMin;
        }
        long fastest = Long.MAX_VALUE;
        for (long nanos : fastestNanos) {
            fastest = Math.min(fastest, nanos);
        }
        return (int) Math.max(sizeMin, Math.min(SIZE_MAX, fastest / NANOS_PER_PROPOSAL));
    }
}
