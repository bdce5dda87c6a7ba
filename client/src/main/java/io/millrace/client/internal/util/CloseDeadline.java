package io.millrace.client.internal.util;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The deadline of one call of {@code close}, which all of its steps share. Running handlers get two thirds of the time.
 * A handler that hangs would otherwise leave none for committing the work of the others. Immutable.
 */
public final class CloseDeadline {
    private final long handlersEndNanos;
    private final long endNanos;

    private CloseDeadline(long handlersEndNanos, long endNanos) {
        this.handlersEndNanos = handlersEndNanos;
        this.endNanos = endNanos;
    }

    /** Starts a timeout now. A negative one counts as zero. */
    public static CloseDeadline after(Duration timeout) {
        long nanos = timeout.isNegative() ? 0 : Durations.bounded(timeout).toNanos();
        long nowNanos = System.nanoTime();
        return new CloseDeadline(nowNanos + nanos / 3 * 2, nowNanos + nanos);
    }

    /** Returns the earlier deadline, so that closing again cannot extend the wait. */
    public CloseDeadline orEarlier(@Nullable CloseDeadline other) {
        return other != null && other.endNanos - endNanos < 0 ? other : this;
    }

    /** Returns the time until running handlers are interrupted, or zero. */
    public Duration remainingForHandlers() {
        return until(handlersEndNanos);
    }

    /** Returns the time until closing must end, or zero. */
    public Duration remaining() {
        return until(endNanos);
    }

    /** Returns the timeout of one step, shortened to the remaining time. */
    public Duration limit(Duration timeout) {
        Duration remaining = remaining();
        return remaining.compareTo(timeout) < 0 ? remaining : timeout;
    }

    private static Duration until(long nanos) {
        return Duration.ofNanos(Math.max(0, nanos - System.nanoTime()));
    }
}
