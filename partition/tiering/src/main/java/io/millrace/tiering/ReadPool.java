package io.millrace.tiering;

import io.millrace.common.dispatch.FairExecutor;
import io.millrace.common.dispatch.Tenant;
import io.millrace.partition.replica.remote.DamagedObjectException;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;

/**
 * The thread pool for remote reads, which topics share fairly. Thread-safe.
 *
 * <p>A fetch of several partitions waits for its slowest read, so a store that hangs would also delay local records.
 * After one read has timed out, the pool therefore fails new reads immediately. It runs one of them at a time in the
 * background as a probe, and accepts reads again as soon as the store responds.
 */
final class ReadPool {
    private static final int THREADS = 16;
    private static final int PENDING_MAX = 10_000;

    final LongAdder failures = new LongAdder();
    private final Executor executor = new FairExecutor("remote-read", THREADS);
    private final Semaphore pending = new Semaphore(PENDING_MAX);
    private final AtomicBoolean isProbing = new AtomicBoolean();
    private final ScheduledExecutorService timer;
    private final Duration timeout;
    private final String url;
    private volatile boolean isStalled;

    ReadPool(String url, Duration timeout, ScheduledExecutorService timer) {
        this.url = url;
        this.timeout = timeout;
        this.timer = timer;
    }

    <T> CompletableFuture<T> submit(String topic, Callable<T> read) {
        CompletableFuture<T> result = start(topic, read);
        var _ = result.whenComplete((value, failure) -> failures.add(failure == null ? 0 : 1));
        return result;
    }

    private <T> CompletableFuture<T> start(String topic, Callable<T> read) {
        Executor threads = new Tenant(topic).on(executor);
        if (isStalled) {
            if (isProbing.compareAndSet(false, true)) {
                threads.execute(() -> {
                    run(read, new CompletableFuture<>());
                    isProbing.set(false);
                });
            }
            return CompletableFuture.failedFuture(timedOut());
        } else if (!pending.tryAcquire()) {
            return CompletableFuture.failedFuture(
                    new IOException(PENDING_MAX + " reads are already waiting for " + url + ". Retry later"));
        }
        CompletableFuture<T> result = new CompletableFuture<>();
        Future<?> deadline = timer.schedule(
                () -> {
                    isStalled = true;
                    result.completeExceptionally(timedOut());
                },
                timeout.toMillis(),
                TimeUnit.MILLISECONDS);
        threads.execute(() -> {
            if (!result.isDone()) {
                run(read, result);
            }
            deadline.cancel(false);
            pending.release();
        });
        return result;
    }

    private <T> void run(Callable<T> read, CompletableFuture<T> result) {
        try {
            T value = read.call();
            isStalled = false;
            result.complete(value);
        } catch (Exception | OutOfMemoryError e) {
            if (e instanceof DamagedObjectException) {
                isStalled = false;
            }
            result.completeExceptionally(e);
        }
    }

    private IOException timedOut() {
        return new IOException("a read from " + url + " took more than " + timeout.toMillis()
                + " ms. Check the store and the network");
    }
}
