package io.millrace.raft.runtime;

import io.millrace.common.pacing.TokenBucket;
import java.time.Duration;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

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
    private static final Duration BURST = Duration.ofMillis(100);

    private final LongSupplier rate;

    /** Null while the rate is unlimited. */
    private @Nullable TokenBucket bucket;

    private long refundedBytes;
    private long latestMillis = Long.MIN_VALUE;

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
            bucket = null;
            return 0;
        }
        latestMillis = Math.max(latestMillis, nowMillis);
        if (bucket == null) {
            bucket = new TokenBucket(bytesPerSecond, BURST, () -> latestMillis * 1_000_000).drained();
        }
        bucket.setRate(bytesPerSecond);
        long waitMillis = (long) Math.ceil(bucket.nanosUntilRepaid() / 1e6);
        bucket.charge(bytes);
        return waitMillis;
    }

    long bytesPerSecond() {
        return rate.getAsLong();
    }

    /** Refunds bytes that were reserved but not sent. A negative value charges for extra bytes. */
    synchronized void refund(long bytes) {
        if (bucket != null && bytes < 0) {
            bucket.charge(-bytes);
        } else if (bucket != null) {
            bucket.refund(bytes);
        }
        refundedBytes += bytes;
    }

    /** Returns the total refunded so far. Refunds shorten the wait of queued senders. */
    synchronized long refundedBytes() {
        return refundedBytes;
    }
}
