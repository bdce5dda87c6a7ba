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

    private RetryRules() {}

    /** Returns whether the error may be caused by stale metadata, on the broker or on the client. */
    public static boolean mayBeStaleMetadata(MillraceException failure) {
        return failure.errorCode() == ErrorCode.UNKNOWN_TOPIC || failure.errorCode() == ErrorCode.UNKNOWN_PARTITION;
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
        boolean isTransient = failure.isRetriable() || failure.errorCode() == ErrorCode.REPLICA_FAILED;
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
