package io.millrace.client.internal.util;

import java.time.Duration;

/** The client's clocks and scheduler. They are injected so that tests can control time. */
public interface Timers {
    /** Returns a monotonic time in nanoseconds, for measuring intervals only. */
    long nanoTime();

    /** Returns the wall-clock time in milliseconds since the Unix epoch. */
    long currentTimeMillis();

    /**
     * Runs the task once after the delay, on one of the client's threads. Tasks that are still pending when the client
     * closes are dropped.
     */
    void schedule(Duration delay, Runnable task);
}
