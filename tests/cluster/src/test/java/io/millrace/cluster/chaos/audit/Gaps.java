package io.millrace.cluster.chaos.audit;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** The periods in which one producer received no acknowledgment. Times come from {@link System#nanoTime}. */
public final class Gaps {
    /** Shorter gaps are frequent and are not recorded. */
    private static final long NANOS_MIN = 20_000_000;

    public record Gap(long fromNanos, long untilNanos) {
        public double millis() {
            return (untilNanos - fromNanos) / 1e6;
        }

        public boolean overlaps(long beginNanos, long endNanos) {
            return fromNanos < endNanos && untilNanos > beginNanos;
        }
    }

    private final List<Gap> gaps = new ArrayList<>();
    private long lastNanos;

    /** Starts measuring. */
    public synchronized void begin(long nowNanos) {
        lastNanos = nowNanos;
    }

    public synchronized void acknowledged(long nowNanos) {
        if (nowNanos - lastNanos >= NANOS_MIN) {
            gaps.add(new Gap(lastNanos, nowNanos));
        }
        lastNanos = Math.max(lastNanos, nowNanos);
    }

    /** Returns the gaps of at least the given length that overlap the interval, including one that has not ended. */
    public synchronized List<Gap> atLeast(double millis, long beginNanos, long endNanos) {
        return Stream.concat(gaps.stream(), Stream.of(new Gap(lastNanos, endNanos)))
                .filter(gap -> gap.millis() >= millis && gap.overlaps(beginNanos, endNanos))
                .toList();
    }

    /** Returns the length in ms of the longest gap that overlaps the interval, or 0 if none was recorded. */
    public synchronized double longestMillis(long beginNanos, long endNanos) {
        return gaps.stream()
                .filter(gap -> gap.overlaps(beginNanos, endNanos))
                .mapToDouble(Gap::millis)
                .max()
                .orElse(0);
    }
}
