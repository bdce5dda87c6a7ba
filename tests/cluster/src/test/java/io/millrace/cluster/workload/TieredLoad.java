package io.millrace.cluster.workload;

import io.millrace.client.MillraceClient;
import io.millrace.client.admin.TopicDescription;
import io.millrace.client.admin.TopicDescription.RemoteLogDescription;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.FetchOptions;
import io.millrace.client.consumer.FetchedRecords;
import io.millrace.cluster.ProcessCluster;
import io.millrace.cluster.proxy.StoreProxy;
import io.millrace.objectstore.SeaweedServer;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;

/**
 * The workload of {@code --tiered}. It runs SeaweedFS behind a {@link StoreProxy}, and tiers the topics of the other
 * workloads, whose audits then read from the store. During the faults, it fetches from random offsets on leaders and
 * followers. Each response must match the final log.
 */
public final class TieredLoad implements AutoCloseable {
    private static final Map<String, String> TOPIC_SETTINGS = Map.of(
            "remote.storage.enable", "true",
            "remote.upload.interval.ms", "5000",
            "local.retention.bytes", "1",
            "segment.bytes", "65536",
            "segment.ms", "4000");
    private static final int FETCHES_IN_FLIGHT_MAX = 32;
    private static final long INTERVAL_NANOS = 100_000_000;
    private static final FetchOptions FETCH = new FetchOptions(32 * 1024, 1, Duration.ZERO);

    /** The hash of the committed records in a range of offsets. */
    private record Sample(TopicPartition partition, long offset, long nextOffset, int hash) {}

    private final SeaweedServer server;
    private final StoreProxy proxy;
    private final ProcessCluster cluster;
    private final MillraceClient client;
    private final Random random;
    private final Thread reader = new Thread(this::readHistory, "history-reader");
    private final Semaphore fetches = new Semaphore(FETCHES_IN_FLIGHT_MAX);
    private final Map<TopicPartition, Long> endOffsets = new ConcurrentHashMap<>();
    private final Queue<Sample> samples = new ConcurrentLinkedQueue<>();
    private final Queue<String> problems = new ConcurrentLinkedQueue<>();
    private final Map<ErrorCode, Integer> failures = new ConcurrentSkipListMap<>();
    private volatile boolean stopping;

    /** Starts the store, and configures the brokers, which must not have started. */
    public TieredLoad(Path directory, ProcessCluster cluster, long seed) throws IOException {
        this.server = SeaweedServer.start(directory.resolve("seaweedfs"));
        this.proxy = new StoreProxy(server.port());
        this.cluster = cluster;
        this.client = cluster.client();
        this.random = new Random(seed);
        cluster.addEnvironment(server.environment());
        cluster.addEnvironment(Map.of(
                "MILLRACE_REMOTE_STORAGE_URL", server.url("chaos").replace(":" + server.port(), ":" + proxy.port()),
                "MILLRACE_REMOTE_STORAGE_READ_TIMEOUT", "4 s", // less than an outage
                "MILLRACE_CLEANUP_INTERVAL", "2 s"));
    }

    public StoreProxy proxy() {
        return proxy;
    }

    /** Tiers all existing topics that are not compacted, and starts to read them. */
    public void start() {
        for (TopicDescription topic : client.admin().listTopics(false)) {
            if (!topic.configs().getOrDefault("cleanup.policy", "").contains("compact")) {
                client.admin().alterTopic(topic.name(), TOPIC_SETTINGS, List.of());
                topic.partitions()
                        .forEach(each -> endOffsets.put(new TopicPartition(topic.name(), each.partition()), 0L));
            }
        }
        reader.start();
    }

    private void readHistory() {
        List<TopicPartition> partitions = List.copyOf(endOffsets.keySet());
        while (!stopping) {
            fetches.acquireUninterruptibly();
            TopicPartition partition = partitions.get(random.nextInt(partitions.size()));
            long offset = random.nextLong(endOffsets.getOrDefault(partition, 0L) + 1);
            var unused = fetch(partition, offset, FETCH.withFollowerRead(random.nextBoolean()))
                    .thenAccept(fetched -> {
                        endOffsets.merge(partition, fetched.available().latest(), Math::max);
                        samples.add(new Sample(
                                partition,
                                offset,
                                fetched.nextOffset(),
                                hashes(fetched).hashCode()));
                    })
                    .whenComplete((done, thrown) -> {
                        if (thrown != null) {
                            onFailure(partition, offset, thrown);
                        }
                        fetches.release();
                    });
            LockSupport.parkNanos(INTERVAL_NANOS);
        }
    }

    private void onFailure(TopicPartition partition, long offset, Throwable thrown) {
        if (thrown.getCause() instanceof MillraceException failure && failure.isRetriable()) {
            failures.merge(failure.errorCode(), 1, Integer::sum);
        } else {
            problems.add("a fetch of " + partition + " at offset " + offset + " failed: " + thrown);
        }
    }

    /** Stops reading, and waits until every partition has uploaded its present records and has deleted some locally. */
    public void awaitUploads() throws InterruptedException {
        stopping = true;
        reader.join();
        fetches.acquire(FETCHES_IN_FLIGHT_MAX);
        endOffsets.forEach((partition, end) -> Await.until(
                partition + " is uploaded up to offset " + end + " and has deleted a local segment",
                () -> remote(partition)
                        .filter(log -> log.uploadedEndOffset() >= end && (end == 0 || log.localStartOffset() > 0))
                        .isPresent()));
    }

    /** Compares the responses with the final logs, prints a summary, and returns all problems. */
    public List<String> finish() {
        long remoteRecords = 0;
        for (TopicPartition partition : endOffsets.keySet()) {
            long localStart = remote(partition)
                    .map(RemoteLogDescription::localStartOffset)
                    .orElse(0L);
            NavigableMap<Long, Integer> log = readAll(partition);
            remoteRecords += log.headMap(localStart).size();
            samples.stream()
                    .filter(each -> each.partition().equals(partition)
                            && each.hash()
                                    != log.subMap(each.offset(), each.nextOffset())
                                            .hashCode())
                    .forEach(each -> problems.add(each + " differs from the final log"));
        }
        String logs = cluster.log(1) + cluster.log(2) + cluster.log(3);
        long storeFailures = logs.lines()
                .filter(line -> line.matches(".* cannot (update|read) its remote log.*"))
                .count();
        System.out.printf(
                "tiered: %d partitions, %d records read back from the store, %d store failures logged%n",
                endOffsets.size(), remoteRecords, storeFailures);
        System.out.printf("fetches from random offsets: %d verified, timed out: %s%n", samples.size(), failures);
        if (remoteRecords == 0 || storeFailures == 0 || samples.isEmpty()) {
            problems.add("the run had no remote read, or no request that met an outage; run it for at least 60 s");
        }
        if (logs.contains(Objects.requireNonNull(server.environment().get("AWS_SECRET_ACCESS_KEY")))) {
            problems.add("a broker has logged the secret key");
        }
        return List.copyOf(problems);
    }

    private Optional<RemoteLogDescription> remote(TopicPartition partition) {
        return client.admin()
                .describeTopic(partition.topic())
                .partitions()
                .get(partition.partition())
                .remote();
    }

    private NavigableMap<Long, Integer> readAll(TopicPartition partition) {
        NavigableMap<Long, Integer> log = new TreeMap<>();
        long end = client.reader(partition.topic(), partition.partition())
                .offsets()
                .join()
                .latest();
        for (long next = 0; next < end; ) {
            FetchedRecords fetched =
                    fetch(partition, next, FetchOptions.DEFAULT).join();
            log.putAll(hashes(fetched));
            next = fetched.nextOffset();
        }
        return log;
    }

    private CompletableFuture<FetchedRecords> fetch(TopicPartition partition, long offset, FetchOptions options) {
        return client.reader(partition.topic(), partition.partition()).fetch(offset, options);
    }

    private static Map<Long, Integer> hashes(FetchedRecords fetched) {
        return fetched.records().stream()
                .collect(Collectors.toMap(StoredRecord::offset, each -> Objects.hash(each.key(), each.value())));
    }

    @Override
    public void close() throws IOException {
        stopping = true;
        client.close();
        proxy.close();
        server.close();
    }
}
