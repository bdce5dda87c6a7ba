package io.millrace.broker;

import io.millrace.common.pacing.Backoff;
import java.time.Duration;

/**
 * The delays between restarts of a broker within one process: none before the first restart, then 1 s, doubling up to
 * 30 s. A healthy run resets the sequence. Not thread-safe.
 */
final class RestartBackoff {
    /** A run is healthy if the broker was ready for at least this long. */
    static final Duration HEALTHY_RUN = Duration.ofSeconds(30);

    private Duration nextDelay = Duration.ZERO;

    /**
     * Returns the delay before the next start.
     *
     * @param readyFor how long the broker was ready in the run that just ended; zero if it never became ready
     */
    Duration next(Duration readyFor) {
        Duration delay = readyFor.compareTo(HEALTHY_RUN) >= 0 ? Duration.ZERO : nextDelay;
        nextDelay = Backoff.BROKER_RESTART.after(delay);
        return delay;
    }
}
