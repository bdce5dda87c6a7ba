package io.millrace.client.internal.network;

import io.millrace.client.common.MillraceException;

/** Methods that derive one {@link MillraceException} from another, which becomes the cause. */
public final class ClientErrors {
    private ClientErrors() {}

    /** Returns a copy of the last attempt's error. Its outcome is unknown if that of any attempt was. */
    public static MillraceException afterAttempts(MillraceException last, String message, boolean anyOutcomeUnknown) {
        return copy(last, message, last.isOutcomeUnknown() || anyOutcomeUnknown);
    }

    /** Returns a copy of the error for a request that was never sent, and was therefore definitely not applied. */
    public static MillraceException notSent(MillraceException error) {
        return copy(error, String.valueOf(error.getMessage()), false);
    }

    /** Returns a copy of an asynchronous error with the calling thread's stack trace. */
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
