package io.millrace.benchmarks.paired;

import io.millrace.benchmarks.cluster.PollingThread;
import io.millrace.testing.Await;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** Kafka share consumers of one group. Each polls, works, acknowledges, and waits for the confirmation. */
final class ShareConsumers implements AutoCloseable {
    /** @param workMillis the pause between a poll and its acknowledgement */
    record Load(int consumers, int messagesMax, int workMillis) {}

    /** The time just before the first consumer subscribed. */
    private final long startNanos;

    private final List<PollingThread> threads = new ArrayList<>();
    private final AtomicLong acknowledged = new AtomicLong();

    /** Starts the consumers, which call the handler concurrently. */
    ShareConsumers(
            String bootstrap, String topic, String group, Load load, Consumer<ConsumerRecord<byte[], byte[]>> handler) {
        Map<String, Object> settings =
                Map.of("bootstrap.servers", bootstrap, "group.id", group, "max.poll.records", load.messagesMax());
        var consumers = Stream.generate(() ->
                        new KafkaShareConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer()))
                .limit(load.consumers())
                .toList();
        startNanos = System.nanoTime();
        for (var consumer : consumers) {
            consumer.subscribe(List.of(topic));
            threads.add(new PollingThread(consumer, wait -> {
                var records = consumer.poll(wait);
                records.forEach(handler);
                TimeUnit.MILLISECONDS.sleep(records.isEmpty() ? 0 : load.workMillis());
                for (var failure : consumer.commitSync().values()) {
                    if (failure.isPresent()) {
                        throw failure.get();
                    }
                }
                acknowledged.addAndGet(records.count());
            }));
        }
    }

    long acknowledged() {
        return acknowledged.get();
    }

    /** Waits for a number of acknowledgements, and returns the seconds since the start. */
    double await(long count) throws InterruptedException {
        // Await pauses for up to 100 ms, which would distort a short measurement.
        while (acknowledged() < count) {
            if (System.nanoTime() - startNanos > Await.TIMEOUT.toNanos()) {
                throw new IllegalStateException("timed out after " + acknowledged() + " of " + count + " messages");
            }
            Thread.sleep(10);
        }
        return (System.nanoTime() - startNanos) / 1e9;
    }

    @Override
    public void close() {
        threads.forEach(PollingThread::requestStop);
        threads.forEach(PollingThread::close);
    }
}
