package io.millrace.benchmarks.cluster;

import io.millrace.benchmarks.machine.DeviceUsage;
import io.millrace.cli.load.LoadGenerator;
import io.millrace.cli.load.Payloads;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.HdrHistogram.Histogram;

/** The read scenarios for one task. */
final class ReadScenarios {
    /** The number of consumers in the fan-out scenario. */
    static final int CONSUMERS = 20;

    private static final int FAN_OUT_SIZE_DIVISOR = 10;
    private static final long TIMEOUT_SECONDS = 300;

    private final LoadClient client;
    private final Task task;

    ReadScenarios(LoadClient client, Task task) {
        this.client = client;
        this.task = task;
    }

    TaskResult read() throws Exception {
        int records = records(task.megabytes());
        warmUp(1, records);
        ResourceMeter warm = new ResourceMeter(task);
        double warmSeconds = readAll(1, records, warm);
        dropFromPageCache(Path.of(task.directory()));
        ResourceMeter cold = new ResourceMeter(task);
        double coldSeconds = readAll(1, records, cold);
        Map<Metric, Double> metrics = usage(warm, records);
        metrics.put(Metric.READ_WARM, records / warmSeconds);
        metrics.put(Metric.READ_COLD, records / coldSeconds);
        metrics.put(Metric.FROM_DISK, 100.0 * cold.serverReadBytes() / records / task.recordBytes());
        metrics.put(Metric.SERVER_RSS, cold.serverRssMebibytes());
        return new TaskResult(null, metrics);
    }

    TaskResult fanOut() throws Exception {
        int records = write(Math.max(1, task.megabytes() / FAN_OUT_SIZE_DIVISOR));
        warmUp(CONSUMERS, records);
        ResourceMeter meter = new ResourceMeter(task);
        double seconds = readAll(CONSUMERS, records, meter);
        Map<Metric, Double> metrics = usage(meter, (long) CONSUMERS * records);
        metrics.put(Metric.READ_BY_ALL, CONSUMERS * records / seconds);
        return new TaskResult(null, metrics);
    }

    private static Map<Metric, Double> usage(ResourceMeter meter, long records) {
        Map<Metric, Double> metrics = new EnumMap<>(Metric.class);
        metrics.put(Metric.SERVER_CPU, meter.serverCpuSeconds() / records * 1e6);
        metrics.put(Metric.CLIENT_CPU, meter.clientCpuSeconds() / records * 1e6);
        return metrics;
    }

    /** Writes the given amount of data, and returns the number of records. */
    int write(int megabytes) throws Exception {
        int records = records(megabytes);
        try (LoadClient.Sender sender =
                client.sender(task.topic(), task.partitions(), Payloads.random(task.recordBytes()), true)) {
            Driver.send(sender, 0, records);
        }
        return records;
    }

    private void warmUp(int consumers, int records) throws Exception {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(task.warmUpSeconds());
        while (System.nanoTime() < end) {
            readAll(consumers, records, LoadGenerator.Listener.NONE);
        }
    }

    /** Returns the time in seconds from before the consumers are created until each has processed all records. */
    private double readAll(int consumers, int records, LoadGenerator.Listener listener) throws Exception {
        CountDownLatch remaining = new CountDownLatch(consumers);
        Deque<LoadClient.Receiver> open = new ArrayDeque<>();
        listener.onMeasurementStart();
        long startNanos = System.nanoTime();
        try {
            for (int i = 0; i < consumers; i++) {
                int[] handled = new int[1]; // accessed by only one thread
                open.push(client.receive(task.topic(), task.partitions(), bytes -> {
                    if (bytes > 0 && ++handled[0] == records) {
                        remaining.countDown();
                    }
                }));
            }
            if (!remaining.await(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
                throw new IllegalStateException(
                        "timed out after " + TIMEOUT_SECONDS + " s before all records were read");
            }
            listener.onMeasurementEnd();
            return (System.nanoTime() - startNanos) / 1e9;
        } finally {
            open.forEach(LoadClient.Receiver::close);
        }
    }

    /**
     * Asks the operating system to drop these files from the page cache. It drops the pages that are clean and not
     * mapped.
     */
    private static void dropFromPageCache(Path directory) throws IOException, InterruptedException {
        DeviceUsage.sync();
        // Files of deleted topics may disappear meanwhile. The exit code is ignored, because the bytes read from disk
        // are measured anyway.
        new ProcessBuilder(
                        "find",
                        directory.toString(),
                        "-type",
                        "f",
                        "-exec",
                        "dd",
                        "if={}",
                        "iflag=nocache",
                        "count=0",
                        "status=none",
                        ";")
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .start()
                .waitFor();
    }

    TaskResult delivery() throws Exception {
        int rate = Driver.PACED_PER_SECOND;
        LoadGenerator load =
                new LoadGenerator(rate, Duration.ofSeconds(task.warmUpSeconds()), Duration.ofSeconds(task.seconds()));
        ResourceMeter meter = new ResourceMeter(task);
        long warmUp = (long) task.warmUpSeconds() * rate;
        DeliveryLatency deliveries = new DeliveryLatency(warmUp, warmUp + (long) task.seconds() * rate, meter);
        LoadClient.Receiver consumer = client.receive(task.topic(), task.partitions(), deliveries::handled);
        LoadGenerator.Result result;
        Histogram micros;
        try (consumer;
                LoadClient.Sender sender =
                        client.sender(task.topic(), task.partitions(), Payloads.random(task.recordBytes()), false)) {
            result = load.run(sender, deliveries);
            if (result.failed() > 0) {
                throw new IllegalStateException(result.failed() + " records failed", load.firstFailure());
            }
            micros = deliveries.latencyMicros();
        }
        Map<Metric, Double> metrics = usage(meter, result.acknowledged());
        metrics.put(Metric.END_TO_END_P50, micros.getValueAtPercentile(50) / 1e3);
        metrics.put(Metric.END_TO_END_P99, micros.getValueAtPercentile(99) / 1e3);
        metrics.put(Metric.END_TO_END_P999, micros.getValueAtPercentile(99.9) / 1e3);
        return new TaskResult(null, metrics);
    }

    private int records(int megabytes) {
        return (int) (megabytes * 1_000_000L / task.recordBytes());
    }
}
