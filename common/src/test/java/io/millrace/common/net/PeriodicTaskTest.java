package io.millrace.common.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.embedded.EmbeddedChannel;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class PeriodicTaskTest {
    private static final Duration DELAY = Duration.ofSeconds(1);

    private final EmbeddedChannel channel = new EmbeddedChannel();
    private int runs;

    @BeforeEach
    void freezeTime() {
        channel.freezeTime();
    }

    @Test
    void retryingTaskRunsAgainAfterAnError() {
        var _ = PeriodicTask.retrying("test", this::fail).start(channel.eventLoop(), DELAY);
        advance();
        advance();
        assertThat(runs).isEqualTo(2);
    }

    @Test
    void failedTimerClosesItsConnection() {
        var _ = PeriodicTask.closing(channel, this::fail).start(channel.eventLoop(), DELAY);
        assertThat(channel.isOpen()).isTrue();
        advance();
        assertThat(channel.isOpen()).isFalse();
    }

    private void fail() {
        runs++;
        throw new AssertionError("planted");
    }

    private void advance() {
        channel.advanceTimeBy(DELAY.toNanos(), TimeUnit.NANOSECONDS);
        channel.runScheduledPendingTasks();
    }
}
