package io.millrace.copy;

import com.google.common.util.concurrent.ThreadFactoryBuilder;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import java.util.Collection;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.apache.kafka.common.errors.RetriableException;

/** Threads, waiting and failures, for engines that use blocking calls. */
public final class Tasks {
    private static final int PARALLEL_CALLS = 32;

    private Tasks() {}

    /** Returns the time of a monotonic clock. */
    public static long nowMillis() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    }

    public static void sleep(long millis) {
        try {
            Thread.sleep(millis);
        } catch (InterruptedException e) {
            throw interrupted();
        }
    }

    /** Waits for a result, and throws the original exception of a failure. */
    public static <T> T await(Future<T> future) {
        try {
            return future.get();
        } catch (InterruptedException e) {
            throw interrupted();
        } catch (ExecutionException e) {
            throw causeOf(e);
        }
    }

    /**
     * Like {@link #await(Future)}, but throws a {@link CopyException} with a message at a deadline.
     *
     * @param deadlineMillis a time of {@link #nowMillis}
     */
    public static <T> T await(Future<T> future, long deadlineMillis, String timeoutMessage) {
        try {
            return future.get(deadlineMillis - nowMillis(), TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            throw new CopyException(timeoutMessage);
        } catch (InterruptedException e) {
            throw interrupted();
        } catch (ExecutionException e) {
            throw causeOf(e);
        }
    }

    private static RuntimeException causeOf(ExecutionException e) {
        return e.getCause() instanceof RuntimeException cause ? cause : new IllegalStateException(e);
    }

    /** Returns the text for a warning about an optional step that has failed. After an interrupt, it throws instead. */
    public static String causeUnlessInterrupted(RuntimeException failure) {
        if (Thread.currentThread().isInterrupted()) {
            throw failure;
        }
        return Objects.requireNonNullElse(failure.getMessage(), failure.toString());
    }

    private static CopyException interrupted() {
        Thread.currentThread().interrupt();
        return new CopyException("interrupted");
    }

    /** Returns a pool of daemon threads, which end when they are idle. */
    public static ThreadPoolExecutor newPool(int threads) {
        var factory = new ThreadFactoryBuilder()
                .setNameFormat("millrace-copy-%d")
                .setDaemon(true)
                .build();
        var pool = new ThreadPoolExecutor(
                threads,
                threads,
                10,
                TimeUnit.SECONDS,
                new LinkedBlockingQueue<>(),
                factory,
                new ThreadPoolExecutor.DiscardPolicy());
        pool.allowCoreThreadTimeOut(true);
        return pool;
    }

    /**
     * Runs an action for all items, so that their round trips overlap. It throws the first failure after all have
     * ended.
     */
    public static <T> void inParallel(Collection<T> items, Consumer<T> action) {
        ExecutorService pool = newPool(PARALLEL_CALLS);
        try {
            await(CompletableFuture.allOf(items.stream()
                    .map(item -> CompletableFuture.runAsync(() -> action.accept(item), pool))
                    .toArray(CompletableFuture<?>[]::new)));
        } finally {
            pool.shutdownNow();
        }
    }

    public static boolean hasCode(RuntimeException e, ErrorCode code) {
        return e instanceof MillraceException failure && failure.errorCode() == code;
    }

    /** Returns whether a failure of either client can end by itself. */
    public static boolean isOutage(RuntimeException e) {
        return e instanceof RetriableException
                || (e instanceof MillraceException failure
                        && (failure.isRetriable() || failure.errorCode().isOutcomeUnknown()));
    }

    /** Makes a change. A refusal becomes a problem, but an outage or the end of the session is thrown. */
    public static void unlessRefused(String subject, Collection<String> problems, Runnable change) {
        try {
            change.run();
        } catch (MillraceException | CopyException e) {
            if (isOutage(e)
                    || hasCode(e, ErrorCode.ROLE_CHANGED)
                    || hasCode(e, ErrorCode.CLOSED)
                    || Thread.currentThread().isInterrupted()) {
                throw e;
            }
            problems.add("cannot copy " + subject + ": " + e.getMessage());
        }
    }
}
