package io.millrace.client.common;

import io.millrace.client.internal.util.Durations;
import java.time.Duration;
import java.util.random.RandomGenerator;

/**
 * The backoff between retries. It is exponential with jitter, so that clients that failed together do not retry
 * together. The timeout of each call, not this policy, limits the total time. Immutable.
 *
 * @param backoffInitial the delay before the first retry; must be positive. Default: 20 ms
 * @param backoffMax the maximum delay before a retry, unless the broker requests a longer one. Default: 500 ms
 * @param jitter the random fraction of each delay, from 0 to 1; with 0.5, a delay of 100 ms becomes 50 to 100 ms.
 *     Default: 0.5
 */
public record RetryPolicy(Duration backoffInitial, Duration backoffMax, double jitter) {
    /**
     * The default policy, from 20 ms to 500 ms. An election takes 0.5 to 1 s, so a client finds the new leader soon
     * after it is elected.
     */
    public static final RetryPolicy DEFAULT = new RetryPolicy(Duration.ofMillis(20), Duration.ofMillis(500), 0.5);

    /**
     * Creates a validated policy.
     *
     * @param backoffInitial the delay before the first retry
     * @param backoffMax the maximum delay before a retry, unless the broker requests a longer one
     * @param jitter the random fraction of each delay, from 0 to 1
     * @throws IllegalArgumentException if a value is out of range
     */
    public RetryPolicy {
        backoffInitial = Durations.bounded(backoffInitial);
        backoffMax = Durations.bounded(backoffMax);
        if (backoffInitial.isNegative() || backoffInitial.isZero() || backoffMax.compareTo(backoffInitial) < 0) {
            throw new IllegalArgumentException("backoffInitial is " + backoffInitial
                    + ", but must be positive and at most backoffMax, which is " + backoffMax);
        }
        if (!(jitter >= 0 && jitter <= 1)) {
            throw new IllegalArgumentException("jitter is " + jitter + ", but must be between 0 and 1");
        }
    }

    /**
     * Returns the delay before the next retry.
     *
     * @param failures the number of consecutive failures, at least 1
     * @param random the source of the jitter
     * @return a random delay of at most {@link #backoffMax}
     */
    public Duration backoff(int failures, RandomGenerator random) {
        long nanosMax = backoffMax.toNanos();
        long nanos = backoffInitial.toNanos();
        for (int i = 1; i < failures && nanos < nanosMax; i++) {
            nanos *= 2;
        }
        nanos = Math.min(nanos, nanosMax);
        return Duration.ofNanos(nanos - (long) (nanos * jitter * random.nextDouble()));
    }
}
