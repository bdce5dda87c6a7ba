package io.millrace.benchmarks.cluster;

import io.millrace.cli.load.Payloads;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * One measurement of a work queue. The topic is filled first. Each consumer then repeatedly receives messages,
 * acknowledges each of them, and waits for the confirmation. New groups consume the same backlog until the measured
 * intervals add up to the task's duration. A backlog that lasted as long might not fit in the page cache.
 */
final class QueueScenario {
    static final int CONSUMERS = 16;
    static final int PARTITIONS = 8;
    static final int SECONDS_MIN = 10;

    /** The maximum number of messages that a consumer receives at once, which is Kafka's default. */
    static final int MESSAGES_MAX = 500;

    /** Less than a lease. Kafka's consumers get their assignment with a later heartbeat. */
    private static final int JOIN_SECONDS_MAX = 20;

    private final LoadClient client;
    private final Task task;
    private final AtomicLong acknowledged = new AtomicLong();
    private final ResourceMeter meter;
    private final int messages;
    private long measuredMessages;
    private double measuredSeconds;

    QueueScenario(LoadClient client, Task task) {
        this.client = client;
        this.task = task;
        this.meter = new ResourceMeter(task);
        // Writing single records takes far longer.
        int divisor = task.kind() == Scenario.Kind.QUEUES_UNBATCHED ? 4 : 1;
        this.messages = Math.toIntExact(task.megabytes() * 1_000_000L / task.recordBytes() / divisor);
    }

    void fill() throws Exception {
        try (LoadClient.Sender sender = newSender()) {
            Driver.send(sender, 0, messages);
        }
    }

    private LoadClient.Sender newSender() throws Exception {
        List<byte[]> values = Payloads.random(task.recordBytes());
        if (task.kind() == Scenario.Kind.QUEUES) {
            return client.sender(task.topic(), task.partitions(), values, true);
        }
        boolean compresses = task.kind() == Scenario.Kind.QUEUES_COMPRESSED;
        values.forEach(value -> Arrays.fill(value, value.length / 4, value.length, (byte) 0));
        return ((KafkaLoadClient) client)
                .sender(
                        task.topic(),
                        task.partitions(),
                        values,
                        compresses,
                        compresses ? Map.of("compression.type", "lz4") : Map.of("batch.size", 0));
    }

    TaskResult run() throws Exception {
        while (measuredSeconds < task.seconds()) {
            String group = "group-" + UUID.randomUUID();
            consume(group);
            client.deleteQueue(group);
        }
        return new TaskResult(
                null,
                Map.of(
                        Metric.RECORDS_PER_SECOND,
                        measuredMessages / measuredSeconds,
                        Metric.MEASURED_SECONDS,
                        measuredSeconds,
                        Metric.SERVER_CPU,
                        meter.serverCpuSeconds() / measuredMessages * 1e6,
                        Metric.CLIENT_CPU,
                        meter.clientCpuSeconds() / measuredMessages * 1e6,
                        Metric.SERVER_RSS,
                        meter.serverRssMebibytes()));
    }

    private void consume(String group) throws Exception {
        acknowledged.set(0);
        client.createQueue(task.topic(), group, task.partitions());
        Semaphore joined = new Semaphore(0);
        CompletableFuture<Boolean> start = new CompletableFuture<>();
        List<LoadClient.Receiver> consumers = new ArrayList<>();
        try {
            for (int i = 0; i < CONSUMERS; i++) {
                consumers.add(client.receiveFromQueue(task.topic(), group, i % task.partitions(), count -> {
                    if (count > 0) {
                        acknowledged.addAndGet(count);
                        joined.release();
                        start.join(); // The first consumers must not drain the topic alone.
                    }
                }));
            }
            // The leases of the waiting consumers can keep a few of Kafka's from getting messages until the start.
            if (!joined.tryAcquire(CONSUMERS * 3 / 4, JOIN_SECONDS_MAX, TimeUnit.SECONDS)) {
                throw new IllegalStateException("only " + joined.availablePermits() + " consumers received messages");
            }
            var _ = joined.tryAcquire(CONSUMERS / 4, 1, TimeUnit.SECONDS);
            start.complete(true);
            measure();
        } finally {
            start.complete(true);
            // Each consumer may wait for a long poll when it closes.
            consumers.stream()
                    .map(consumer -> CompletableFuture.runAsync(consumer::close, close -> new Thread(close).start()))
                    .toList()
                    .forEach(CompletableFuture::join);
        }
    }

    /** Omits the last fifth of the messages, because some partitions may be empty by then. */
    private void measure() throws InterruptedException {
        await(messages / 10, task.warmUpSeconds());
        meter.onMeasurementStart();
        long before = acknowledged.get();
        long startNanos = System.nanoTime();
        await(messages - messages / 5, (int) Math.ceil(task.seconds() - measuredSeconds));
        long count = acknowledged.get() - before;
        measuredSeconds += (System.nanoTime() - startNanos) / 1e9;
        measuredMessages += count;
        meter.onMeasurementEnd();
        if (count == 0) {
            throw new IllegalStateException("no message was acknowledged during the measurement");
        }
    }

    private void await(int count, int secondsMax) throws InterruptedException {
        long deadlineNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(secondsMax);
        while (acknowledged.get() < count && System.nanoTime() - deadlineNanos < 0) {
            Thread.sleep(10);
        }
    }
}
