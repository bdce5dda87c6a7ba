package io.millrace.broker.data;

/**
 * An exception that prevents the broker from starting, with exit code 1. The message is a complete explanation for the
 * operator.
 */
public final class RefusedException extends RuntimeException {
    public RefusedException(String message) {
        super(message, null, false, false);
    }

    public RefusedException(String message, Throwable cause) {
        super(message, cause);
    }
}
