package io.millrace.client.internal.consumer;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** A counting signal on which one thread can wait without missing events that occur before it starts waiting. */
final class Signal {
    private long count;
    private boolean woken;

    /** Returns how often the signal has been raised. */
    synchronized long count() {
        return count;
    }

    synchronized void raise() {
        count++;
        notifyAll();
    }

    /** Ends the current wait, or the next one if no thread is waiting. */
    synchronized void wakeup() {
        woken = true;
        notifyAll();
    }

    /**
     * Waits until the signal has been raised more than {@code lastCount} times.
     *
     * @return false if the deadline passed or {@link #wakeup} was called instead; {@link #takeWakeup} distinguishes the
     *     two
     * @throws MillraceException INTERRUPTED if the thread is interrupted
     */
    synchronized boolean await(long lastCount, long deadlineNanos) {
        try {
            while (count == lastCount && !woken) {
                long remainingNanos = deadlineNanos - System.nanoTime();
                if (remainingNanos <= 0) {
                    return false;
                }
                TimeUnit.NANOSECONDS.timedWait(this, Math.max(remainingNanos, 1_000_000));
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new MillraceException(ErrorCode.INTERRUPTED, "interrupted while waiting for records", Map.of());
        }
        return count != lastCount;
    }

    /** Returns whether a wakeup is pending, and clears it. */
    synchronized boolean takeWakeup() {
        boolean wasWoken = woken;
        woken = false;
        return wasWoken;
    }
}
