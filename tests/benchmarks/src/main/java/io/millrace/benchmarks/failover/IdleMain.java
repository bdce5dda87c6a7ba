package io.millrace.benchmarks.failover;

import io.millrace.benchmarks.machine.DeviceUsage;
import io.millrace.benchmarks.report.SampleLog;
import io.millrace.benchmarks.servers.ProcessGroup;
import io.millrace.benchmarks.servers.ServerCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The command {@code bin/bench idle}: restarts and a failover of a cluster in which few partitions are active. */
@Command(
        name = "bin/bench idle",
        mixinStandardHelpOptions = true,
        sortOptions = false,
        description = "Measures three brokers with 100 active partitions and many idle ones,"
                + " on all of which a consumer waits.")
public final class IdleMain implements Callable<Integer> {
    private static final String ACTIVE = "active";
    private static final int ACTIVE_PARTITIONS = 100;
    private static final int PARTITIONS_PER_TOPIC = 100;
    private static final int FIRST_WRITES = 200;
    private static final int TIMEOUT_MILLIS = 900_000;

    @Option(names = "--runs", paramLabel = "N", description = "Number of repetitions. Default: 3.")
    private int runs = 3;

    @Option(names = "--partitions", paramLabel = "N", description = "All partitions. Default: 10000.")
    private int partitions = 10_000;

    @Option(
            names = "--systems",
            split = ",",
            paramLabel = "SYSTEM",
            description = "Default: millrace,millrace-small,kafka. The second has only the active partitions.")
    private List<String> systems = List.of("millrace", "millrace-small", "kafka");

    @Option(names = "--out", required = true, hidden = true)
    private Path out = Path.of("");

    @Option(names = "--kafka-version", required = true, hidden = true)
    private String kafkaVersion = "";

    private IdleMain() {}

    /** Runs the command. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new IdleMain()).execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        for (String system : systems) {
            Path data = out.toAbsolutePath().resolve(system + "/data");
            Optional<String> kafka = Optional.of(kafkaVersion).filter(any -> system.equals("kafka"));
            try (FailoverCluster cluster =
                    FailoverCluster.onLoopback(Path.of("").toAbsolutePath(), kafka, ServerCluster.COUNT, data)) {
                new Measurement(system, cluster).run();
            }
        }
        new SampleLog(out).print();
        return 0;
    }

    private final class Measurement {
        private final String system;
        private final FailoverCluster cluster;
        private final boolean isKafka;
        private final List<TopicPartition> active = partitionsOf(ACTIVE).toList();
        private final List<TopicPartition> idle;
        private int run;

        Measurement(String system, FailoverCluster cluster) {
            this.system = system;
            this.cluster = cluster;
            this.isKafka = system.equals("kafka");
            int topics = system.endsWith("-small") ? 0 : (partitions - ACTIVE_PARTITIONS) / PARTITIONS_PER_TOPIC;
            this.idle = IntStream.range(0, topics)
                    .boxed()
                    .flatMap(number -> partitionsOf("idle-" + number))
                    .toList();
        }

        void run() throws Exception {
            cluster.startMissing();
            StartupMain.createTopic(settings(), new NewTopic(ACTIVE, ACTIVE_PARTITIONS, (short) ServerCluster.COUNT));
            write(active);
            if (!idle.isEmpty()) {
                createIdlePartitions();
            }
            try (var consumer = new WaitingConsumer(
                    cluster.kafkaSettings(),
                    Stream.concat(active.stream(), idle.stream()).toList())) {
                for (run = 1; run <= runs; run++) {
                    measureFirstWrites(consumer);
                }
                passivate();
                for (run = 1; run <= runs; run++) {
                    restart("TERM", "clean restart, s");
                    restart("KILL", "restart after kill -9, s");
                    failOver();
                }
                consumer.check();
            }
        }

        private void createIdlePartitions() throws Exception {
            long before = liveHeapBytes();
            setIdleTime("2s");
            long startNanos = System.nanoTime();
            try (Admin admin = Admin.create(settings())) {
                for (int first = 0; first < idle.size(); first += PARTITIONS_PER_TOPIC) {
                    admin.createTopics(List.of(new NewTopic(
                                    idle.get(first).topic(), PARTITIONS_PER_TOPIC, (short) ServerCluster.COUNT)))
                            .all()
                            .get();
                }
            }
            record("create, s", secondsSince(startNanos));
            for (int first = 0; first < idle.size(); first += 1_000) {
                write(idle.subList(first, Math.min(idle.size(), first + 1_000)));
            }
            record("create and write to all, s", secondsSince(startNanos));
            passivate();
            record("heap per idle replica, bytes", (double) (liveHeapBytes() - before) / idle.size());
        }

        /** Passivates all partitions with a short idle time, and then sets a long one for the active partitions. */
        private void passivate() throws Exception {
            if (!isKafka && !idle.isEmpty()) {
                setIdleTime("2s");
                while (cluster.metric(1, "millrace_replicas_passive") < idle.size() + active.size()) {
                    Thread.sleep(1_000);
                }
                setIdleTime("5m");
                write(active);
            }
        }

        private void setIdleTime(String time) throws IOException {
            if (!isKafka) {
                cluster.runCommand("broker", "config", "set", "--all", "passivation.idle-time=" + time);
            }
        }

        private void measureFirstWrites(WaitingConsumer consumer) throws Exception {
            if (idle.size() < run * FIRST_WRITES) {
                return;
            }
            StartupMain.awaitQuiet(cluster);
            List<Double> millis = new ArrayList<>();
            List<Double> deliveryMillis = new ArrayList<>();
            try (var producer = producer()) {
                write(producer, active);
                for (TopicPartition partition : idle.subList((run - 1) * FIRST_WRITES, run * FIRST_WRITES)) {
                    var _ = producer.partitionsFor(partition.topic());
                    Future<Long> delivery = consumer.nextDeliveryNanos(partition);
                    long startNanos = System.nanoTime();
                    write(producer, List.of(partition));
                    long acknowledgedNanos = System.nanoTime();
                    millis.add((acknowledgedNanos - startNanos) / 1e6);
                    long deliveredNanos = delivery.get(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
                    // The consumer can have the record before the producer has its response.
                    deliveryMillis.add(Math.max(0, deliveredNanos - acknowledgedNanos) / 1e6);
                }
            }
            recordPercentiles("first write", millis);
            recordPercentiles("delivery of a first write", deliveryMillis);
        }

        private void recordPercentiles(String metric, List<Double> millis) {
            Collections.sort(millis);
            record(metric + ", p50 ms", millis.get(FIRST_WRITES / 2));
            record(metric + ", p99 ms", millis.get(FIRST_WRITES * 99 / 100));
        }

        private void restart(String signal, String metric) throws Exception {
            cluster.stop(signal);
            DeviceUsage.sync();
            long startNanos = System.nanoTime();
            cluster.startMissing();
            write(active);
            record(metric, secondsSince(startNanos));
            StartupMain.awaitQuiet(cluster);
        }

        private void failOver() throws Exception {
            try (var producer = producer()) {
                write(producer, active);
                long startNanos = System.nanoTime();
                cluster.kill(1);
                write(producer, active);
                record("failover, s", secondsSince(startNanos));
            }
            if (run < runs) {
                cluster.startMissing();
                StartupMain.awaitQuiet(cluster);
            }
        }

        private long liveHeapBytes() throws IOException {
            Path histogram = out.resolve(system + "/histogram.txt");
            Files.deleteIfExists(histogram);
            ProcessGroup.run(
                    new ProcessBuilder(
                            System.getProperty("java.home") + "/bin/jcmd",
                            "" + cluster.pids().get(0),
                            "GC.class_histogram"),
                    histogram);
            String text = Files.readString(histogram).strip();
            return Long.parseLong(text.substring(text.lastIndexOf(' ') + 1));
        }

        private void write(List<TopicPartition> targets) throws Exception {
            try (var producer = producer()) {
                write(producer, targets);
            }
        }

        private static void write(KafkaProducer<byte[], byte[]> producer, List<TopicPartition> targets)
                throws Exception {
            List<Future<?>> writes = new ArrayList<>();
            targets.forEach(to -> writes.add(
                    producer.send(new ProducerRecord<>(to.topic(), to.partition(), null, new byte[10_000]))));
            for (Future<?> write : writes) {
                write.get();
            }
        }

        private KafkaProducer<byte[], byte[]> producer() throws IOException {
            return new KafkaProducer<>(settings(), new ByteArraySerializer(), new ByteArraySerializer());
        }

        private Map<String, Object> settings() throws IOException {
            Map<String, Object> settings = StartupMain.clientSettings(cluster, 50);
            settings.put("linger.ms", 0);
            return settings;
        }

        private void record(String metric, double value) {
            System.err.printf(Locale.ROOT, "%s, run %d, %s: %.2f%n", system, run, metric, value);
            new SampleLog(out).add("idle", metric, system, Math.max(1, run), value);
        }
    }

    private static Stream<TopicPartition> partitionsOf(String topic) {
        return IntStream.range(0, PARTITIONS_PER_TOPIC).mapToObj(number -> new TopicPartition(topic, number));
    }

    private static double secondsSince(long startNanos) {
        return (System.nanoTime() - startNanos) / 1e9;
    }

    /** Kafka's consumer with its default settings, which polls the ends of the partitions on its own thread. */
    private static final class WaitingConsumer implements AutoCloseable {
        private final KafkaConsumer<byte[], byte[]> consumer;
        private final CompletableFuture<Void> polling;
        private final Map<TopicPartition, CompletableFuture<Long>> deliveries = new ConcurrentHashMap<>();

        WaitingConsumer(Map<String, Object> settings, List<TopicPartition> partitions) {
            settings.remove("request.timeout.ms");
            consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
            consumer.assign(partitions);
            consumer.endOffsets(partitions, Duration.ofMillis(TIMEOUT_MILLIS)).forEach(consumer::seek);
            polling = CompletableFuture.runAsync(
                    () -> {
                        while (true) {
                            consumer.poll(Duration.ofSeconds(1)).partitions().forEach(this::onDelivered);
                        }
                    },
                    task -> new Thread(task).start());
        }

        /** Returns the {@link System#nanoTime} at which the next records of a partition arrive. */
        Future<Long> nextDeliveryNanos(TopicPartition partition) {
            return deliveries.computeIfAbsent(partition, any -> new CompletableFuture<>());
        }

        private void onDelivered(TopicPartition partition) {
            CompletableFuture<Long> delivery = deliveries.remove(partition);
            if (delivery != null) {
                delivery.complete(System.nanoTime());
            }
        }

        /** Throws if the consumer has failed. */
        void check() {
            var _ = polling.getNow(null);
        }

        @Override
        public void close() {
            consumer.wakeup();
            polling.exceptionally(wokenUp -> null).join();
            consumer.close();
        }
    }
}
