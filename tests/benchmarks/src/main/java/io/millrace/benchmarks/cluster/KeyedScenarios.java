package io.millrace.benchmarks.cluster;

import io.millrace.benchmarks.machine.DeviceUsage;
import io.millrace.benchmarks.servers.MillraceCluster;
import io.millrace.cli.load.LoadGenerator;
import io.millrace.cli.load.Payloads;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * The scenarios of a typical application: records with keys, and Kafka's client with its default settings. Keys spread
 * the records over all partitions, so batches are small, and their fixed cost matters. An instance runs one scenario.
 */
final class KeyedScenarios {
    static final int KEYS = 100_000;
    static final int DELIVERY_PER_SECOND = 2_000;

    private static final Map<Metric, String> COUNTERS = Map.of(
            Metric.PROPOSALS, "millrace_proposals_total",
            Metric.FSYNCS, "millrace_log_fsync_seconds_count",
            Metric.PEER_FRAMES, "millrace_peer_frames_sent_total");

    private final KafkaLoadClient client;
    private final Task task;
    private final ResourceMeter meter;
    private final Map<Metric, Double> metrics = new EnumMap<>(Metric.class);
    private volatile long startNanos;

    KeyedScenarios(KafkaLoadClient client, Task task) {
        this.client = client;
        this.task = task;
        this.meter = new ResourceMeter(task);
    }

    TaskResult throughput() throws Exception {
        produce(0);
        return new TaskResult(null, metrics);
    }

    /** Measures the latency from each record's scheduled time, so that a stalled producer does not hide it. */
    TaskResult delivery() throws Exception {
        int rate = DELIVERY_PER_SECOND;
        Histogram micros = new ConcurrentHistogram(3);
        CountDownLatch measured = new CountDownLatch(rate * task.seconds());
        var receiver = consume(value -> {
            long number = ByteBuffer.wrap(value).getLong();
            if (number >= (long) rate * task.warmUpSeconds()) {
                micros.recordValue((System.nanoTime() - startNanos - number * 1_000_000_000L / rate) / 1_000);
                measured.countDown();
            }
        });
        try (receiver) {
            produce(rate);
            await(measured);
        }
        metrics.put(Metric.END_TO_END_P50, micros.getValueAtPercentile(50) / 1e3);
        metrics.put(Metric.END_TO_END_P99, micros.getValueAtPercentile(99) / 1e3);
        return new TaskResult(null, metrics);
    }

    private LoadClient.Receiver consume(Consumer<byte[]> handler) {
        var consumer =
                new KafkaConsumer<>(client.defaultSettings(), new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.assign(IntStream.range(0, task.partitions())
                .mapToObj(partition -> new TopicPartition(task.topic(), partition))
                .toList());
        consumer.seekToEnd(consumer.assignment()); // Skips the records of earlier runs.
        consumer.assignment().forEach(consumer::position);
        return new PollingThread(
                consumer, wait -> consumer.poll(wait).forEach(record -> handler.accept(record.value())));
    }

    private void produce(int rate) throws Exception {
        LoadGenerator load =
                new LoadGenerator(rate, Duration.ofSeconds(task.warmUpSeconds()), Duration.ofSeconds(task.seconds()));
        try (var producer =
                new KafkaProducer<>(client.defaultSettings(), new StringSerializer(), new ByteArraySerializer())) {
            KeyedSender sender = new KeyedSender(producer);
            Map<Metric, Double> before = countWork();
            LoadGenerator.Result result = load.run(sender, sender);
            if (result.failed() > 0) {
                throw new IllegalStateException(result.failed() + " records failed", load.firstFailure());
            }
            double records = (double) result.acknowledged();
            metrics.put(Metric.RECORDS_PER_SECOND, result.recordsPerSecond());
            metrics.put(Metric.SERVER_CPU, meter.serverCpuSeconds() / records * 1e6);
            metrics.put(Metric.SERVER_CORES, meter.serverCpuSeconds() / task.seconds());
            countWork()
                    .forEach((metric, count) ->
                            metrics.put(metric, (count - before.getOrDefault(metric, 0.0)) / sender.sent));
            metrics.put(Metric.SERVER_RSS, meter.serverRssMebibytes());
            metrics.put(Metric.CLIENT_CPU, meter.clientCpuSeconds() / records * 1e6);
            metrics.put(Metric.WRITE_CALLS, (double) meter.serverWriteCalls() / records);
            producer.metrics().forEach((name, metric) -> {
                if (name.name().equals("batch-size-avg")) {
                    metrics.put(Metric.RECORDS_PER_BATCH, (double) metric.metricValue() / task.recordBytes());
                }
            });
        }
    }

    /**
     * Returns the servers' work so far. It is counted around the whole load, including the warm-up, because the scrape
     * and the sync would disturb the measurement. Without the sync, Kafka's writes would still be in memory.
     */
    private Map<Metric, Double> countWork() throws Exception {
        Path directory = Path.of(task.directory());
        Map<Metric, Double> counts = new EnumMap<>(Metric.class);
        Map<String, Double> samples = MillraceCluster.metrics(directory);
        COUNTERS.forEach((metric, name) -> {
            if (samples.containsKey(name)) {
                counts.put(metric, samples.get(name));
            }
        });
        DeviceUsage.sync();
        DeviceUsage.of(directory).ifPresent(device -> {
            counts.put(Metric.DISK_BYTES, (double) device.writtenBytes());
            counts.put(Metric.DISK_FLUSHES, (double) device.flushes());
        });
        return counts;
    }

    private static void await(CountDownLatch records) throws Exception {
        if (!records.await(1, TimeUnit.MINUTES)) {
            throw new IllegalStateException(records.getCount() + " records did not arrive within a minute");
        }
    }

    /** The sender of values that start with their record's number. */
    private final class KeyedSender implements LoadGenerator.Target, LoadGenerator.Listener {
        private final List<byte[]> values = Payloads.random(task.recordBytes());
        private final KafkaProducer<String, byte[]> producer;
        private int sent;

        KeyedSender(KafkaProducer<String, byte[]> producer) {
            this.producer = producer;
        }

        @Override
        public void send(long number, LoadGenerator.Acknowledgement acknowledgement) {
            sent++;
            byte[] value = values.get((int) (number % values.size()));
            ByteBuffer.wrap(value).putLong(number); // The producer copies the value before it returns.
            var _ = producer.send(
                    new ProducerRecord<>(task.topic(), "key-" + number % KEYS, value),
                    (metadata, failure) -> acknowledgement.completed(failure));
        }

        @Override
        public void flush() {
            producer.flush();
        }

        @Override
        public void onStart(long nanos) {
            startNanos = nanos;
        }

        @Override
        public void onMeasurementStart() {
            meter.onMeasurementStart();
        }

        @Override
        public void onMeasurementEnd() {
            meter.onMeasurementEnd();
        }
    }
}
