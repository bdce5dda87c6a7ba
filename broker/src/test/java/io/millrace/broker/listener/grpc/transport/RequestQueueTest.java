package io.millrace.broker.listener.grpc.transport;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class RequestQueueTest {
    private static final int MESSAGES = 1_000_000;

    /** A late notification, for a message that was already taken, used to look like the end of the requests. */
    @Test
    @Timeout(120)
    void consumerSeesTheEndOnlyAfterTheLastMessage() throws Exception {
        RequestQueue queue = new RequestQueue();
        RequestMessage message = new RequestMessage(new byte[0], false);
        var producer = CompletableFuture.runAsync(() -> {
            for (int i = 0; i < MESSAGES; i++) {
                queue.add(message);
            }
            queue.end();
        });

        int taken = 0;
        while (true) {
            CompletableFuture<Boolean> next;
            synchronized (queue) { // catches up while the producer is in the middle of a call
                while (queue.take().isPresent()) {
                    taken++;
                }
                next = queue.whenReady().thenApply(ready -> queue.take().isPresent());
            }
            if (!next.get()) {
                break;
            }
            taken++;
        }

        producer.get();
        assertThat(taken).isEqualTo(MESSAGES);
    }
}
