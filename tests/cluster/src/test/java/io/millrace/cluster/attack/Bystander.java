package io.millrace.cluster.attack;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.client.queue.QueueMessage;
import io.millrace.cluster.ProcessCluster;
import io.millrace.protocol.Bytes;
import io.millrace.testing.Await;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/** A well-behaved tenant that keeps producing, scheduling, consuming a queue and probing, until any of them fails. */
final class Bystander implements AutoCloseable {
    private static final String TOPIC = "bob.jobs";

    /** The default timeout of a client. A round normally takes milliseconds. */
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    private final AtomicLong rounds = new AtomicLong();
    private final AtomicLong longestRoundMillis = new AtomicLong();
    private final CompletableFuture<Void> running;
    private volatile boolean closed;

    Bystander(ProcessCluster cluster, MillraceClient bob) {
        bob.admin().createTopic(TOPIC, 1, 1);
        running = CompletableFuture.runAsync(() -> run(cluster, bob), task -> new Thread(task, "bystander").start());
    }

    private void run(ProcessCluster cluster, MillraceClient bob) {
        ProducerRecord record = ProducerRecord.of(TOPIC, Bytes.utf8("job"));
        try (Producer producer = bob.newProducer(ProducerSettings.DEFAULT.withDeliveryTimeout(TIMEOUT));
                QueueConsumer queue = bob.queue("bob.workers", TOPIC)) {
            while (!closed) {
                long startNanos = System.nanoTime();
                producer.sendSync(record);
                bob.scheduler().schedule(record, Duration.ofMillis(1)).join();
                for (int i = 0; i < 2; i++) {
                    List<QueueMessage> received = queue.receive(1, TIMEOUT);
                    assertThat(received).as("bob's next message").hasSize(1);
                    received.get(0).ack().join();
                }
                assertThat(cluster.get(1, "/alive").map(response -> response.statusCode()))
                        .as("/alive")
                        .contains(200);
                longestRoundMillis.accumulateAndGet(
                        TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos), Math::max);
                rounds.incrementAndGet();
            }
        }
    }

    /** Waits for further rounds, and throws if any operation has ever failed. */
    void awaitRounds(int count) {
        long target = rounds.get() + count;
        Await.until("bob has finished " + count + " rounds", () -> running.isDone() || rounds.get() >= target);
        running.getNow(null);
    }

    /** Returns a future that fails with the first failed operation, and succeeds when this tenant is closed. */
    CompletableFuture<Void> completion() {
        return running;
    }

    long takeLongestRoundMillis() {
        return longestRoundMillis.getAndSet(0);
    }

    @Override
    public void close() {
        closed = true;
        running.join();
    }
}
