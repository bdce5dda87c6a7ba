package io.millrace.client.common;

import java.time.Duration;

/**
 * The retries and timeouts of one {@code MillraceClient.call}, where the RPC's defaults do not fit. Immutable.
 *
 * @param retriesLikeRead whether a change is retried like a read: each attempt ends at the client's attempt timeout,
 *     and the request is repeated after an unknown outcome. A broker that hangs then cannot use up the whole timeout.
 *     The caller must know that applying the request twice is harmless
 * @param extraTime the time that is added to the client's timeouts, for a request that makes the broker wait
 */
public record CallOptions(boolean retriesLikeRead, Duration extraTime) {
    /** The client's timeouts, and the retries that follow from the RPC's {@code idempotency_level}. */
    public static final CallOptions DEFAULT = new CallOptions(false, Duration.ZERO);

    /** The client's timeouts, and the retries of a read. */
    public static final CallOptions RETRY_LIKE_READ = new CallOptions(true, Duration.ZERO);

    /**
     * Validates the options.
     *
     * @param retriesLikeRead whether a change is retried like a read
     * @param extraTime the time that is added to the client's timeouts
     * @throws IllegalArgumentException if the time is negative
     */
    public CallOptions {
        if (extraTime.isNegative()) {
            throw new IllegalArgumentException(
                    "extraTime is " + extraTime.toMillis() + " ms, but must not be negative");
        }
    }

    /**
     * Returns a copy with this {@code extraTime}.
     *
     * @param time the time to add to the client's timeouts
     * @return the new options
     */
    public CallOptions withExtraTime(Duration time) {
        return new CallOptions(retriesLikeRead, time);
    }
}
