package io.millrace.raft.log;

import org.jspecify.annotations.Nullable;

/** Thrown when the log is closed. The component that closed the log reports the reason. */
public final class LogClosedException extends EntriesUnavailableException {
    private static final long serialVersionUID = 1;

    LogClosedException(String message) {
        super(message);
    }

    /** Returns whether the failure or one of its causes is a {@code LogClosedException}. */
    public static boolean isCauseOf(@Nullable Throwable failure) {
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof LogClosedException) {
                return true;
            }
        }
        return false;
    }
}
