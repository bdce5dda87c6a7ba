package io.millrace.benchmarks.cluster;

import io.millrace.benchmarks.machine.DeviceUsage;
import io.millrace.benchmarks.machine.ProcessUsage;
import io.millrace.cli.load.LoadGenerator;
import io.millrace.cli.load.Payloads;
import java.io.IOException;
import java.time.Duration;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** The runner of tasks, one at a time, with one system's client. */
public final class Driver {
    /** The rate of paced scenarios, in records per second. */
    public static final int PACED_PER_SECOND = 1_000;

    /** The CPU usage below which the servers count as idle. */
    private static final double IDLE_CORES = 0.4;

    private static final int IDLE_SAMPLE_MILLIS = 300;
    private static final int IDLE_WAIT_MILLIS_MAX = 15_000;

    private final LoadClient client;

    /** The topic that is ready for tasks, if there is one. */
    private @Nullable String topic;

    Driver(LoadClient client) {
        this.client = client;
    }

    TaskResult run(Task task) throws Exception {
        if (task.kind() == Scenario.Kind.READY) {
            return measure(task);
        }
        if (!task.topic().equals(topic)) {
            deleteTopic(task);
            client.createTopic(task.topic(), task.partitions());
            if (task.kind().work == Scenario.Workload.QUEUES) {
                new QueueScenario(client, task).fill();
            } else if (task.kind() == Scenario.Kind.READ) {
                new ReadScenario(client, task).fill();
            }
            topic = task.topic();
        }
        try {
            awaitIdle(task.topic(), task.serverPids());
            return measure(task);
        } finally {
            if (!task.keepTopic()) {
                deleteTopic(task);
            }
        }
    }

    private void deleteTopic(Task task) throws Exception {
        String previous = topic;
        topic = null;
        if (previous != null) {
            client.deleteTopic(previous);
            awaitIdle(task.topic(), task.serverPids());
        }
    }

    /** Waits for background work, such as elections and deletions, so that the next measurement does not pay for it. */
    public static void awaitIdle(String label, List<Long> serverPids) throws Exception {
        for (int waitedMillis = 0; waitedMillis < IDLE_WAIT_MILLIS_MAX; waitedMillis += IDLE_SAMPLE_MILLIS) {
            double cpuSeconds = workSeconds(serverPids);
            Thread.sleep(IDLE_SAMPLE_MILLIS);
            DeviceUsage.sync();
            if (workSeconds(serverPids) - cpuSeconds < IDLE_CORES * IDLE_SAMPLE_MILLIS / 1e3) {
                return;
            }
        }
        BenchMain.log("%s: the servers are still busy after %d ms", label, IDLE_WAIT_MILLIS_MAX);
    }

    /** Leaves out the JIT compilers, which are busy for minutes in new servers. The warm-up waits for those. */
    private static double workSeconds(List<Long> pids) throws IOException {
        return ProcessUsage.of(pids).cpuSeconds() - ProcessUsage.compilerSeconds(pids);
    }

    private TaskResult measure(Task task) throws Exception {
        return switch (task.kind()) {
            case READY -> ready(task);
            case THROUGHPUT -> throughput(task);
            case LATENCY -> latency(task);
            case CONSUMER_DELIVERY, QUEUE_DELIVERY, ONE_KEY -> new DeliveryScenario(client, task).run();
            case KEYED -> new KeyedScenarios((KafkaLoadClient) client, task).throughput();
            case KEYED_DELIVERY -> new KeyedScenarios((KafkaLoadClient) client, task).delivery();
            case READ -> new ReadScenario(client, task).read();
            case QUEUES, QUEUES_COMPRESSED, QUEUES_UNBATCHED -> new QueueScenario(client, task).run();
            case TRANSACTIONS -> new TransactionScenario((KafkaLoadClient) client, task).run();
        };
    }

    private TaskResult ready(Task task) throws Exception {
        client.createTopic(task.topic(), 1);
        try (LoadClient.Sender sender = client.sender(task.topic(), 1, List.of(new byte[1]), false)) {
            send(sender, 0, 1);
        } finally {
            client.deleteTopic(task.topic());
        }
        return new TaskResult(null, Map.of());
    }

    private TaskResult throughput(Task task) throws Exception {
        ResourceMeter meter = new ResourceMeter(task);
        LoadGenerator.Result result = load(task, 0, true, meter);
        Map<Metric, Double> metrics = new EnumMap<>(Metric.class);
        metrics.put(Metric.RECORDS_PER_SECOND, result.recordsPerSecond());
        metrics.put(Metric.CLIENT_CPU, meter.clientCpuSeconds() / result.acknowledged() * 1e6);
        metrics.put(Metric.SERVER_CPU, meter.serverCpuSeconds() / result.acknowledged() * 1e6);
        metrics.put(Metric.SERVER_RSS, meter.serverRssMebibytes());
        return new TaskResult(null, metrics);
    }

    private TaskResult latency(Task task) throws Exception {
        ResourceMeter meter = new ResourceMeter(task);
        LoadGenerator.Result result = load(task, PACED_PER_SECOND, false, meter);
        Map<Metric, Double> metrics = new EnumMap<>(Metric.class);
        metrics.put(Metric.P50, result.latencyMillis(50));
        metrics.put(Metric.P99, result.latencyMillis(99));
        metrics.put(Metric.P999, result.latencyMillis(99.9));
        metrics.put(Metric.SERVER_CPU, meter.serverCpuSeconds() / result.acknowledged() * 1e6);
        return new TaskResult(null, metrics);
    }

    private LoadGenerator.Result load(Task task, int rate, boolean linger, ResourceMeter meter) throws Exception {
        LoadGenerator load =
                new LoadGenerator(rate, Duration.ofSeconds(task.warmUpSeconds()), Duration.ofSeconds(task.seconds()));
        try (LoadClient.Sender sender =
                client.sender(task.topic(), task.partitions(), Payloads.random(task.recordBytes()), linger)) {
            LoadGenerator.Result result = load.run(sender, meter);
            if (result.failed() > 0) {
                throw new IllegalStateException(result.failed() + " records failed", load.firstFailure());
            }
            return result;
        }
    }

    /** Sends records and waits until they are acknowledged. */
    public static void send(LoadClient.Sender sender, int first, int count) throws Exception {
        CountDownLatch remaining = new CountDownLatch(count);
        AtomicReference<@Nullable Throwable> problem = new AtomicReference<>();
        for (int i = first; i < first + count; i++) {
            sender.send(i, failure -> {
                problem.compareAndSet(null, failure);
                remaining.countDown();
            });
        }
        if (count > 1) {
            sender.flush(); // all records are queued, so there is no need to linger
        }
        remaining.await();
        Throwable failure = problem.get();
        if (failure != null) {
            throw new IllegalStateException("a record failed", failure);
        }
    }
}
