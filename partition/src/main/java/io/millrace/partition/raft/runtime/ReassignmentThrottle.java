package io.millrace.partition.raft.runtime;

import java.util.function.LongSupplier;

/**
 * A broker-wide limit on the bytes per second that leaders send to catching-up members. It keeps reassignments from
 * starving clients and voting followers, which are never throttled.
 *
 * <p>It is a token bucket whose balance may go negative. A sender reserves the most it might send and waits until all
 * earlier reservations are paid off, so senders proceed in FIFO order. Unused bytes are refunded. The rate may change
 * at any time. Shared by all replicas; callers supply the time.
 */
public final class ReassignmentThrottle {
    /** The rate that disables throttling. */
    public static final long UNLIMITED = 0;

    /** How much unused capacity may accumulate. This compensates for timers that fire a few milliseconds late. */
    private static final long BURST_MILLIS_MAX = 100;

    private final LongSupplier rate;
    private double balanceBytes;
    private long refundedBytes;
    private long lastRefillMillis = Long.MIN_VALUE;

    /**
     * Creates a throttle.
     *
     * @param rate bytes per second or {@link #UNLIMITED}; read on every use
     */
    public ReassignmentThrottle(LongSupplier rate) {
        this.rate = rate;
    }

    /**
     * Reserves bytes for a send.
     *
     * @param nowMillis the time on a monotonic clock
     * @return the milliseconds to wait before sending
     */
    synchronized long reserve(long bytes, long nowMillis) {
        long bytesPerSecond = rate.getAsLong();
        if (bytesPerSecond == UNLIMITED) {
            balanceBytes = 0;
            lastRefillMillis = Math.max(lastRefillMillis, nowMillis);
            return 0;
        }
        if (lastRefillMillis != Long.MIN_VALUE) {
            double refillBytes = Math.max(0, nowMillis - lastRefillMillis) * (bytesPerSecond / 1000.0);
            balanceBytes = Math.min(balanceBytes + refillBytes, BURST_MILLIS_MAX * (bytesPerSecond / 1000.0));
        }
        lastRefillMillis = Math.max(lastRefillMillis, nowMillis);
        long waitMillis = balanceBytes >= 0 ? 0 : (long) Math.ceil(-balanceBytes * 1000 / bytesPerSecond);
        balanceBytes -= bytes;
        return waitMillis;
    }

    long bytesPerSecond() {
        return rate.getAsLong();
    }

    /** Refunds bytes that were reserved but not sent. A negative value charges for extra bytes. */
    synchronized void refund(long bytes) {
        balanceBytes += bytes;
        refundedBytes += bytes;
    }

    /** Returns the total refunded so far. Refunds shorten the wait of queued senders. */
    synchronized long refundedBytes() {
        return refundedBytes;
    }
}
