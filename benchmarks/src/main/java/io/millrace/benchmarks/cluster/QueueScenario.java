package io.millrace.benchmarks.cluster;

import io.millrace.cli.load.Payloads;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * One measurement of a work queue. The topic is filled first. Each consumer then repeatedly receives messages,
 * acknowledges each of them, and waits for the confirmation.
 */
final class QueueScenario {
    static final int CONSUMERS = 16;
    static final int PARTITIONS = 8;

    /** The maximum number of messages that a consumer receives at once, which is Kafka's default. */
    static final int MESSAGES_MAX = 500;

    /** Less than a lease. Kafka's consumers get their assignment with a later heartbeat. */
    private static final int JOIN_SECONDS_MAX = 20;

    private final LoadClient client;
    private final Task task;
    private final AtomicLong acknowledged = new AtomicLong();

    QueueScenario(LoadClient client, Task task) {
        this.client = client;
        this.task = task;
    }

    TaskResult run() throws Exception {
        int messages = Math.toIntExact(task.megabytes() * 1_000_000L / task.recordBytes());
        try (LoadClient.Sender sender =
                client.sender(task.topic(), task.partitions(), Payloads.random(task.recordBytes()), true)) {
            Driver.send(sender, 0, messages);
        }
        client.createQueue(task.topic(), task.partitions());
        CountDownLatch joined = new CountDownLatch(CONSUMERS);
        CompletableFuture<Boolean> start = new CompletableFuture<>();
        List<LoadClient.Receiver> consumers = new ArrayList<>();
        try {
            for (int i = 0; i < CONSUMERS; i++) {
                consumers.add(client.receiveFromQueue(task.topic(), i % task.partitions(), count -> {
                    if (count > 0) {
                        acknowledged.addAndGet(count);
                        joined.countDown();
                        start.join(); // The first consumers must not drain the topic alone.
                    }
                }));
            }
            // The leases of the waiting consumers can keep a few of Kafka's from getting messages until the start.
            if (!joined.await(JOIN_SECONDS_MAX, TimeUnit.SECONDS) && joined.getCount() > CONSUMERS / 4) {
                throw new IllegalStateException(joined.getCount() + " consumers received no messages");
            }
            start.complete(true);
            return measure(messages);
        } finally {
            start.complete(true);
            consumers.forEach(LoadClient.Receiver::close);
        }
    }

    /** Omits the last fifth of the messages, because some partitions may be empty by then. */
    private TaskResult measure(int messages) throws InterruptedException {
        await(messages / 5, task.warmUpSeconds());
        ResourceMeter meter = new ResourceMeter(task);
        meter.onMeasurementStart();
        long before = acknowledged.get();
        long startNanos = System.nanoTime();
        await(messages - messages / 5, task.seconds());
        long count = acknowledged.get() - before;
        double seconds = (System.nanoTime() - startNanos) / 1e9;
        meter.onMeasurementEnd();
        if (count == 0) {
            return TaskResult.failed("no message was acknowledged during the measurement");
        }
        return new TaskResult(
                null,
                Map.of(
                        Metric.RECORDS_PER_SECOND,
                        count / seconds,
                        Metric.SERVER_CPU,
                        meter.serverCpuSeconds() / count * 1e6,
                        Metric.CLIENT_CPU,
                        meter.clientCpuSeconds() / count * 1e6,
                        Metric.SERVER_RSS,
                        meter.serverRssMebibytes()),
                null);
    }

    private void await(int messages, int secondsMax) throws InterruptedException {
        long deadlineNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(secondsMax);
        while (acknowledged.get() < messages && System.nanoTime() - deadlineNanos < 0) {
            Thread.sleep(10);
        }
    }
}
