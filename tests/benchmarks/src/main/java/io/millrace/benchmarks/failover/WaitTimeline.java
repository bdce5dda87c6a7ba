package io.millrace.benchmarks.failover;

import java.util.ArrayList;
import java.util.List;

/** The waits of one repeated operation since a fault. All times are in seconds. Thread-safe. */
final class WaitTimeline {
    /** A longer wait counts as a gap. */
    private static final double GAP_SECONDS = 1;

    /** The longest wait, whether it was still in progress, and the number of gaps after the first. */
    record Outage(double seconds, boolean unfinished, long laterGaps) {
        Outage worst(Outage other) {
            Outage longer = seconds >= other.seconds ? this : other;
            return new Outage(longer.seconds, longer.unfinished, Math.max(laterGaps, other.laterGaps));
        }
    }

    private final List<Double> waits = new ArrayList<>();
    private double waitingSince;
    private double lastSuccess = Double.NEGATIVE_INFINITY;

    synchronized void reset(double now) {
        waits.clear();
        waitingSince = now;
    }

    /** Ends a wait. The next one begins after the pause. */
    synchronized void succeeded(double now, double pause) {
        waits.add(now - waitingSince);
        lastSuccess = now;
        waitingSince = now + pause;
    }

    synchronized boolean hasSucceededSince(double time) {
        return lastSuccess >= time;
    }

    synchronized Outage outage(double now) {
        double open = now - waitingSince;
        double longest = waits.stream().reduce(0.0, Math::max);
        long gaps = waits.stream().filter(wait -> wait > GAP_SECONDS).count() + (open > GAP_SECONDS ? 1 : 0);
        return new Outage(Math.max(open, longest), open > longest, Math.max(0, gaps - 1));
    }
}
