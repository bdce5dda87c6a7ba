package io.millrace.cli.training;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.client.queue.QueueSettings;
import io.millrace.protocol.Bytes;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** The Java client's part of the training: a producer, the workers of a queue, and a consumer group. */
final class NativeWorkload {
    private static final int EVENTS = 5_000;
    private static final int THREADS = 8;
    private static final Bytes VALUE = Bytes.utf8("x".repeat(250));
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    private NativeWorkload() {}

    static void run(MillraceClient client, String topic) throws Exception {
        Semaphore handled = new Semaphore(0);
        try (Producer producer = client.newProducer();
                QueueConsumer queue = client.queue("workers", List.of(topic), QueueSettings.DEFAULT);
                Consumer consumer = client.newConsumer(ConsumerSettings.DEFAULT.withGroup("readers"))) {
            var _ = queue.processAsync(_ -> handled.release());
            consumer.subscribe(topic);
            Rounds.run(THREADS, EVENTS, number -> {
                producer.sendSync(ProducerRecord.of(topic, Bytes.utf8("key-" + number), VALUE));
                if (!handled.tryAcquire(TIMEOUT.toSeconds(), TimeUnit.SECONDS)) {
                    throw new TimeoutException("the queue has delivered no message");
                }
            });
            if (consumer.poll(TIMEOUT).isEmpty()) {
                throw new TimeoutException("the consumer group has received no record");
            }
        }
    }
}
