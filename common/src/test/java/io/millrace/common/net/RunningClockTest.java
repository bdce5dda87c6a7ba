package io.millrace.common.net;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class RunningClockTest {
    private final AtomicLong nanos = new AtomicLong(Long.MAX_VALUE - 5); // System.nanoTime() may overflow.
    private final RunningClock clock = new RunningClock(nanos::get, Duration.ofMillis(200));

    private long readAfter(Duration time) {
        nanos.addAndGet(time.toNanos());
        return clock.millis();
    }

    @Test
    void fractionsOfAMillisecondAddUp() {
        assertThat(readAfter(Duration.ofNanos(600_000))).isZero();
        assertThat(readAfter(Duration.ofNanos(600_000))).isOne();
    }

    @Test
    void pauseCountsAsOneStep() {
        assertThat(readAfter(Duration.ofHours(1))).isEqualTo(200);
        assertThat(readAfter(Duration.ofMillis(50))).isEqualTo(250);
    }
}
