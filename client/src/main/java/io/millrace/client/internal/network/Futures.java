package io.millrace.client.internal.network;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.protocol.record.CompressionUnavailableException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** Helpers for the client's futures. */
public final class Futures {
    private Futures() {}

    /**
     * Blocks until the future completes and returns its result.
     *
     * @throws MillraceException if the future failed, or INTERRUPTED if the thread is interrupted
     */
    public static <T> T await(CompletableFuture<T> future) {
        try {
            return future.get();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new MillraceException(
                    ErrorCode.INTERRUPTED, "interrupted while waiting for the call to complete", Map.of());
        } catch (ExecutionException e) {
            throw ClientErrors.withCallerStack(unwrap(e));
        }
    }

    /**
     * Waits until a future is done, whether it succeeds or fails. An interrupt does not end the wait, and stays
     * pending.
     *
     * @return false after the timeout
     */
    public static boolean awaitDone(CompletableFuture<?> future, Duration timeout) {
        return future.handle((value, thrown) -> true)
                .completeOnTimeout(false, timeout.toNanos(), TimeUnit.NANOSECONDS)
                .join();
    }

    /**
     * Registers callbacks for success and failure. They run on the thread that completes the future, or on the calling
     * thread if it is already complete.
     */
    @SuppressWarnings("FutureReturnValueIgnored") // Both outcomes are handled.
    public static <T> void onComplete(
            CompletableFuture<T> future, Consumer<? super T> onSuccess, Consumer<MillraceException> onFailure) {
        future.whenComplete((value, thrown) -> {
            if (thrown == null) {
                onSuccess.accept(value);
            } else {
                onFailure.accept(unwrap(thrown));
            }
        });
    }

    /** Unwraps the cause of a failed future and converts it to a {@link MillraceException}. */
    public static MillraceException unwrap(Throwable thrown) {
        Throwable cause = thrown;
        while ((cause instanceof CompletionException || cause instanceof ExecutionException)
                && cause.getCause() != null) {
            cause = cause.getCause();
        }
        if (cause instanceof MillraceException failure) {
            return failure;
        }
        if (cause instanceof CompressionUnavailableException) {
            return new MillraceException(
                    ErrorCode.COMPRESSION_UNAVAILABLE,
                    String.valueOf(cause.getMessage()),
                    Map.of(),
                    false,
                    null,
                    cause);
        }
        return new MillraceException(
                ErrorCode.INTERNAL_ERROR, "internal client error: " + cause, Map.of(), true, null, cause);
    }
}
