package io.millrace.client.internal.network;

import io.millrace.client.common.FailureReason;
import io.millrace.client.common.MillraceException;
import io.millrace.protocol.record.CompressionUnavailableException;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;

/** Waiting for what the client does on its own threads. */
public final class Futures {
    private Futures() {}

    /**
     * The result, once it is there.
     *
     * @throws MillraceException the failure, or INTERRUPTED
     */
    public static <T> T await(CompletableFuture<T> future) {
        try {
            return future.get();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new MillraceException(FailureReason.INTERRUPTED, "interrupted while waiting", Map.of());
        } catch (ExecutionException e) {
            throw ClientErrors.withCallerStack(failure(e));
        }
    }

    /** Goes on with the result, or with the failure; on whichever thread has it. */
    @SuppressWarnings("FutureReturnValueIgnored") // Both outcomes are taken care of.
    public static <T> void then(
            CompletableFuture<T> future, Consumer<? super T> onSuccess, Consumer<MillraceException> onFailure) {
        future.whenComplete((value, thrown) -> {
            if (thrown == null) {
                onSuccess.accept(value);
            } else {
                onFailure.accept(failure(thrown));
            }
        });
    }

    /** What is inside the wrappers that futures put around a failure. */
    public static MillraceException failure(Throwable thrown) {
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
                    FailureReason.COMPRESSION_UNAVAILABLE,
                    String.valueOf(cause.getMessage()),
                    Map.of(),
                    false,
                    null,
                    cause);
        }
        return new MillraceException(
                FailureReason.INTERNAL_FAULT, "a fault of the client: " + cause, Map.of(), true, null, cause);
    }
}
