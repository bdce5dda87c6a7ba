package io.millrace.benchmarks.cluster;

import io.millrace.benchmarks.machine.DeviceUsage;
import io.millrace.cli.load.LoadGenerator;
import io.millrace.cli.load.Payloads;
import java.io.IOException;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** One measurement of a consumer that reads a whole topic. */
final class ReadScenario {
    private static final long TIMEOUT_SECONDS = 300;

    private final LoadClient client;
    private final Task task;
    private final int records;

    ReadScenario(LoadClient client, Task task) {
        this.client = client;
        this.task = task;
        this.records = (int) (task.megabytes() * 1_000_000L / task.recordBytes());
    }

    TaskResult read() throws Exception {
        warmUp();
        ResourceMeter warm = new ResourceMeter(task);
        double warmSeconds = readAll(warm);
        dropFromPageCache(Path.of(task.directory()));
        ResourceMeter cold = new ResourceMeter(task);
        double coldSeconds = readAll(cold);
        Map<Metric, Double> metrics = new EnumMap<>(Metric.class);
        metrics.put(Metric.SERVER_CPU, warm.serverCpuSeconds() / records * 1e6);
        metrics.put(Metric.CLIENT_CPU, warm.clientCpuSeconds() / records * 1e6);
        metrics.put(Metric.READ_WARM, records / warmSeconds);
        metrics.put(Metric.READ_COLD, records / coldSeconds);
        metrics.put(Metric.FROM_DISK, 100.0 * cold.serverReadBytes() / records / task.recordBytes());
        metrics.put(Metric.SERVER_RSS, cold.serverRssMebibytes());
        return new TaskResult(null, metrics);
    }

    void fill() throws Exception {
        try (LoadClient.Sender sender =
                client.sender(task.topic(), task.partitions(), Payloads.random(task.recordBytes()), true)) {
            Driver.send(sender, 0, records);
        }
    }

    private void warmUp() throws Exception {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(task.warmUpSeconds());
        while (System.nanoTime() < end) {
            readAll(LoadGenerator.Listener.NONE);
        }
    }

    /** Returns the time in seconds from before the consumer is created until it has processed all records. */
    private double readAll(LoadGenerator.Listener listener) throws Exception {
        CountDownLatch done = new CountDownLatch(1);
        int[] handled = new int[1]; // accessed by only one thread
        listener.onMeasurementStart();
        long startNanos = System.nanoTime();
        LoadClient.Receiver consumer = client.receive(task.topic(), task.partitions(), bytes -> {
            if (bytes > 0 && ++handled[0] == records) {
                done.countDown();
            }
        });
        try (consumer) {
            if (!done.await(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
                throw new IllegalStateException(
                        "timed out after " + TIMEOUT_SECONDS + " s before all records were read");
            }
            listener.onMeasurementEnd();
            return (System.nanoTime() - startNanos) / 1e9;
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
}
