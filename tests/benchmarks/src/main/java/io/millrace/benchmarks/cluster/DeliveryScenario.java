package io.millrace.benchmarks.cluster;

import io.millrace.cli.load.LoadGenerator;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * One measurement of the time from a publisher to a handler that does nothing. Both are in this process. The time starts
 * when a message was scheduled to be sent.
 */
final class DeliveryScenario implements LoadGenerator.Target {
    static final int PARTITIONS = 3;
    static final int MESSAGE_BYTES = 250;
    static final int KEYS = 5_000;

    /** The messages that are published but not handled. This bounds the backlog of an overloaded system. */
    private static final int IN_FLIGHT_MAX = 4_000;

    private final LoadClient client;
    private final Task task;
    private final Map<Long, LoadGenerator.Acknowledgement> inFlight = new ConcurrentHashMap<>();
    private final Semaphore permits = new Semaphore(IN_FLIGHT_MAX);

    @SuppressWarnings("NullAway.Init") // Set by run.
    private LoadClient.Pipeline pipeline;

    DeliveryScenario(LoadClient client, Task task) {
        this.client = client;
        this.task = task;
    }

    static byte[] valueOf(long number) {
        return ByteBuffer.allocate(MESSAGE_BYTES).putLong(number).array();
    }

    /** Returns -1 for the empty value that may have been written when the topic was created. */
    static long numberOf(byte[] value) {
        return value.length == 0 ? -1 : ByteBuffer.wrap(value).getLong();
    }

    TaskResult run() throws Exception {
        boolean isQueue = task.kind() != Scenario.Kind.CONSUMER_DELIVERY;
        try (LoadClient.Pipeline opened = client.pipeline(task.topic(), task.partitions(), isQueue, this::onHandled)) {
            pipeline = opened;
            if (task.warmUpSeconds() > 0) { // Kafka's share consumer gets its assignment after several seconds.
                send(Long.MAX_VALUE, failure -> {});
                flush();
            }

            ResourceMeter meter = new ResourceMeter(task);
            LoadGenerator.Result result = new LoadGenerator(
                            task.rate(), Duration.ofSeconds(task.warmUpSeconds()), Duration.ofSeconds(task.seconds()))
                    .run(this, meter);
            return new TaskResult(
                    null,
                    Map.of(
                            Metric.END_TO_END_P50, result.latencyMillis(50),
                            Metric.END_TO_END_P99, result.latencyMillis(99),
                            Metric.HANDLED_PER_SECOND, result.recordsPerSecond(),
                            Metric.SERVER_CORES, meter.serverCpuSeconds() / task.seconds(),
                            Metric.CLIENT_CORES, meter.clientCpuSeconds() / task.seconds(),
                            Metric.SERVER_RSS, meter.serverRssMebibytes()));
        }
    }

    @Override
    public void send(long number, LoadGenerator.Acknowledgement acknowledgement) {
        acquire(1);
        inFlight.put(number, acknowledgement);
        pipeline.publish(task.kind() == Scenario.Kind.ONE_KEY ? 0 : (int) (number % KEYS), number);
    }

    private void onHandled(long number) {
        LoadGenerator.Acknowledgement first = inFlight.remove(number);
        if (first != null) {
            first.completed(null);
            permits.release();
        }
    }

    @Override
    public void flush() {
        acquire(IN_FLIGHT_MAX);
        permits.release(IN_FLIGHT_MAX);
    }

    private void acquire(int count) {
        try {
            if (!permits.tryAcquire(count, 1, TimeUnit.MINUTES)) {
                throw new IllegalStateException(inFlight.size() + " messages were not handled within a minute");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        }
    }
}
