package io.millrace.client.internal.util;

import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/**
 * Timers based on the system clocks. One thread waits for deadlines, and expired tasks run on the client's executor.
 */
public final class SystemTimers implements Timers, AutoCloseable {
    private final Executor executor;
    private final ScheduledThreadPoolExecutor timer;

    public SystemTimers(Executor executor) {
        this.executor = executor;
        timer = new ScheduledThreadPoolExecutor(
                1, ClientThreads.named("millrace-client-timer"), new ThreadPoolExecutor.DiscardPolicy());
        timer.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
    }

    @Override
    public long nanoTime() {
        return System.nanoTime();
    }

    @Override
    public long currentTimeMillis() {
        return System.currentTimeMillis();
    }

    @Override
    @SuppressWarnings("FutureReturnValueIgnored") // The task handles its own errors.
    public void schedule(Duration delay, Runnable task) {
        timer.schedule(() -> executor.execute(task), delay.toNanos(), TimeUnit.NANOSECONDS);
    }

    @Override
    public void close() {
        timer.shutdown();
    }
}
