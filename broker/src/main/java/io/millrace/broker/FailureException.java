package io.millrace.broker;

import java.util.concurrent.CompletionException;

/**
 * An exception that carries an {@link Failure} through futures and streams. It has no stack trace, because API errors
 * are expected.
 */
public final class FailureException extends RuntimeException {
    private final transient Failure failure;

    FailureException(Failure failure) {
        super(failure.toString(), null, false, false);
        this.failure = failure;
    }

    public Failure failure() {
        return failure;
    }

    /** Returns the cause inside any {@code CompletionException} wrappers. */
    public static Throwable unwrap(Throwable thrown) {
        Throwable cause = thrown;
        while (cause instanceof CompletionException && cause.getCause() != null) {
            cause = cause.getCause();
        }
        return cause;
    }
}
