package io.millrace.broker.listener.http;

import static org.assertj.core.api.Assertions.assertThat;

import akka.util.ByteString;
import io.millrace.common.net.ReceiveMemoryPool;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import org.junit.jupiter.api.Test;

class BodyBufferTest {
    private static final ByteString HALF = ByteString.fromArray(new byte[450_000]);

    /** The bodies share the pool's lock with the timer that finds stalled frames, so holding it stops their time. */
    private final ReceiveMemoryPool pool = new ReceiveMemoryPool(1_000_000);

    private final List<Runnable> tasks = new ArrayList<>();

    private BodyBuffer newBody() {
        return new BodyBuffer(pool, "client", 2 * HALF.size(), Duration.ofDays(1), failure -> {}, tasks::add);
    }

    @Test
    void bodyWaitsForAStartedOneInsteadOfEvictingIt() {
        synchronized (pool) {
            try (BodyBuffer second = newBody()) {
                CompletionStage<BodyBuffer> waiting;
                try (BodyBuffer first = newBody()) {
                    assertThat(first.append(HALF)).isCompleted();
                    waiting = second.append(HALF);
                    assertThat(first.append(HALF)).isCompleted();
                    assertThat(waiting).isNotDone();
                }
                tasks.forEach(Runnable::run);
                assertThat(waiting).isCompleted();
                assertThat(second.content().size()).isEqualTo(HALF.size());
                assertThat(pool.evictions()).isZero();
            }
        }
    }
}
