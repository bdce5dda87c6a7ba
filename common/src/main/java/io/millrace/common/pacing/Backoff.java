package io.millrace.common.pacing;

import java.time.Duration;

/**
 * The delay before the broker repeats a failed attempt. The constants are the broker's whole policy, named after what
 * the caller waits for. A short interruption has a fixed delay, because a growing one would add to the failover time.
 * A failure that can last has a delay that doubles.
 *
 * @param delay the delay after the first failure
 */
public record Backoff(Duration delay, Duration delayMax) {
    /** News that is already in flight, such as a leader announcement. */
    public static final Backoff PROPAGATION = ofMillis(50, 50);

    /** A component that is working through its backlog. */
    public static final Backoff BUSY = ofMillis(100, 100);

    /** The election of a leader. */
    public static final Backoff ELECTION = ofMillis(250, 250);

    /** A broker or controller that is starting or unreachable. */
    public static final Backoff UNAVAILABLE = ofMillis(500, 500);

    /** A lost message or an unexpected error. */
    public static final Backoff FAULT = ofMillis(1_000, 1_000);

    /** Admission by the controller or by a quota. */
    public static final Backoff ADMISSION = ofMillis(100, 2_000);

    /** The target of a coordinator's write. */
    public static final Backoff BACKGROUND_WRITE = ofMillis(100, 5_000);

    /** The object store of tiered storage. */
    public static final Backoff OBJECT_STORE = ofMillis(1_000, 15_000);

    /** The cause of a broker's restart within its process. */
    public static final Backoff BROKER_RESTART = ofMillis(1_000, 30_000);

    /** The cause of a replica's restart, such as a full disk. */
    public static final Backoff REPLICA_RESTART = ofMillis(1_000, 60_000);

    private static Backoff ofMillis(long first, long max) {
        return new Backoff(Duration.ofMillis(first), Duration.ofMillis(max));
    }

    public long delayMillis() {
        return delay.toMillis();
    }

    /** Returns the delay that follows the given one. The first delay follows zero. */
    public Duration after(Duration previous) {
        return Duration.ofMillis(boundMillis(2 * previous.toMillis()));
    }

    /** Limits a delay that the caller has estimated itself. */
    public long boundMillis(long millis) {
        return Math.max(delay.toMillis(), Math.min(delayMax.toMillis(), millis));
    }
}
