package io.millrace.benchmarks.paired;

import io.millrace.benchmarks.cluster.BenchMain;
import io.millrace.benchmarks.cluster.Driver;
import io.millrace.benchmarks.cluster.LoadClient;
import io.millrace.benchmarks.cluster.MillraceLoadClient;
import io.millrace.benchmarks.cluster.PollingThread;
import io.millrace.benchmarks.machine.ProcessUsage;
import io.millrace.benchmarks.servers.MillraceCluster;
import io.millrace.benchmarks.servers.ServerCluster;
import io.millrace.cli.load.LoadGenerator;
import io.millrace.cli.load.Payloads;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.Admin;
import io.millrace.client.admin.NewTopic;
import io.millrace.client.admin.TopicDescription.PartitionDescription;
import io.millrace.client.admin.TopicDescription.RemoteLogDescription;
import io.millrace.client.consumer.Consumer;
import io.millrace.objectstore.ObjectStore;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.ListReassignmentsRequest;
import io.millrace.protocol.v1.ReassignPartitionsRequest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.ToLongFunction;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The cases of {@code bin/bench tiered}. Each method measures one run, either of its case or of the baseline. */
final class TieredScenarios implements AutoCloseable {
    static final int READERS = 50;

    private static final String TIERED = "tiered";
    private static final String UNTIERED = "untiered";
    private static final String LIVE = "live";
    private static final int RECORD_BYTES = 1_024;
    private static final int WRITE_PARTITIONS = 3;
    /** The size of a full object. A smaller remainder waits for the upload interval, so it is not a backlog. */
    private static final int OBJECT_BYTES = 16 << 20;

    private static final Duration TIMEOUT = Duration.ofMinutes(5);
    private static final Pattern DATA_KEY = Pattern.compile(".*/data/\\d+-(\\d+)-.*");

    private final MillraceCluster cluster;
    private final Path directory;
    private final MillraceLoadClient load;

    private final Admin admin;
    private final ObjectStore store;
    private final Duration duration;
    private final List<byte[]> values = Payloads.random(RECORD_BYTES);
    /** One client for each reader of the history. */
    private final List<MillraceClient> clients = new ArrayList<>();

    TieredScenarios(
            MillraceCluster cluster, Path directory, MillraceLoadClient load, ObjectStore store, Duration duration) {
        this.cluster = cluster;
        this.directory = directory;
        this.load = load;
        this.admin = load.client().admin();
        this.store = store;
        this.duration = duration;
    }

    void createWriteTopics() {
        String localBytes = Integer.toString(64 << 20);
        admin.createTopic(UNTIERED, WRITE_PARTITIONS, ServerCluster.COUNT, Map.of("retention.bytes", localBytes));
        admin.createTopic(
                TIERED,
                WRITE_PARTITIONS,
                ServerCluster.COUNT,
                Map.of("remote.storage.enable", "true", "local.retention.bytes", localBytes));
    }

    /**
     * Writes as fast as possible. The sustainable rate is between the two reported ones: the first ignores the backlog
     * of uploads, and the second includes up to a second in which the brokers wait for their next check.
     */
    Map<String, Double> write(boolean baseline) throws Exception {
        String topic = baseline ? UNTIERED : TIERED;
        Driver.awaitIdle(topic, cluster.pids());
        long before = sum(topic, partition -> partition.highWatermark().orElseThrow());
        double cpuBefore = cpuSeconds();
        long startNanos = System.nanoTime();
        var _ = produce(topic, WRITE_PARTITIONS, 0);
        double writeSeconds = secondsSince(startNanos);
        long backlog = sum(topic, TieredScenarios::backlogBytes);
        await("the uploads have caught up", () -> sum(topic, TieredScenarios::backlogBytes) == 0);
        double totalSeconds = secondsSince(startNanos);
        double megabytes =
                megabytes(sum(topic, partition -> partition.highWatermark().orElseThrow()) - before);
        Map<String, Double> figures = new HashMap<>(Map.of(
                "MB/s until acknowledged", megabytes / writeSeconds,
                "MB/s until uploaded", megabytes / totalSeconds,
                "broker CPU s per GB", (cpuSeconds() - cpuBefore) / megabytes * 1e3));
        if (!baseline) {
            figures.put("upload backlog at the last write, MB", backlog / 1e6);
        }
        return figures;
    }

    private static long backlogBytes(PartitionDescription partition) {
        return partition
                .remote()
                .map(log -> log.pendingBytes() / OBJECT_BYTES * OBJECT_BYTES)
                .orElse(0L);
    }

    /** Fills a partition that has two replicas, and waits until only its tail is local. */
    void loadHistory(long bytes) throws Exception {
        long startNanos = System.nanoTime();
        long tailBytes = bytes / 20;
        load.createTopic(LIVE, 1);
        fill(
                TIERED,
                bytes / RECORD_BYTES,
                Map.of(
                        "remote.storage.enable", "true",
                        "remote.upload.interval.ms", "1000",
                        "local.retention.bytes", Long.toString(tailBytes)));
        await("the history is uploaded", () -> history().pendingBytes() == 0);
        await(
                "only the tail is local",
                () -> describe(TIERED).sizeBytes().orElseThrow() < tailBytes + 2L * OBJECT_BYTES);
        BenchMain.log(
                "wrote and uploaded %,d MB in %.1f s", history().sizeBytes() / 1_000_000, secondsSince(startNanos));
        Driver.awaitIdle(TIERED, cluster.pids());
    }

    void loadTail() throws Exception {
        fill(UNTIERED, history().uploadedEndOffset() - history().localStartOffset(), Map.of());
    }

    private void fill(String topic, long records, Map<String, String> settings) throws Exception {
        Map<String, String> all = new HashMap<>(settings);
        all.put("segment.bytes", Integer.toString(OBJECT_BYTES));
        admin.createTopic(new NewTopic(topic, List.of(List.of(1, 2))).withConfigs(all));
        try (LoadClient.Sender sender = load.sender(topic, 1, values, true)) {
            Driver.send(sender, 0, Math.toIntExact(records));
        }
    }

    /** Consumes the first fifth of the history. The baseline downloads the same objects whole, one at a time. */
    Map<String, Double> read(boolean baseline) throws Exception {
        NavigableMap<Long, String> keysByEnd = new TreeMap<>();
        store.forEachKey(
                "",
                key -> DATA_KEY.matcher(key).results().forEach(end -> keysByEnd.put(Long.valueOf(end.group(1)), key)));
        long records = keysByEnd.tailMap(history().uploadedEndOffset() / 5).firstKey();
        double cpuBefore = cpuSeconds();
        double downloaded = -downloadedMegabytes();
        long startNanos = System.nanoTime();
        if (baseline) {
            for (String key : keysByEnd.headMap(records, true).values()) {
                downloaded += store.get(key, 0, 2 * OBJECT_BYTES).length / 1e6;
            }
        } else {
            AtomicLong read = new AtomicLong();
            PollingThread consumer = consume(load.client(), 0, Long.MAX_VALUE, read);
            try (consumer) {
                await("the history is read", () -> read.get() >= records);
            }
        }
        double rate = megabytes(records) / secondsSince(startNanos);
        Map<String, Double> figures =
                new HashMap<>(Map.of("MB/s", rate, "downloaded, MB", downloaded + downloadedMegabytes()));
        if (!baseline) {
            figures.put("broker CPU s per GB", (cpuSeconds() - cpuBefore) / megabytes(records) * 1e3);
        }
        return figures;
    }

    /** Produces at a fixed rate, while each reader loops over its own part of the history on its own connection. */
    Map<String, Double> readers(boolean baseline) throws Exception {
        long share = history().localStartOffset() / READERS;
        List<AtomicLong> counts =
                Stream.generate(AtomicLong::new).limit(baseline ? 0 : READERS).toList();
        while (clients.size() < counts.size()) {
            clients.add(MillraceClient.builder().bootstrap(cluster.bootstrap()).build());
        }
        List<PollingThread> consumers = new ArrayList<>();
        for (int i = 0; i < counts.size(); i++) {
            consumers.add(consume(clients.get(i), i * share, (i + 1) * share, counts.get(i)));
        }
        await("all readers have started", () -> counts.stream().allMatch(count -> count.get() > 0));
        double downloadedBefore = downloadedMegabytes();
        counts.forEach(count -> count.set(0));
        long startNanos = System.nanoTime();
        LoadGenerator.Result result = produce(LIVE, 1, Driver.PACED_PER_SECOND);
        double seconds = secondsSince(startNanos);
        LongSummaryStatistics read = counts.stream().mapToLong(AtomicLong::get).summaryStatistics();
        Map<String, Double> figures = new HashMap<>(Map.of(
                "producer, records/s", result.recordsPerSecond(),
                "producer, p50, ms", result.latencyMillis(50),
                "producer, p99, ms", result.latencyMillis(99)));
        if (!baseline) {
            figures.put("readers, MB/s in total", megabytes(read.getSum()) / seconds);
            figures.put("readers, MB/s of the slowest", megabytes(read.getMin()) / seconds);
            // This fails if a broker has exited because its heap was full.
            figures.put("store, MB/s", (downloadedMegabytes() - downloadedBefore) / seconds);
        }
        consumers.forEach(PollingThread::requestStop);
        consumers.forEach(PollingThread::close);
        return figures;
    }

    private static PollingThread consume(MillraceClient client, long offset, long endOffset, AtomicLong count) {
        TopicPartition partition = new TopicPartition(TIERED, 0);
        Consumer consumer = client.newConsumer();
        consumer.assign(List.of(partition));
        consumer.seek(partition, offset);
        return new PollingThread(consumer, wait -> {
            count.addAndGet(consumer.poll(wait).size());
            if (consumer.position(partition).orElse(0) >= endOffset) {
                consumer.seek(partition, offset);
            }
        });
    }

    /** Adds an empty replica on a running broker, so that the time does not include the start of a JVM. */
    Map<String, Double> rebuild(boolean baseline) throws Exception {
        String topic = baseline ? UNTIERED : TIERED;
        Driver.awaitIdle(topic, cluster.pids());
        long startNanos = System.nanoTime();
        reassign(topic, List.of(1, 2, 3));
        double seconds = secondsSince(startNanos);
        double copied;
        try (Stream<Path> files = Files.walk(directory.resolve("broker-3/data/replicas"))) {
            copied = files.filter(file -> file.toString().contains("/" + topic + "-0~"))
                    .mapToDouble(file -> file.toFile().length() / 1e6)
                    .sum();
        }
        reassign(topic, List.of(1, 2));
        return Map.of("until the reassignment is complete, s", seconds, "size of the new replica, MB", copied);
    }

    private void reassign(String topic, List<Integer> brokers) throws InterruptedException {
        var request = ReassignPartitionsRequest.newBuilder();
        request.addPartitionsBuilder().setTopic(topic).addAllBrokers(brokers);
        load.client().call(AdminServiceGrpc.getReassignPartitionsMethod(), request.build());
        await(
                topic + " is on the brokers " + brokers,
                () -> describe(topic).inSyncReplicas().size() == brokers.size()
                        && load.client()
                                .call(
                                        AdminServiceGrpc.getListReassignmentsMethod(),
                                        ListReassignmentsRequest.getDefaultInstance())
                                .getReassignmentsList()
                                .isEmpty());
    }

    private LoadGenerator.Result produce(String topic, int partitions, int rate) {
        LoadGenerator generator = new LoadGenerator(rate, Duration.ZERO, duration);
        try (LoadClient.Sender sender = load.sender(topic, partitions, values, rate == 0)) {
            LoadGenerator.Result result = generator.run(sender);
            if (result.failed() > 0) {
                throw new IllegalStateException(result.failed() + " records failed", generator.firstFailure());
            }
            return result;
        }
    }

    private long sum(String topic, ToLongFunction<PartitionDescription> figure) {
        return admin.describeTopic(topic).partitions().stream()
                .mapToLong(figure)
                .sum();
    }

    private PartitionDescription describe(String topic) {
        return admin.describeTopic(topic).partitions().get(0);
    }

    private RemoteLogDescription history() {
        return describe(TIERED).remote().orElseThrow();
    }

    private double cpuSeconds() {
        return ProcessUsage.of(cluster.pids()).cpuSeconds();
    }

    private double downloadedMegabytes() throws IOException {
        return MillraceCluster.metrics(directory).getOrDefault("millrace_remote_downloaded_bytes_total", 0.0) / 1e6;
    }

    private static double megabytes(long records) {
        return records / 1e6 * RECORD_BYTES;
    }

    private static double secondsSince(long nanos) {
        return (System.nanoTime() - nanos) / 1e9;
    }

    private static void await(String what, BooleanSupplier condition) throws InterruptedException {
        long startNanos = System.nanoTime();
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() - startNanos > TIMEOUT.toNanos()) {
                throw new IllegalStateException(
                        "Timed out after " + TIMEOUT.toMinutes() + " minutes waiting until " + what);
            }
            Thread.sleep(25);
        }
    }

    @Override
    public void close() {
        clients.forEach(MillraceClient::close);
    }
}
