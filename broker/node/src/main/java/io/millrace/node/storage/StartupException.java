package io.millrace.node.storage;

/**
 * An exception that prevents the broker from starting, with exit code 1. The message is a complete explanation for the
 * operator.
 */
public final class StartupException extends RuntimeException {
    public StartupException(String message) {
        super(message, null, false, false);
    }

    public StartupException(String message, Throwable cause) {
        super(message, cause);
    }
}
