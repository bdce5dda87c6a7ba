package io.millrace.node.security.quota;

import io.millrace.common.dispatch.Tenant;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/** The clock and the timers of the quotas. Thread-safe. */
public interface QuotaScheduler {
    /** Returns the time of a monotonic clock. */
    long nanoTime();

    /** Runs a task after a delay, and never within this call. */
    void schedule(long delayNanos, Runnable task);

    /** Returns a scheduler on the system clock, whose tasks run on the executor as the current tenant. */
    static QuotaScheduler system(Executor executor) {
        return new QuotaScheduler() {
            @Override
            public long nanoTime() {
                return System.nanoTime();
            }

            @Override
            public void schedule(long delayNanos, Runnable task) {
                CompletableFuture.delayedExecutor(
                                delayNanos,
                                TimeUnit.NANOSECONDS,
                                Tenant.current().on(executor))
                        .execute(task);
            }
        };
    }
}
