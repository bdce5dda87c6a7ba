package io.millrace.client.common;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * An error from a client operation, raised after all retries that the timeout allowed. It carries an {@link ErrorCode}
 * and machine-readable details, and indicates whether the request may have been applied anyway. Thread-safe.
 */
public final class MillraceException extends RuntimeException {
    /** The cause of the last failed attempt. */
    private final ErrorCode errorCode;
    /** The details of the error, by name. */
    private final Map<String, String> metadata;
    /** Whether any attempt may have been applied. */
    private final boolean outcomeUnknown;
    /** The backoff that the broker requested, or null. */
    private final @Nullable Duration retryDelay;

    /**
     * Creates an exception without a cause. The error code determines whether the outcome is unknown.
     *
     * @param errorCode the machine-readable cause
     * @param message a human-readable description
     * @param metadata details of the error, by name; copied
     */
    public MillraceException(ErrorCode errorCode, String message, Map<String, String> metadata) {
        this(errorCode, message, metadata, errorCode.isOutcomeUnknown(), null, null);
    }

    /**
     * Creates an exception.
     *
     * @param errorCode the machine-readable cause
     * @param message a human-readable description
     * @param metadata details of the error, by name; copied
     * @param outcomeUnknown whether the request may have been applied
     * @param retryDelay the backoff that the broker requested, or null
     * @param cause the cause, or null
     */
    public MillraceException(
            ErrorCode errorCode,
            String message,
            Map<String, String> metadata,
            boolean outcomeUnknown,
            @Nullable Duration retryDelay,
            @Nullable Throwable cause) {
        super(message, cause);
        this.errorCode = errorCode;
        this.metadata = Map.copyOf(metadata);
        this.outcomeUnknown = outcomeUnknown;
        this.retryDelay = retryDelay;
    }

    /**
     * Returns the cause of the last failed attempt.
     *
     * @return the code to branch on; unlike the message, it is stable across releases
     */
    public ErrorCode errorCode() {
        return errorCode;
    }

    /**
     * Returns the details of the error, such as the leader, the valid offset range or the exceeded limit. {@link
     * ErrorCode} lists the keys for each code.
     *
     * @return an unmodifiable map, possibly empty
     */
    public Map<String, String> metadata() {
        return metadata;
    }

    /**
     * Returns whether the same request may succeed later.
     *
     * @return true if the error is transient
     */
    public boolean isRetriable() {
        return errorCode.isRetriable();
    }

    /**
     * Returns whether one of the attempts may have been applied, although none was acknowledged.
     *
     * @return true if the outcome is unknown, false if the request was definitely not applied
     */
    public boolean isOutcomeUnknown() {
        return outcomeUnknown;
    }

    /**
     * Returns how long the broker asked the client to wait before retrying.
     *
     * @return the delay, or empty if the broker did not request one
     */
    public Optional<Duration> retryDelay() {
        return Optional.ofNullable(retryDelay);
    }
}
