package io.millrace.benchmarks.failover;

import static io.millrace.benchmarks.cluster.BenchMain.log;

import io.millrace.benchmarks.machine.DeviceUsage;
import io.millrace.benchmarks.machine.ProcessUsage;
import io.millrace.benchmarks.report.SampleLog;
import io.millrace.benchmarks.servers.ServerCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.ObjDoubleConsumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.InvalidReplicationFactorException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The commands {@code bin/bench launch}, {@code restart} and {@code topics}. They run in Millrace's directory. */
@Command(
        name = "bin/bench",
        mixinStandardHelpOptions = true,
        sortOptions = false,
        description =
                "Measures the time from the launch of brokers until Kafka's client has written to each partition.")
public final class StartupMain implements Callable<Integer> {
    private static final String TOPIC = "startup";
    private static final String MILLRACE = "millrace";
    private static final String KAFKA = "kafka";
    private static final int TIMEOUT_MILLIS = 900_000;
    private static final int SENDERS = 100;

    /** Kafka refuses a request that needs more than 10,000 metadata records. */
    private static final int PARTITIONS_PER_REQUEST = 5_000;

    private static final double QUIET_CPU_PERCENT = 30;

    private enum Mode {
        LAUNCH,
        RESTART,
        TOPICS
    }

    @Parameters(
            paramLabel = "launch|restart|topics",
            description = "One new broker, three brokers with existing partitions, or new topics on running brokers.")
    private Mode mode = Mode.LAUNCH;

    @Option(names = "--runs", paramLabel = "N", description = "Number of repetitions. Default: 3.")
    private int runs = 3;

    @Option(names = "--partitions", paramLabel = "N", description = "Partitions of 'restart'. Default: 10000.")
    private int partitions = 10_000;

    @Option(names = "--topics", paramLabel = "N", description = "Topics of 'topics'. Default: 1000.")
    private int topics = 1_000;

    @Option(names = "--without", paramLabel = "SYSTEM", description = "Leave out 'millrace' or 'kafka'.")
    private String without = "";

    @Option(names = "--kill", description = "Stop the brokers with SIGKILL before each restart.")
    private boolean kill;

    @Option(names = "--home", paramLabel = "DIR", description = "The built checkout to measure. Default: this one.")
    private Path home = Path.of(".");

    @Option(names = "--baseline", paramLabel = "DIR", description = "Another built checkout, for interleaved runs.")
    private @Nullable Path baseline;

    @Option(names = "--out", required = true, hidden = true)
    private Path out = Path.of("");

    @Option(names = "--kafka-version", required = true, hidden = true)
    private String kafkaVersion = "";

    /** The checkout of each system. */
    private final Map<String, Path> systems = new LinkedHashMap<>();

    private StartupMain() {}

    /** Runs the command. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new StartupMain())
                .setCaseInsensitiveEnumValuesAllowed(true)
                .execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        log("the brokers' logs are in %s", out);
        systems.put(MILLRACE, home);
        if (baseline != null) {
            systems.put("millrace-baseline", baseline);
        }
        systems.put(KAFKA, Path.of("").toAbsolutePath());
        systems.remove(without);
        if (mode != Mode.RESTART) {
            partitions = 1;
        }
        Map<String, FailoverCluster> clusters = new HashMap<>();
        List<String> order = new ArrayList<>(systems.keySet());
        // Run 0 is not counted. It warms up the client and the page cache, and creates the partitions for restarts.
        for (int run = 0; run <= (mode == Mode.TOPICS ? 0 : runs); run++) {
            for (String system : order) {
                boolean isNew = mode == Mode.LAUNCH || run == 0;
                if (isNew) {
                    clusters.put(system, configure(system, run));
                }
                FailoverCluster cluster = Objects.requireNonNull(clusters.get(system));
                measure(system, run, cluster, isNew);
                if (mode == Mode.TOPICS) {
                    measureTopics(system, cluster);
                }
                cluster.stop(kill || mode != Mode.RESTART || run == runs ? "KILL" : "TERM");
            }

            Collections.rotate(order, 1);
        }
        new SampleLog(out).print();
        return 0;
    }

    private int brokers() {
        return mode == Mode.LAUNCH ? 1 : ServerCluster.COUNT;
    }

    private FailoverCluster configure(String system, int run) throws IOException {
        Path checkout = Objects.requireNonNull(systems.get(system));
        Path data = out.toAbsolutePath().resolve(system + "-" + run + "/data");
        return FailoverCluster.onLoopback(
                checkout, Optional.of(kafkaVersion).filter(any -> system.equals(KAFKA)), brokers(), data);
    }

    /** Starts the brokers, and records the seconds until each partition has acknowledged a record. */
    private void measure(String system, int run, FailoverCluster cluster, boolean isNew) throws Exception {
        Map<String, Object> settings = clientSettings(cluster);
        DeviceUsage.sync();
        long startNanos = System.nanoTime();
        cluster.startMissing();
        if (isNew) {
            createTopic(settings, new NewTopic(TOPIC, Math.min(partitions, PARTITIONS_PER_REQUEST), (short) brokers()));
            addPartitions(settings);
        }
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            var _ = producer.partitionsFor(TOPIC); // Unlike a send, this throws if no broker responds.
            writeToAll(producer);
            String phase = run == 0 ? "setup" : mode.name().toLowerCase(Locale.ROOT);
            ObjDoubleConsumer<String> record = recorder(phase, system, run);
            record.accept("time, s", (System.nanoTime() - startNanos) / 1e9);
            ProcessUsage usage = ProcessUsage.of(cluster.pids());
            record.accept("broker CPU time, s", usage.cpuSeconds());
            record.accept("RSS per broker, MiB", usage.rssBytes() / 1048576.0 / brokers());
            long pid = cluster.pids().get(0);
            try (Stream<Path> files = Files.list(Path.of("/proc/" + pid + "/fd"))) {
                record.accept("open files of a broker", (double) files.count());
            }
            if (run == 0) {
                new SampleLog(out)
                        .note(system + (usesClassArchive(pid) ? " starts with" : " starts without")
                                + " a class archive or an AOT cache");
            } else if (mode == Mode.RESTART && run == runs) { // An earlier crash would change the next restart.
                record.accept("idle CPU, % of one core", idleCpuPercent(cluster));
                long crashNanos = System.nanoTime();
                cluster.kill(1);
                writeToAll(producer);
                record.accept("failover, s", (System.nanoTime() - crashNanos) / 1e9);
            }
        }
    }

    private ObjDoubleConsumer<String> recorder(String phase, String system, int run) {
        return (metric, value) -> {
            log("%s %d, %s, %s: %.2f", phase, run, system, metric, value);
            new SampleLog(out).add(phase, metric, system, run, value);
        };
    }

    /** Creates topics with one partition in one request, writes to each, and deletes them. Run 0 warms up. */
    private void measureTopics(String system, FailoverCluster cluster) throws Exception {
        Map<String, Object> settings = clientSettings(cluster);
        settings.putAll(Map.of("retry.backoff.ms", 100, "retry.backoff.max.ms", 100));
        for (int run = 0; run <= runs; run++) {
            String prefix = "run" + run + "-";
            List<String> names = IntStream.range(0, topics)
                    .mapToObj(number -> prefix + number)
                    .toList();
            ObjDoubleConsumer<String> record = recorder(run == 0 ? "warm-up" : "topics", system, run);
            try (Admin admin = Admin.create(settings)) {
                var _ = admin.listTopics().names().get();
                awaitQuiet(cluster);
                long startNanos = System.nanoTime();
                admin.createTopics(names.stream()
                                .map(name -> new NewTopic(name, 1, (short) brokers()))
                                .toList())
                        .all()
                        .get();
                record.accept("create response, s", (System.nanoTime() - startNanos) / 1e9);
                writeToEach(names, settings);
                record.accept("create, s", (System.nanoTime() - startNanos) / 1e9);

                awaitQuiet(cluster);
                startNanos = System.nanoTime();
                admin.deleteTopics(names).all().get();
                while (admin.listTopics().names().get().stream().anyMatch(name -> name.startsWith(prefix))) {
                    Thread.sleep(10);
                }
                record.accept("delete, s", (System.nanoTime() - startNanos) / 1e9);
            }
        }
    }

    /** A send blocks until the client has the topic's metadata. With many threads, they share those requests. */
    @SuppressWarnings("FutureReturnValueIgnored") // Both futures of each write are awaited.
    private static void writeToEach(List<String> names, Map<String, Object> settings) throws Exception {
        ExecutorService senders = Executors.newFixedThreadPool(SENDERS);
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            List<Future<Future<?>>> writes = new ArrayList<>();
            names.forEach(name -> writes.add(
                    senders.submit(() -> producer.send(new ProducerRecord<>(name, 0, null, new byte[100])))));
            for (Future<Future<?>> write : writes) {
                write.get().get();
            }
        } finally {
            senders.shutdownNow();
        }
    }

    /** Waits for up to 20 s until the brokers have finished the work that the last step has left. */
    static void awaitQuiet(FailoverCluster cluster) throws Exception {
        for (int seconds = 0; seconds < 20 && cpuPercent(cluster, 1_000) > QUIET_CPU_PERCENT; seconds++) {
            DeviceUsage.sync();
        }
    }

    private void writeToAll(KafkaProducer<byte[], byte[]> producer) throws Exception {
        List<Future<?>> writes = new ArrayList<>();
        for (int partition = 0; partition < partitions; partition++) {
            writes.add(producer.send(new ProducerRecord<>(TOPIC, partition, null, new byte[100])));
        }
        for (Future<?> write : writes) {
            write.get();
        }
    }

    /** With 10,000 partitions, waits 30 s for the work that follows a start, and then measures for 10 s. */
    private double idleCpuPercent(FailoverCluster cluster) throws InterruptedException {
        long millis = Math.max(500, partitions);
        Thread.sleep(3 * millis);
        return cpuPercent(cluster, millis);
    }

    private static double cpuPercent(FailoverCluster cluster, long millis) throws InterruptedException {
        double before = ProcessUsage.of(cluster.pids()).cpuSeconds();
        Thread.sleep(millis);
        return 100 * (ProcessUsage.of(cluster.pids()).cpuSeconds() - before) / (millis / 1e3);
    }

    private Map<String, Object> clientSettings(FailoverCluster cluster) throws IOException {

        // Each retry requests the metadata of all partitions, which must not become the brokers' main load.
        return clientSettings(cluster, Math.max(20, partitions / 20));
    }

    static Map<String, Object> clientSettings(FailoverCluster cluster, int backoffMillis) throws IOException {
        Map<String, Object> settings = cluster.kafkaSettings();
        for (String backoff : List.of("retry.backoff", "reconnect.backoff")) {
            settings.putAll(Map.of(backoff + ".ms", backoffMillis, backoff + ".max.ms", backoffMillis));
        }
        settings.put("metadata.recovery.strategy", "none"); // Bootstrapping again would bypass the backoff.
        settings.put("batch.size", 256); // The buffer must hold a batch for each partition.
        settings.put("request.timeout.ms", 30_000);
        settings.put("max.block.ms", TIMEOUT_MILLIS);
        settings.put("delivery.timeout.ms", TIMEOUT_MILLIS);
        settings.put("default.api.timeout.ms", 120_000);
        return settings;
    }

    static void createTopic(Map<String, Object> settings, NewTopic topic) throws Exception {
        long deadlineNanos = System.nanoTime() + TimeUnit.MINUTES.toNanos(2);
        try (Admin admin = Admin.create(settings)) {
            while (true) {
                try {
                    admin.createTopics(List.of(topic)).all().get();
                    return;
                } catch (ExecutionException e) {
                    if (e.getCause() instanceof TopicExistsException) {
                        return; // The client has retried after a timeout.
                    }
                    if (!(e.getCause() instanceof InvalidReplicationFactorException)
                            || System.nanoTime() - deadlineNanos > 0) {
                        throw e;
                    }
                    Thread.sleep(20); // Not all brokers have registered yet.
                }
            }
        }
    }

    private void addPartitions(Map<String, Object> settings) throws Exception {
        for (int count = PARTITIONS_PER_REQUEST; count < partitions; count += PARTITIONS_PER_REQUEST) {
            try (Admin admin = Admin.create(settings)) {
                var total = NewPartitions.increaseTo(Math.min(partitions, count + PARTITIONS_PER_REQUEST));
                admin.createPartitions(Map.of(TOPIC, total)).all().get();
            }
        }
    }

    /** Looks for a mapped archive other than the JDK's own. The JVM silently ignores one that is out of date. */
    private static boolean usesClassArchive(long pid) throws IOException {
        return Files.readAllLines(Path.of("/proc/" + pid + "/maps")).stream()
                .anyMatch(line -> (line.contains(".jsa") || line.contains(".aot")) && !line.contains("/lib/server/"));
    }
}
