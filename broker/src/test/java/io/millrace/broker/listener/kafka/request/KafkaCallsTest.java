package io.millrace.broker.listener.kafka.request;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.broker.api.request.ConnectionId;
import io.millrace.broker.api.request.RequestContext;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class KafkaCallsTest {
    private static final RequestContext CALLER = RequestContext.anonymous(ConnectionId.UNKNOWN);
    private static final List<Integer> KEYS =
            IntStream.range(0, 200_000).boxed().toList();

    /** The later calls complete at once, as denied ones do. That must not overflow the stack. */
    @Test
    void fewCallsAreInFlightAndResultsKeepTheirOrder() {
        Deque<Runnable> inFlight = new ArrayDeque<>();
        var results = KafkaCalls.each(
                CALLER,
                KEYS.stream(),
                (key, caller) -> key < 1_000
                        ? CompletableFuture.supplyAsync(() -> key, inFlight::add)
                        : CompletableFuture.completedFuture(key));

        while (!inFlight.isEmpty()) {
            assertThat(inFlight.size()).isLessThanOrEqualTo(KafkaCalls.IN_FLIGHT_MAX);
            inFlight.removeLast().run();
        }
        assertThat(results).isCompletedWithValue(KEYS);
    }
}
