package io.millrace.errors;

import io.millrace.common.net.ClientText;
import java.util.concurrent.CompletionException;

/**
 * An exception that carries an {@link ApiError} through futures and streams. It has no stack trace, because API errors
 * are expected.
 */
public final class ApiException extends RuntimeException {
    private static final int MESSAGE_LENGTH_MAX = 1_000;

    private final transient ApiError error;

    ApiException(ApiError error) {
        super(null, null, false, false);
        this.error = error;
    }

    /** Built on demand, because an error can list thousands of invalid records. */
    @Override
    public String getMessage() {
        return ClientText.escape(String.valueOf(error), MESSAGE_LENGTH_MAX);
    }

    public ApiError error() {
        return error;
    }

    /** Returns the text of a failure for users. For an API error, {@link #getMessage} has only the record's fields. */
    public static String describe(Throwable thrown) {
        Throwable cause = unwrap(thrown);
        return cause instanceof ApiException expected
                ? expected.error.describe().message()
                : String.valueOf(cause.getMessage());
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
