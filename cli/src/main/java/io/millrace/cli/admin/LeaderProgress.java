package io.millrace.cli.admin;

import java.util.Locale;
import java.util.Optional;

/**
 * A tracker of leader election progress, which decides when to report progress and when to stop waiting. The caller
 * supplies the time.
 */
final class LeaderProgress {
    /** Frequent enough to show progress without flooding a log. */
    private static final long REPORT_INTERVAL_NANOS = 2_000_000_000L;

    private final long stallTimeoutNanos;
    private int leadersMax;
    private long lastProgressNanos;
    private long lastReportNanos;

    /** @param stallTimeoutNanos how long to wait without a new leader before giving up */
    LeaderProgress(long stallTimeoutNanos, long nowNanos) {
        this.stallTimeoutNanos = stallTimeoutNanos;
        this.lastProgressNanos = nowNanos;
        this.lastReportNanos = nowNanos - REPORT_INTERVAL_NANOS;
    }

    /** Records the current count and returns a progress line if it is time for one. */
    Optional<String> update(int withLeader, int partitions, long nowNanos) {
        if (withLeader > leadersMax) {
            leadersMax = withLeader;
            lastProgressNanos = nowNanos;
        }
        if (withLeader == partitions || nowNanos - lastReportNanos < REPORT_INTERVAL_NANOS) {
            return Optional.empty();
        }
        lastReportNanos = nowNanos;
        return Optional.of(String.format(Locale.ROOT, "%,d of %,d partitions have a leader", withLeader, partitions));
    }

    /** Returns whether the number of leaders has not grown within the timeout. */
    boolean isStuck(long nowNanos) {
        return nowNanos - lastProgressNanos >= stallTimeoutNanos;
    }
}
