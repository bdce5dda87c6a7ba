package io.millrace.benchmarks.cluster;

import io.millrace.cli.load.Payloads;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.HdrHistogram.Histogram;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;

/** One measurement of transactions with Kafka's client. Each producer commits one transaction after another. */
final class TransactionScenario {
    static final int PRODUCERS = 8;
    static final int RECORDS = 10;
    static final int PARTITIONS = 3;

    private final KafkaLoadClient client;
    private final Task task;
    private final List<byte[]> values;

    TransactionScenario(KafkaLoadClient client, Task task) {
        this.client = client;
        this.task = task;
        this.values = Payloads.random(task.recordBytes());
    }

    TaskResult run() throws Exception {
        List<KafkaProducer<byte[], byte[]>> producers = new ArrayList<>();
        ExecutorService threads = Executors.newFixedThreadPool(PRODUCERS);
        try {
            for (int i = 0; i < PRODUCERS; i++) {
                producers.add(client.transactionalProducer(task.topic() + "-" + i));
                producers.get(i).initTransactions();
            }
            client.flushTransactionLog();
            commitFor(task.warmUpSeconds(), producers, threads);
            ResourceMeter meter = new ResourceMeter(task);
            meter.onMeasurementStart();
            long startNanos = System.nanoTime();
            Histogram commitMicros = commitFor(task.seconds(), producers, threads);
            double seconds = (System.nanoTime() - startNanos) / 1e9;
            meter.onMeasurementEnd();
            long committed = commitMicros.getTotalCount();
            return new TaskResult(
                    null,
                    Map.of(
                            Metric.TRANSACTIONS_PER_SECOND, committed / seconds,
                            Metric.COMMIT_P50, commitMicros.getValueAtPercentile(50) / 1e3,
                            Metric.COMMIT_P99, commitMicros.getValueAtPercentile(99) / 1e3,
                            Metric.SERVER_CPU, meter.serverCpuSeconds() / (committed * RECORDS) * 1e6));
        } finally {
            threads.shutdownNow();
            producers.forEach(KafkaProducer::close);
        }
    }

    /** Runs all producers, and returns the latencies of their commits in microseconds. */
    private Histogram commitFor(int seconds, List<KafkaProducer<byte[], byte[]>> producers, ExecutorService threads)
            throws Exception {
        long endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
        List<Future<Histogram>> running = producers.stream()
                .map(producer -> threads.submit(() -> commitUntil(endNanos, producer)))
                .toList();
        Histogram all = new Histogram(3);
        for (Future<Histogram> one : running) {
            all.add(one.get());
        }
        return all;
    }

    @SuppressWarnings("FutureReturnValueIgnored") // the commit fails if a record has failed
    private Histogram commitUntil(long endNanos, KafkaProducer<byte[], byte[]> producer) {
        Histogram commitMicros = new Histogram(3);
        for (int sent = 0; System.nanoTime() < endNanos; ) {
            producer.beginTransaction();
            for (int i = 0; i < RECORDS; i++) {
                byte[] value = values.get(sent++ % values.size());
                producer.send(new ProducerRecord<>(task.topic(), i % PARTITIONS, null, value));
            }
            long startNanos = System.nanoTime();
            producer.commitTransaction();
            commitMicros.recordValue(TimeUnit.NANOSECONDS.toMicros(System.nanoTime() - startNanos));
        }
        return commitMicros;
    }
}
