package io.millrace.benchmarks.paired;

import io.millrace.benchmarks.cluster.PollingThread;
import io.millrace.testing.Await;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.jspecify.annotations.Nullable;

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
        this(bootstrap, topic, group, load, handler, null);
    }

    /** @param fails selects the records to release, or is null if the consumers acknowledge whole polls */
    ShareConsumers(
            String bootstrap,
            String topic,
            String group,
            Load load,
            Consumer<ConsumerRecord<byte[], byte[]>> handler,
            @Nullable Predicate<ConsumerRecord<byte[], byte[]>> fails) {
        Map<String, Object> settings = Map.of(
                "bootstrap.servers",
                bootstrap,
                "group.id",
                group,
                "max.poll.records",
                load.messagesMax(),
                "share.acknowledgement.mode",
                fails == null ? "implicit" : "explicit");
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
                if (fails != null) {
                    records.forEach(it -> consumer.acknowledge(
                            it, fails.test(it) ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT));
                }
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
