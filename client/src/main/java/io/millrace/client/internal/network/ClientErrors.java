package io.millrace.client.internal.network;

import io.millrace.client.common.MillraceException;

/** Methods that derive one {@link MillraceException} from another, which becomes the cause. */
public final class ClientErrors {
    private ClientErrors() {}

    /** Returns the error as the result of several attempts, any of which may have had an unknown outcome. */
    public static MillraceException afterAttempts(MillraceException last, String message, boolean anyOutcomeUnknown) {
        return copy(last, message, last.isOutcomeUnknown() || anyOutcomeUnknown);
    }

    /** Returns the error for a request that it prevented from being sent, and whose outcome is therefore known. */
    public static MillraceException notSent(MillraceException error) {
        return copy(error, String.valueOf(error.getMessage()), false);
    }

    /** Returns the error with the stack trace of the current thread, which waited for it. */
    public static MillraceException withCallerStack(MillraceException error) {
        return copy(error, String.valueOf(error.getMessage()), error.isOutcomeUnknown());
    }

    private static MillraceException copy(MillraceException error, String message, boolean outcomeUnknown) {
        return new MillraceException(
                error.errorCode(),
                message,
                error.metadata(),
                outcomeUnknown,
                error.retryDelay().orElse(null),
                error);
    }
}
