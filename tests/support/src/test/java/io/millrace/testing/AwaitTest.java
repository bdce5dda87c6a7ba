package io.millrace.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.fail;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class AwaitTest {
    private final AtomicInteger attempts = new AtomicInteger();

    @Test
    void returnsTheFirstValueThatSatisfiesTheCondition() {
        assertThat(Await.until("it is 3", attempts::incrementAndGet, n -> n >= 3))
                .isEqualTo(3);
    }

    @Test
    void timeoutNamesTheConditionAndTheLastValue() {
        assertThatThrownBy(() -> Await.until("it is 3", () -> 2, n -> n == 3, Duration.ZERO))
                .hasMessageContainingAll("Timed out", "it is 3", "the last value was 2");
    }

    @Test
    void interruptReportsTheLastFailedAssertion() {
        Thread.currentThread().interrupt();

        assertThatThrownBy(() -> Await.untilAsserted(() -> fail("no leader")))
                .hasMessageContainingAll("Interrupted", "no leader");
        assertThat(Thread.interrupted()).isTrue();
    }

    @Test
    void attemptIsRepeatedAfterAnyException() {
        assertThat(Await.untilReturned(() -> 6 / attempts.getAndIncrement())).isEqualTo(6);
    }

    @Test
    void onlyTheTransientTypeIsRetried() {
        Await.Attempt attempt = () -> {
            throw attempts.incrementAndGet() < 3 ? new IOException() : new IllegalStateException();
        };

        assertThatThrownBy(() -> Await.untilNotThrown("it works", IOException.class, attempt))
                .isInstanceOf(IllegalStateException.class);
        assertThat(attempts).hasValue(3);
    }
}
