package io.millrace.controller;

import java.time.Clock;
import java.util.function.LongSupplier;

/**
 * A millisecond clock that never goes backward, even if the underlying clock is set back. Use it for durations, not for
 * display.
 */
final class SteadyMillis implements LongSupplier {
    private final Clock clock;
    private long read;
    private long now;

    SteadyMillis(Clock clock) {
        this.clock = clock;
        this.read = clock.millis();
        this.now = read;
    }

    @Override
    public long getAsLong() {
        long next = clock.millis();
        now += Math.max(0, next - read);
        read = next;
        return now;
    }
}
