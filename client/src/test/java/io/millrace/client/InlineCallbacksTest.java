package io.millrace.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class InlineCallbacksTest {
    private final Queue<Runnable> others = new ArrayDeque<>();
    private final Queue<Runnable> later = new ArrayDeque<>();
    private long nowMillis;
    private int looks;
    private int ran;
    private final InlineCallbacks callbacks =
            new InlineCallbacks(others::add, later::add, () -> looks++, () -> TimeUnit.MILLISECONDS.toNanos(nowMillis));

    private void answer(Runnable callback) {
        callbacks.execute(callback);
        callbacks.goOn(true);
    }

    @Test
    void oneIsRunWhenTheConnectionsAreLookedAfterAndMoreAreForOthers() {
        callbacks.execute(() -> ran++);
        callbacks.execute(() -> ran++);
        assertThat(ran).isZero();
        callbacks.goOn(true);
        assertThat(ran).isOne();
        assertThat(others).hasSize(1);
        assertThat(callbacks.hasTask()).isFalse();
    }

    @Test
    void aThreadWithoutTimeRunsNone() {
        callbacks.execute(() -> ran++);
        callbacks.goOn(false);
        assertThat(ran).isZero();
        assertThat(others).hasSize(1);
    }

    @Test
    void afterASlowOneOthersRunThemForAHundredTimesAsLong() {
        answer(() -> nowMillis = 5);
        nowMillis = 499;
        answer(() -> ran++);
        assertThat(ran).isZero();
        nowMillis = 500;
        answer(() -> ran++);
        assertThat(ran).isOne();
    }

    @Test
    void theThreadIsWatchedUntilItIsBackAndNoLonger() {
        answer(() -> {
            later.remove().run();
            later.remove().run();
        });
        assertThat(looks).isEqualTo(2);
        later.remove().run();
        assertThat(later).isEmpty();
    }

    @Test
    void anInterruptEndsWithItsCallback() {
        answer(() -> Thread.currentThread().interrupt());
        assertThat(Thread.interrupted()).isFalse();
    }
}
