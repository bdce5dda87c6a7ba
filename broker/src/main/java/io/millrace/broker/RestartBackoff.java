package io.millrace.broker;

import java.time.Duration;

/**
 * The delays between restarts of a broker within one process: none before the first restart, then 1 s, doubling up to
 * 30 s. A healthy run resets the sequence. Not thread-safe.
 */
final class RestartBackoff {
    /** A run is healthy if the broker was ready for at least this long. */
    static final Duration HEALTHY_RUN = Duration.ofSeconds(30);

    private static final long DELAY_SECONDS_MAX = 30;

    private long nextDelaySeconds;

    /**
     * Returns the delay before the next start.
     *
     * @param readyFor how long the broker was ready in the run that just ended; zero if it never became ready
     */
    Duration next(Duration readyFor) {
        long delaySeconds = readyFor.compareTo(HEALTHY_RUN) >= 0 ? 0 : nextDelaySeconds;
        nextDelaySeconds = Math.min(Math.max(1, 2 * delaySeconds), DELAY_SECONDS_MAX);
        return Duration.ofSeconds(delaySeconds);
    }
}
