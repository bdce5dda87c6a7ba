package io.millrace.client.internal.network;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.common.RetryPolicy;
import java.time.Duration;
import java.util.Optional;
import java.util.random.RandomGenerator;

/** The rules that decide whether a failed request is retried. The application's {@link RetryPolicy} sets the delay. */
public final class RetryRules {
    /**
     * Consecutive "unknown topic" or "unknown partition" responses after which the error is final. One is not enough,
     * because a broker learns of a new topic with a short delay.
     */
    private static final int UNKNOWN_TOPIC_ATTEMPTS_MAX = 3;

    /** How long a consumer waits before it repeats a request for which it has reported that access is denied. */
    public static final Duration ACCESS_DENIED_BACKOFF = Duration.ofSeconds(1);

    private RetryRules() {}

    /** Returns whether the error comes from an outage, which a subscription waits for however long it lasts. */
    public static boolean isOutage(MillraceException failure) {
        return failure.isRetriable() || failure.errorCode() == ErrorCode.REPLICA_FAILED;
    }

    /** Returns whether the error may be caused by stale metadata, on the broker or on the client. */
    public static boolean mayBeStaleMetadata(MillraceException failure) {
        return failure.errorCode() == ErrorCode.UNKNOWN_TOPIC || failure.errorCode() == ErrorCode.UNKNOWN_PARTITION;
    }

    /** Returns whether the error can reject a new connection or stream, before the broker reads any request from it. */
    static boolean rejectsConnection(MillraceException failure) {
        return switch (failure.errorCode()) {
            case TLS_HANDSHAKE_FAILED, NOT_AUTHENTICATED, AUTHENTICATION_UNAVAILABLE, QUOTA_EXCEEDED -> true;
            default -> false;
        };
    }

    /** Returns whether the error is final for a request, but an administrator can fix it while the client runs. */
    public static boolean isAccessDenied(MillraceException failure) {
        return switch (failure.errorCode()) {
            case TLS_HANDSHAKE_FAILED, NOT_AUTHENTICATED, NOT_AUTHORIZED -> true;
            default -> false;
        };
    }

    /** Returns whether the error suggests that the broker which returned it no longer leads the partition. */
    static boolean leaderMayHaveChanged(MillraceException failure) {
        return switch (failure.errorCode()) {
            case OVERLOADED, QUOTA_EXCEEDED, SESSION_EXPIRED, AUTHENTICATION_UNAVAILABLE -> false;
            default -> failure.isRetriable() || mayBeStaleMetadata(failure);
        };
    }

    /**
     * Decides whether to retry, and when.
     *
     * @param failures the number of failed attempts, including this one
     * @param consecutiveFailures the number of consecutive attempts that failed for this reason
     * @param hasLeaderHint whether the error names another broker that this call has not tried yet
     * @param idempotent whether the request may be applied twice
     * @param remaining the time until the call's deadline
     * @return the delay, or empty if another attempt would be unsafe, useless or too late
     */
    static Optional<Duration> delayBeforeRetry(
            RetryPolicy policy,
            MillraceException failure,
            int failures,
            int consecutiveFailures,
            boolean hasLeaderHint,
            boolean idempotent,
            Duration remaining,
            RandomGenerator random) {
        // Another replica may take over from a failed one. If none does before the deadline, the caller gets the error.
        // After a failed TLS handshake, the caller retries only while it knows another broker.
        boolean isTransient = isOutage(failure) || failure.errorCode() == ErrorCode.TLS_HANDSHAKE_FAILED;
        boolean retriable = mayBeStaleMetadata(failure)
                ? consecutiveFailures < UNKNOWN_TOPIC_ATTEMPTS_MAX
                : isTransient && (idempotent || !failure.isOutcomeUnknown());
        if (!retriable || remaining.isNegative() || remaining.isZero()) {
            return Optional.empty();
        }
        if (hasLeaderHint) {
            return Optional.of(Duration.ZERO);
        }
        Duration delay = policy.backoff(failures, random);
        Duration requested = failure.retryDelay().orElse(Duration.ZERO);
        if (requested.compareTo(delay) > 0) {
            delay = requested;
        }
        return delay.compareTo(remaining) < 0 ? Optional.of(delay) : Optional.empty();
    }
}
