package io.millrace.client.internal.util;

import java.time.Duration;

/** Helpers for durations supplied by applications. */
public final class Durations {
    /**
     * 100 years. In nanoseconds this is a third of the range of a long, so adding it to a clock value cannot overflow.
     */
    private static final Duration FOREVER = Duration.ofDays(36_500);

    private Durations() {}

    /**
     * Caps an effectively infinite duration, such as {@code Duration.ofMillis(Long.MAX_VALUE)}, so that arithmetic on
     * it cannot overflow.
     */
    public static Duration bounded(Duration duration) {
        return duration.compareTo(FOREVER) > 0 ? FOREVER : duration;
    }
}
