package io.millrace.cli.admin;

import java.util.Locale;
import java.util.Optional;

/**
 * A tracker of leader election progress, which decides when to report progress and when to stop waiting. The caller
 * supplies the time.
 */
final class LeaderProgress {
    /** Frequent enough to show progress without flooding a log. */
    private static final long TELL_EVERY_NANOS = 2_000_000_000L;

    private final long patienceNanos;
    private int most;
    private long grewNanos;
    private long toldNanos;

    /** @param stallTimeoutNanos how long to wait without a new leader before giving up */
    LeaderProgress(long patienceNanos, long nowNanos) {
        this.patienceNanos = patienceNanos;
        this.grewNanos = nowNanos;
        this.toldNanos = nowNanos - TELL_EVERY_NANOS;
    }

    /** Records the current count and returns a progress line if it is time for one. */
    Optional<String> look(int withLeader, int partitions, long nowNanos) {
        if (withLeader > most) {
            most = withLeader;
            grewNanos = nowNanos;
        }
        if (withLeader == partitions || nowNanos - toldNanos < TELL_EVERY_NANOS) {
            return Optional.empty();
        }
        toldNanos = nowNanos;
        return Optional.of(String.format(Locale.ROOT, "%,d of %,d partitions have a leader", withLeader, partitions));
    }

    /** Returns whether the number of leaders has not grown within the timeout. */
    boolean isStuck(long nowNanos) {
        return nowNanos - grewNanos >= patienceNanos;
    }
}
