package io.millrace.cluster.soak;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.cluster.soak.application.Application;
import io.millrace.testing.Await;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** Checks that the soak test notices a lost or changed message, with a queue in memory that has planted bugs. */
class MessageCheckerTest implements Application, MessageChecker.Listener {
    private static final int MESSAGES = 10;

    @FunctionalInterface
    private interface Bug {
        /** Returns the messages that the queue delivers in place of this one. */
        List<String> apply(int number, String message) throws IOException;
    }

    private final BlockingQueue<String> queue = new LinkedBlockingQueue<>();
    private final AtomicInteger sends = new AtomicInteger();
    private final List<String> violations = new CopyOnWriteArrayList<>();
    private final List<Exception> errors = new CopyOnWriteArrayList<>();
    private Bug bug = (_, message) -> List.of(message);

    @Test
    void duplicatesAndMessagesOfOtherTenantsAreAllowed() throws InterruptedException {
        bug = (_, message) -> List.of(message, message, message.replace("alice", "bob"));
        run(Await.TIMEOUT);

        assertThat(violations).isEmpty();
    }

    @Test
    void lostMessageIsReported() throws InterruptedException {
        bug = (number, message) -> number == 0 ? List.of(message.replace("alice", "bob")) : List.of(message);
        run(Duration.ofMillis(100));

        assertThat(violations).anyMatch(text -> text.endsWith("were not received; the first is number 0"));
    }

    @Test
    void abortedMessageIsReported() throws InterruptedException {
        bug = (number, message) -> number == 3 ? List.of(ABORTED, message) : List.of(message);
        run(Await.TIMEOUT);

        assertThat(violations).containsExactly("received a message that was aborted or changed: aborted");
    }

    @Test
    void failedSendIsAnErrorButNoLoss() throws InterruptedException {
        bug = (number, message) -> {
            if (number == 3) {
                throw new IOException("the connection is lost");
            }
            return List.of(message);
        };
        run(Await.TIMEOUT);

        assertThat(errors).hasSize(1);
        assertThat(violations).isEmpty();
    }

    @Test
    void senderThatNeverWorksIsReported() throws InterruptedException {
        sends.set(MESSAGES - 1);
        bug = (_, _) -> {
            throw new IOException("not authorized");
        };
        run(Await.TIMEOUT);

        assertThat(violations).containsExactly("no message was acknowledged");
    }

    private void run(Duration stallMax) throws InterruptedException {
        new MessageChecker("alice", this, this, Duration.ZERO, stallMax).run(() -> sends.get() < MESSAGES, true);
    }

    @Override
    public Sender openSender() {
        return new Sender() {
            @Override
            public void send(int number, String message) throws IOException {
                sends.incrementAndGet();
                queue.addAll(bug.apply(number, message));
            }

            @Override
            public void close() {}
        };
    }

    @Override
    public Receiver openReceiver() {
        return new Receiver() {
            @Override
            public void poll(Consumer<String> handler) throws InterruptedException {
                String message = queue.poll(10, TimeUnit.MILLISECONDS);
                if (message != null) {
                    handler.accept(message);
                }
            }

            @Override
            public void close() {}
        };
    }

    @Override
    public void create(MillraceClient operator) {}

    @Override
    public void delete(MillraceClient operator) {}

    @Override
    public void acknowledged(Duration latency) {}

    @Override
    public void delivered(Duration latency, boolean isDuplicate) {}

    @Override
    public void failed(Exception error) {
        errors.add(error);
    }

    @Override
    public void violated(String description) {
        violations.add(description);
    }
}
