package io.millrace.client.internal.util;

import java.time.Duration;

/** Times that applications name. */
public final class Durations {
    /** In nanoseconds it is a third of what a long holds, so that times can be added to it. */
    private static final Duration FOR_EVER = Duration.ofDays(36_500);

    private Durations() {}

    /** The same; of one that means "for ever", such as {@code Duration.ofMillis(Long.MAX_VALUE)}, one that can be counted with. */
    public static Duration bounded(Duration given) {
        return given.compareTo(FOR_EVER) > 0 ? FOR_EVER : given;
    }
}
