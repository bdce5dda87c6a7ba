package io.millrace.connectors.processing;

import java.time.Duration;

/**
 * Adjacent windows of event time, aligned to the Unix epoch. A window closes when its partition has seen an event at
 * least {@code grace} after the window's end. After {@code groupBy}, it also waits for the input partitions that are
 * behind. The wall clock closes no window.
 *
 * @param size at least 1 ms
 * @param grace not negative
 */
public record TumblingWindows(Duration size, Duration grace) {
    /** A single window that never closes, for running totals. */
    public static final TumblingWindows GLOBAL = new TumblingWindows(Duration.ofMillis(Long.MAX_VALUE), Duration.ZERO);

    /** Throws {@link IllegalArgumentException} if a duration is out of range. */
    public TumblingWindows {
        if (size.toMillis() < 1 || grace.isNegative()) {
            throw new IllegalArgumentException("size is " + size + " and grace is " + grace
                    + ", but size must be at least 1 ms, and grace must not be negative");
        }
    }
}
