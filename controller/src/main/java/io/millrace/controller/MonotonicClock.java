package io.millrace.controller;

import java.time.Clock;
import java.util.function.LongSupplier;

/**
 * A millisecond clock that never goes backward, even if the underlying clock is set back. Use it for durations, not for
 * display.
 */
final class MonotonicClock implements LongSupplier {
    private final Clock clock;
    private long lastReading;
    private long now;

    MonotonicClock(Clock clock) {
        this.clock = clock;
        this.lastReading = clock.millis();
        this.now = lastReading;
    }

    @Override
    public long getAsLong() {
        long next = clock.millis();
        now += Math.max(0, next - lastReading);
        lastReading = next;
        return now;
    }
}
