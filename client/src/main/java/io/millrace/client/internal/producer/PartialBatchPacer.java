package io.millrace.client.internal.producer;

import java.util.concurrent.TimeUnit;

/**
 * The rule by which a producer sends a partial batch while others of its partition are in flight. Thread-safe.
 *
 * <p>Normally that batch waits, and grows. Over a long distance, the wait would add half a round trip to each record.
 * Only the fastest round trip counts as the distance, and all partitions share one pace, because an overloaded broker
 * is slow too, and must not get many more requests.
 */
final class PartialBatchPacer {
    /** The first requests are slow for other reasons. */
    static final int SAMPLES_MIN = 16;

    /** A larger batch shows a high rate, which needs the window for full batches. */
    static final int BATCH_BYTES_MAX = 16 << 10;

    private static final long ROUND_TRIP_NANOS_MIN = TimeUnit.MILLISECONDS.toNanos(4);
    private static final long SPACING_NANOS_MIN = TimeUnit.MILLISECONDS.toNanos(1);

    private final int partialInFlightMax;
    private long samples;
    private long fastestNanos = Long.MAX_VALUE;
    private long lastSentNanos;
    private volatile boolean isDistant;

    /** @param inFlightMax the size of a partition's window, of which a quarter stays free for full batches */
    PartialBatchPacer(int inFlightMax, long nowNanos) {
        this.partialInFlightMax = inFlightMax * 3 / 4;
        this.lastSentNanos = nowNanos;
    }

    synchronized void onRoundTrip(long nanos) {
        fastestNanos = Math.min(fastestNanos, nanos);
        isDistant = ++samples >= SAMPLES_MIN && fastestNanos >= ROUND_TRIP_NANOS_MIN;
    }

    /** Returns whether such a batch may use {@link #tryAcquire}. This is cheap enough for every record. */
    boolean appliesTo(int batchBytes, int inFlight) {
        return isDistant && batchBytes <= BATCH_BYTES_MAX && inFlight < partialInFlightMax;
    }

    /** Returns whether to send a batch now. This spreads the batches over one round trip. */
    synchronized boolean tryAcquire(long nowNanos) {
        boolean isDue = nowNanos - lastSentNanos >= Math.max(SPACING_NANOS_MIN, fastestNanos / partialInFlightMax);
        if (isDue) {
            lastSentNanos = nowNanos;
        }
        return isDue;
    }
}
