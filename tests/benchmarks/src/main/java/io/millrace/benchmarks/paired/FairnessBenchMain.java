package io.millrace.benchmarks.paired;

import io.millrace.benchmarks.cluster.BenchMain;
import io.millrace.benchmarks.machine.ProcessUsage;
import io.millrace.benchmarks.paired.ShareConsumers.Load;
import io.millrace.benchmarks.servers.MillraceCluster;
import io.millrace.benchmarks.servers.ServerCluster;
import io.millrace.client.MillraceClient;
import io.millrace.testing.Await;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.SynchronizedHistogram;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The command {@code bin/bench fairness}. Each run has a new share group, which reads its topic from the start. */
@Command(
        name = "bin/bench fairness",
        mixinStandardHelpOptions = true,
        description = "Measures a share group with priorities and fairness keys on three brokers, with Kafka's clients"
                + " and JSON messages of 200 bytes.")
@SuppressWarnings("NullAway.Init") // The cluster and its clients are set by measure().
final class FairnessBenchMain extends PairedBench {
    private static final int PARTITIONS = 8;
    private static final int WIDE_PARTITIONS = 100;
    private static final int WIDE_TENANT_DIGITS = 5;
    private static final int MESSAGE_BYTES = 200;
    private static final int URGENT_EVERY = 1_000;
    private static final long PROBE_INTERVAL_NANOS = 10_000_000;
    private static final String GROUP = "workers";
    private static final String BACKLOG = "backlog";
    private static final String INTERLEAVED = "interleaved";
    private static final Map<String, String> FAIR = Map.of("fairness.key", "json.tenant");
    private static final Map<String, String> BOTH =
            Map.of("priority", "headers.urgent == \"1\" ? 9 : 0", "fairness.key", "json.tenant");
    private static final Load SATURATED = new Load(16, 500, 0);
    private static final Load PACED = new Load(4, 50, 10);

    /** Tenant 0 has the large backlog. One more tenant, which has this number, sends only probes. */
    private static final int TENANTS = 10;

    /** A letter for the tenant follows, so consumers need not parse the JSON. */
    private static final String PREFIX = "{\"tenant\":\"tenant-";

    private static final List<byte[]> VALUES = IntStream.rangeClosed(0, TENANTS)
            .mapToObj(tenant -> value(String.valueOf((char) ('a' + tenant))))
            .toList();

    @Option(names = "--messages", paramLabel = "N", description = "The backlog of one tenant. Default: 2000000.")
    private int messages = 2_000_000;

    private MillraceCluster cluster;
    private MillraceClient client;

    private FairnessBenchMain() {}

    /** Runs {@code bin/bench fairness}. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new FairnessBenchMain()).execute(arguments));
    }

    @Override
    void measure() throws Exception {
        cluster = startCluster("", newDirectory());
        client = closeLater(
                MillraceClient.builder().bootstrap(cluster.bootstrap()).build());
        client.admin().createTopic(BACKLOG, PARTITIONS, ServerCluster.COUNT);
        client.admin().createTopic(INTERLEAVED, PARTITIONS, ServerCluster.COUNT);
        Random random = new Random(1);
        fill(messages, i -> job(BACKLOG, null, 0, i % URGENT_EVERY == 0));
        fill(messages / 4, i -> job(INTERLEAVED, null, random.nextInt(TENANTS), i % URGENT_EVERY == 0));
        compare(BACKLOG, 1, "both settings", "none", plain -> drain(BACKLOG, messages, plain ? Map.of() : BOTH));
        compare(
                INTERLEAVED,
                0,
                "both settings",
                "none",
                plain -> drain(INTERLEAVED, messages / 4, plain ? Map.of() : BOTH));
        measureManyTenants();
        compare("failing tenant", 1, "fails", "succeeds", succeeds -> serveHealthyTenants(!succeeds));

        for (int run = 1; run <= runs; run++) {
            createScannedGroup();
            measureLatency("paced", PACED, run);
            measureLatency("saturated", SATURATED, run);
            deleteGroup();
        }
        // Each of the other tenants has one partition, as if it were the record key.
        for (int tenant : IntStream.range(1, TENANTS).toArray()) {
            fill(messages / 40, i -> job(BACKLOG, tenant % PARTITIONS, tenant, false));
        }
        for (int run = 1; run <= runs; run++) {
            createScannedGroup();
            report("shares", "largest deviation, %", "saturated", run, deviationPercent());
            deleteGroup();
        }
    }

    /** Measures the cost of many tenants in many partitions, and whether priorities and fairness hold for them. */
    private void measureManyTenants() throws Exception {
        measureCostOfTenants();
        for (int tenants : List.of(1_000, 10_000)) {
            String topic = fillWideTopic(tenants, tenants * WIDE_PARTITIONS);
            for (int run = 1; run <= runs; run++) {
                measureOvertaking(topic, tenants, run);
            }
            client.admin().deleteTopic(topic);
        }
    }

    private void measureCostOfTenants() throws Exception {
        int jobs = 100_000;
        String grouped = fillWideTopic(100, jobs);
        compare(
                "100 tenants in 100 partitions",
                3,
                "fairness.key",
                "none",
                plain -> drain(grouped, jobs, plain ? Map.of() : FAIR));
        client.admin().deleteTopic(grouped);

        String mixed = "tenants-mixed";
        Random random = new Random(1);
        client.admin().createTopic(mixed, WIDE_PARTITIONS, ServerCluster.COUNT);
        fill(jobs, i -> wideJob(mixed, i % WIDE_PARTITIONS, random.nextInt(100)));
        compare(
                "100 tenants in random order",
                3,
                "fairness.key",
                "none",
                plain -> drain(mixed, jobs, plain ? Map.of() : FAIR));
        client.admin().deleteTopic(mixed);
    }

    /** Each tenant has jobs in every partition. It sends them together, so the order of the log is unfair. */
    private String fillWideTopic(int tenants, int jobs) {
        String topic = "tenants-" + tenants;
        client.admin().createTopic(topic, WIDE_PARTITIONS, ServerCluster.COUNT);
        fill(jobs, i -> wideJob(topic, i % WIDE_PARTITIONS, i / (jobs / tenants)));
        return topic;
    }

    /** Counts the deliveries that an urgent job waits for, and the tenants among the next five jobs for each tenant. */
    private void measureOvertaking(String topic, int tenants, int run) throws InterruptedException {
        createGroup(BOTH);
        String marker = "urgent-" + run;
        AtomicLong deliveries = new AtomicLong();
        AtomicLong urgentAt = new AtomicLong(-1);
        Set<String> served = ConcurrentHashMap.newKeySet();
        try (var consumers =
                new ShareConsumers(cluster.bootstrap(), topic, GROUP, new Load(1, tenants / 50, 20), record -> {
                    long delivery = deliveries.incrementAndGet();
                    if (record.headers().lastHeader(marker) != null) {
                        urgentAt.set(delivery);
                    } else if (urgentAt.get() >= 0 && delivery <= urgentAt.get() + 5L * tenants) {
                        served.add(new String(
                                record.value(), 0, PREFIX.length() + WIDE_TENANT_DIGITS, StandardCharsets.UTF_8));
                    }
                })) {
            consumers.await(1);
            Await.until(
                    "the backlog is scanned",
                    () -> client.queueAdmin().describeGroup(GROUP).unscanned() == 0);
            var urgent = wideJob(topic, 0, 0);
            urgent.headers().add("urgent", new byte[] {'1'}).add(marker, new byte[0]);
            fill(1, i -> urgent);
            long sentAt = deliveries.get();
            Await.until("the urgent job is delivered", () -> urgentAt.get() >= 0);

            Await.until("the tenants have had their turns", () -> deliveries.get() >= urgentAt.get() + 5L * tenants);
            String scenario = tenants + " tenants in 100 partitions";
            report(scenario, "deliveries before an urgent job", "paced", run, (double)
                    Math.max(0, urgentAt.get() - sentAt - 1));
            report(scenario, "tenants served in five turns, %", "paced", run, 100.0 * served.size() / tenants);
        }
        deleteGroup();
    }

    private static ProducerRecord<byte[], byte[]> wideJob(String topic, int partition, int tenant) {
        String name = String.format(Locale.ROOT, "%0" + WIDE_TENANT_DIGITS + "d", tenant);
        return new ProducerRecord<>(topic, partition, null, value(name));
    }

    /** The time includes the subscription, so it covers all of the scan. */
    private Map<String, Double> drain(String topic, int count, Map<String, String> settings)
            throws InterruptedException {
        createGroup(settings);
        double cpuBefore = ProcessUsage.of(cluster.pids()).cpuSeconds();
        Map<String, Double> figures = new HashMap<>();
        try (var consumers = new ShareConsumers(cluster.bootstrap(), topic, GROUP, SATURATED, record -> {})) {
            figures.put("first acknowledgement, s", consumers.await(1));
            figures.put("messages/s", count / consumers.await(count));
            double cpuSeconds = ProcessUsage.of(cluster.pids()).cpuSeconds() - cpuBefore;
            figures.put("broker CPU s per million", cpuSeconds / count * 1e6);
        }
        deleteGroup();
        return figures;
    }

    /** Measures the other tenants until most of their messages are delivered. */
    private Map<String, Double> serveHealthyTenants(boolean firstTenantFails) throws InterruptedException {
        createGroup(BOTH);
        int count = messages / 5;
        CountDownLatch healthy = new CountDownLatch(count);
        double elapsedSeconds;
        try (var consumers = new ShareConsumers(
                cluster.bootstrap(),
                INTERLEAVED,
                GROUP,
                SATURATED,
                record -> {
                    if (tenant(record) != 0) {
                        healthy.countDown();
                    }
                },
                record -> firstTenantFails && tenant(record) == 0)) {
            if (!healthy.await(Await.TIMEOUT.toSeconds(), TimeUnit.SECONDS)) {
                throw new IllegalStateException(healthy.getCount() + " messages of healthy tenants were not delivered");
            }
            elapsedSeconds = consumers.await(0);
        }
        deleteGroup();
        return Map.of("healthy messages/s", count / elapsedSeconds);
    }

    /** A group scans only while it has a consumer. This one is slow, so that nearly all of the backlog remains. */
    private void createScannedGroup() throws InterruptedException {
        createGroup(BOTH);
        try (Probes probes = new Probes();
                var consumer = new ShareConsumers(cluster.bootstrap(), BACKLOG, GROUP, new Load(1, 200, 20), probes)) {
            probes.sendToAllPartitions();
            BenchMain.log("scanned after %.1f s and %d deliveries", consumer.await(0), consumer.acknowledged());
        }
    }

    private void measureLatency(String name, Load load, int run) throws InterruptedException {
        try (Probes probes = new Probes();
                var consumers = new ShareConsumers(cluster.bootstrap(), BACKLOG, GROUP, load, probes)) {
            // The clients must have their connections before the measurement begins.
            consumers.await(3L * load.consumers() * load.messagesMax());
            probes.sendToAllPartitions();
            long before = consumers.acknowledged();
            long startNanos = System.nanoTime();
            long dueNanos = startNanos;
            do {
                TimeUnit.NANOSECONDS.sleep(dueNanos - System.nanoTime());
                probes.send(dueNanos);
                dueNanos += PROBE_INTERVAL_NANOS;
            } while (dueNanos - startNanos < seconds * 1e9 && consumers.acknowledged() < messages * 0.7);
            probes.await();
            double rate = (consumers.acknowledged() - before) * 1e9 / (System.nanoTime() - startNanos);
            report("latency", "messages/s", name, run, rate);
            for (int percentile : List.of(50, 99)) {
                String metric = ", p" + percentile + ", ms";
                report("latency", "urgent" + metric, name, run, probes.urgent.getValueAtPercentile(percentile) / 1e6);
                report("latency", "other" + metric, name, run, probes.other.getValueAtPercentile(percentile) / 1e6);
            }
        }
    }

    /** Counts the first deliveries. With equal shares, each of the small tenants keeps over half of its backlog. */
    private double deviationPercent() throws InterruptedException {
        int share = messages / 100;
        AtomicLong remaining = new AtomicLong((long) TENANTS * share);
        AtomicLongArray counts = new AtomicLongArray(TENANTS + 1);
        try (var consumers = new ShareConsumers(cluster.bootstrap(), BACKLOG, GROUP, SATURATED, record -> {
            if (remaining.decrementAndGet() >= 0) {
                counts.incrementAndGet(tenant(record));
            }
        })) {
            consumers.await((long) TENANTS * share);
        }
        BenchMain.log("deliveries by tenant: %s", counts);
        return IntStream.range(0, TENANTS)
                .mapToDouble(tenant -> 100.0 * Math.abs(counts.get(tenant) - share) / share)
                .max()
                .orElseThrow();
    }

    /** Pairs of an urgent message of tenant 0 and an ordinary one of another tenant, with their latencies in ns. */
    private final class Probes implements Consumer<ConsumerRecord<byte[], byte[]>>, AutoCloseable {
        final Histogram urgent = new SynchronizedHistogram(3);
        final Histogram other = new SynchronizedHistogram(3);
        private final KafkaProducer<byte[], byte[]> producer = producer();
        private final long createdNanos = System.nanoTime();
        private int pairs;

        /** The latency starts when the pair was due, so that a stall of the sender is not hidden. */
        void send(long dueNanos) {
            int partition = pairs++ % PARTITIONS;
            for (var probe : List.of(job(BACKLOG, partition, 0, true), job(BACKLOG, partition, TENANTS, false))) {
                probe.headers()
                        .add(
                                "due",
                                ByteBuffer.allocate(Long.BYTES)
                                        .putLong(dueNanos)
                                        .array());
                var _ = producer.send(probe); // After a failure, await() times out.
            }
        }

        /** Waits for a pair from the end of each partition, and discards the latencies. */
        void sendToAllPartitions() {
            IntStream.range(0, PARTITIONS).forEach(i -> send(System.nanoTime()));
            await();
            urgent.reset();
            other.reset();
            pairs = 0;
        }

        void await() {
            Await.until("all probes are delivered", () -> urgent.getTotalCount() + other.getTotalCount() >= 2L * pairs);
        }

        /** Ignores the probes that earlier runs have left in the topic. */
        @Override
        public void accept(ConsumerRecord<byte[], byte[]> record) {
            Header due = record.headers().lastHeader("due");
            long dueNanos =
                    due == null ? createdNanos : ByteBuffer.wrap(due.value()).getLong();
            if (dueNanos - createdNanos > 0) {
                (tenant(record) == 0 ? urgent : other).recordValue(Math.max(0, System.nanoTime() - dueNanos));
            }
        }

        @Override
        public void close() {
            producer.close();
        }
    }

    private void createGroup(Map<String, String> expressions) {
        Map<String, String> settings = new HashMap<>(Map.of("defaults", "kafka", "auto.offset.reset", "earliest"));
        settings.putAll(expressions);
        // One name means one coordinator, so the warm-up covers the broker that does the work in every run.
        Await.untilAsserted(() -> client.queueAdmin().alterGroup(GROUP, settings));
    }

    private void deleteGroup() {
        Await.untilAsserted(() -> client.queueAdmin().deleteGroup(GROUP));
    }

    private void report(String scenario, String metric, String load, int run, double value) {
        BenchMain.log("%s, %s, %s: %.1f", scenario, load, metric, value);
        samples().add(scenario, metric, load, run, value);
    }

    private void fill(int count, IntFunction<ProducerRecord<byte[], byte[]>> jobs) {
        AtomicReference<@Nullable Exception> failure = new AtomicReference<>();
        try (var producer = producer()) {
            for (int i = 0; i < count; i++) {
                var _ = producer.send(jobs.apply(i), (metadata, thrown) -> failure.compareAndSet(null, thrown));
            }
        }
        if (failure.get() != null) {
            throw new IllegalStateException("cannot fill the topic", failure.get());
        }
    }

    private KafkaProducer<byte[], byte[]> producer() {
        return new KafkaProducer<>(
                Map.of("bootstrap.servers", cluster.bootstrap()), new ByteArraySerializer(), new ByteArraySerializer());
    }

    private static ProducerRecord<byte[], byte[]> job(
            String topic, @Nullable Integer partition, int tenant, boolean urgent) {
        var record = new ProducerRecord<byte[], byte[]>(topic, partition, null, VALUES.get(tenant));
        if (urgent) {
            record.headers().add("urgent", new byte[] {'1'});
        }
        return record;
    }

    private static byte[] value(String tenant) {
        String start = PREFIX + tenant + "\",\"id\":4711,\"type\":\"email\",\"retry\":true,\"body\":\"";
        return (start + "x".repeat(MESSAGE_BYTES - start.length() - 2) + "\"}").getBytes(StandardCharsets.UTF_8);
    }

    private static int tenant(ConsumerRecord<byte[], byte[]> record) {
        return record.value()[PREFIX.length()] - 'a';
    }
}
