package io.millrace.tiering;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.testing.Await;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class ReadPoolTest {
    @Test
    @Timeout(120)
    void readsFailAtOnceAfterATimeoutUntilAProbeSucceeds() {
        ScheduledThreadPoolExecutor timer = new ScheduledThreadPoolExecutor(1);
        CompletableFuture<String> hanging = new CompletableFuture<>();
        CompletableFuture<String> probe = new CompletableFuture<>();
        try {
            ReadPool pool = new ReadPool("memory:///", Duration.ofMillis(50), timer);
            assertThatThrownBy(pool.submit("orders", hanging::join)::join)
                    .hasMessageContaining("a read from memory:/// took more than 50 ms");
            assertThat(pool.submit("orders", probe::join)).isCompletedExceptionally();
            AtomicInteger started = new AtomicInteger();
            assertThat(pool.submit("other", started::incrementAndGet)).isCompletedExceptionally();

            probe.complete("read");
            Await.untilAsserted(() -> pool.submit("orders", () -> true).join());
            assertThat(started).as("reads during the probe").hasValue(0);
        } finally {
            hanging.complete("read");
            timer.shutdownNow();
        }
    }
}
