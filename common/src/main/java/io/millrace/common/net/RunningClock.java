package io.millrace.common.net;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * A monotonic clock that stops while this process is paused or starved of CPU time. A failure detector that uses it
 * does not blame other brokers for its own pause. Not thread-safe.
 */
public final class RunningClock {
    private final LongSupplier nanoClock;
    private final long stepNanosMax;
    private long lastNanos;
    private long runningNanos;

    /** @param stepMax the most that the time between two readings counts; the owner must read more often than this */
    public RunningClock(LongSupplier nanoClock, Duration stepMax) {
        this.nanoClock = nanoClock;
        this.stepNanosMax = stepMax.toNanos();
        this.lastNanos = nanoClock.getAsLong();
    }

    /** Returns the running time since this clock was created. */
    public long millis() {
        long nowNanos = nanoClock.getAsLong();
        runningNanos += Math.min(nowNanos - lastNanos, stepNanosMax);
        lastNanos = nowNanos;
        return TimeUnit.NANOSECONDS.toMillis(runningNanos);
    }
}
