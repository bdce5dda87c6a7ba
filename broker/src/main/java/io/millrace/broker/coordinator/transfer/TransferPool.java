package io.millrace.broker.coordinator.transfer;

import io.millrace.broker.error.ApiError;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

/** The threads that encode or decode records, with a limit on the bytes in progress. Idle threads end. Thread-safe. */
final class TransferPool {
    private static final int THREADS = 2;
    private static final long BYTES_MAX = 32 << 20;

    private final String name;
    private final ThreadPoolExecutor threads;
    private final AtomicLong bytesInProgress = new AtomicLong();

    TransferPool(String name) {
        this.name = name;
        this.threads =
                new ThreadPoolExecutor(THREADS, THREADS, 10, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), task -> {
                    Thread thread = new Thread(task, "millrace-" + name);
                    thread.setDaemon(true);
                    return thread;
                });
        threads.allowCoreThreadTimeOut(true);
    }

    /** Starts a task, and charges the bytes until its stage completes. Fails with OVERLOADED at the limit. */
    <T> CompletionStage<T> submit(long bytes, Supplier<CompletionStage<T>> task) {
        if (bytesInProgress.getAndAdd(bytes) >= BYTES_MAX) {
            bytesInProgress.addAndGet(-bytes);
            return CompletableFuture.failedFuture(
                    new ApiError.Overloaded("the memory of the " + name + " is full", BYTES_MAX).asException());
        }
        return CompletableFuture.supplyAsync(task, threads)
                .thenCompose(stage -> stage)
                .whenComplete((result, thrown) -> bytesInProgress.addAndGet(-bytes));
    }
}
