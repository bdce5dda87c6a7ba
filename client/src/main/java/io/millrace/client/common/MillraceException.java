package io.millrace.client.common;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A call failed, after all retries that its time allowed. Says why, with the data to act on, and whether the request may
 * have been applied all the same.
 */
public final class MillraceException extends RuntimeException {
    private final FailureReason reason;
    private final Map<String, String> metadata;
    private final boolean outcomeUnknown;
    private final @Nullable Duration retryDelay;

    /**
     * Creates an exception without a cause. The reason determines whether the outcome is unknown.
     *
     * @param reason the error code
     * @param message a description for people
     * @param metadata details of the error, by name; copied
     */
    public MillraceException(FailureReason reason, String message, Map<String, String> metadata) {
        this(reason, message, metadata, reason.isOutcomeUnknown(), null, null);
    }

    /**
     * Creates an exception.
     *
     * @param reason the error code
     * @param message a description for people
     * @param metadata details of the error, by name; copied
     * @param outcomeUnknown whether the request may have been applied
     * @param retryDelay the backoff that the broker requested, or null
     * @param cause the cause, or null
     */
    public MillraceException(
            FailureReason reason,
            String message,
            Map<String, String> metadata,
            boolean outcomeUnknown,
            @Nullable Duration retryDelay,
            @Nullable Throwable cause) {
        super(message, cause);
        this.reason = reason;
        this.metadata = Map.copyOf(metadata);
        this.outcomeUnknown = outcomeUnknown;
        this.retryDelay = retryDelay;
    }

    /** Why the last attempt failed. */
    public FailureReason reason() {
        return reason;
    }

    /** What belongs to the reason: the leader, the valid range, the limit that was passed; names as in the protocol. */
    public Map<String, String> metadata() {
        return metadata;
    }

    /** Whether the same request may succeed later. */
    public boolean isRetriable() {
        return reason.isRetriable();
    }

    /** Whether the request may have been applied by one of the attempts, although none was answered with success. */
    public boolean isOutcomeUnknown() {
        return outcomeUnknown;
    }

    /** How long the broker asks to wait before the next attempt, if it does. */
    public Optional<Duration> retryDelay() {
        return Optional.ofNullable(retryDelay);
    }
}
