package io.millrace.broker.error;

import java.util.concurrent.CompletionException;

/**
 * An exception that carries an {@link ApiError} through futures and streams. It has no stack trace, because API errors
 * are expected.
 */
public final class ApiException extends RuntimeException {
    private final transient ApiError error;

    ApiException(ApiError error) {
        super(error.toString(), null, false, false);
        this.error = error;
    }

    public ApiError error() {
        return error;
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
