package io.millrace.cluster.workload;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.PartitionReader;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.cluster.chaos.audit.Audit;
import io.millrace.cluster.chaos.audit.Gaps;
import io.millrace.cluster.chaos.audit.SentRecords;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.testing.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletionException;
import java.util.concurrent.locks.LockSupport;

/**
 * A workload with one topic and one producer per partition, each sending at a steady rate. It can read the topic back
 * for an audit.
 */
public final class Load implements AutoCloseable {
    private static final String TOPIC = "chaos";
    private static final long NANOS_PER_SECOND = 1_000_000_000;

    private final MillraceClient client;
    private final List<SentRecords> sent = new ArrayList<>();
    private final List<Gaps> gaps = new ArrayList<>();
    private final List<Thread> threads = new ArrayList<>();
    private final Map<String, Integer> failures = new TreeMap<>();
    private volatile boolean stopping;
    private ProducerSettings settings = ProducerSettings.DEFAULT;

    /** Creates the topic. */
    public Load(List<String> addresses, int partitions, int replicationFactor) {
        this(addresses, Optional.empty(), partitions, replicationFactor);
    }

    /** Creates the topic, as {@link LoadUser} if there is a CA file. */
    public Load(List<String> addresses, Optional<Path> caFile, int partitions, int replicationFactor) {
        client = LoadUser.client(String.join(",", addresses), caFile);
        client.admin().createTopic(TOPIC, partitions, replicationFactor);
        for (int partition = 0; partition < partitions; partition++) {
            sent.add(new SentRecords(partition));
            gaps.add(new Gaps());
        }
    }

    /** Lets sends outlast an outage whose length depends on the machine. Call this before {@link #start}. */
    public void retryThroughOutages() {
        settings = settings.withDeliveryTimeout(Duration.ofMinutes(10));
    }

    public static String topic() {
        return TOPIC;
    }

    public int partitions() {
        return sent.size();
    }

    /**
     * Starts the producers.
     *
     * @param recordsPerSecond the total rate of all producers
     */
    public void start(int recordsPerSecond) {
        for (int partition = 0; partition < partitions(); partition++) {
            int ownPartition = partition;
            Thread thread = new Thread(
                    () -> produce(ownPartition, NANOS_PER_SECOND * partitions() / recordsPerSecond),
                    "producer-" + partition);
            threads.add(thread);
            thread.start();
        }
    }

    private void produce(int partition, long intervalNanos) {
        SentRecords values = sent.get(partition);
        Gaps times = gaps.get(partition);
        times.begin(System.nanoTime());
        try (Producer producer = client.newProducer(settings)) {
            long nextSendNanos = System.nanoTime();
            while (!stopping) {
                LockSupport.parkNanos(nextSendNanos - System.nanoTime());
                int number = values.count();
                var _ = producer.send(ProducerRecord.of(TOPIC, values.next()).withPartition(partition))
                        .whenComplete((position, failure) -> {
                            if (failure == null) {
                                values.acknowledged(number, position.offset());
                                times.acknowledged(System.nanoTime());
                            } else {
                                failed(failure);
                            }
                        });
                // After an outage, resume at the normal rate without catching up.
                nextSendNanos = Math.max(nextSendNanos + intervalNanos, System.nanoTime() - intervalNanos);
            }
        }
    }

    private void failed(Throwable thrown) {
        Throwable cause =
                thrown instanceof CompletionException && thrown.getCause() != null ? thrown.getCause() : thrown;
        String reason =
                cause instanceof MillraceException failure ? failure.errorCode().name() : cause.toString();
        synchronized (failures) {
            failures.merge(reason, 1, Integer::sum);
        }
    }

    /** Returns the number of failed sends by reason. */
    public Map<String, Integer> failures() {
        synchronized (failures) {
            return new TreeMap<>(failures);
        }
    }

    public int sent() {
        return sent.stream().mapToInt(SentRecords::count).sum();
    }

    public int acknowledged() {
        return sent.stream().mapToInt(SentRecords::acknowledged).sum();
    }

    /** Returns the records sent to each partition. */
    public List<SentRecords> sentByPartition() {
        return List.copyOf(sent);
    }

    /** Returns the number of acknowledged records of each partition. */
    public List<Integer> acknowledgedByPartition() {
        return sent.stream().map(SentRecords::acknowledged).toList();
    }

    /** Waits until each partition has acknowledged the given number of additional records. */
    public void awaitAcknowledged(int more) {
        List<Integer> before = acknowledgedByPartition();
        Await.until("each partition acknowledges records", () -> {
            List<Integer> now = acknowledgedByPartition();
            for (int partition = 0; partition < partitions(); partition++) {
                if (now.get(partition) < before.get(partition) + more) {
                    return false;
                }
            }
            return true;
        });
    }

    /** Returns the longest gap in ms, over all partitions, that overlaps the interval. */
    public double longestGapMillis(long beginNanos, long endNanos) {
        return gaps.stream()
                .mapToDouble(each -> each.longestMillis(beginNanos, endNanos))
                .max()
                .orElse(0);
    }

    /** Returns the gaps of at least the given length, by partition. */
    public Map<Integer, List<Gaps.Gap>> gapsAtLeast(double millis, long beginNanos, long endNanos) {
        Map<Integer, List<Gaps.Gap>> found = new TreeMap<>();
        for (int partition = 0; partition < partitions(); partition++) {
            found.put(partition, gaps.get(partition).atLeast(millis, beginNanos, endNanos));
        }
        return found;
    }

    /** Stops sending, and waits until every send has been acknowledged or has failed. */
    public void stop() throws InterruptedException {
        stopping = true;
        for (Thread thread : threads) {
            thread.join();
        }
    }

    /** Asserts that no record failed or was lost, duplicated or reordered. Call this after sending has stopped. */
    public void assertAuditPasses() {
        assertThat(failures()).isEmpty();
        for (int partition = 0; partition < partitions(); partition++) {
            Audit.Findings found = audit(partition);
            assertThat(found.isOk()).as("partition %s: %s", partition, found).isTrue();
        }
    }

    /** Reads and audits all records of a partition. */
    public Audit.Findings audit(int partition) {
        Audit audit = new Audit(sent.get(partition));
        PartitionReader reader = client.reader(TOPIC, partition);
        long end = reader.offsets().join().latest();
        for (long next = 0; next < end; ) {
            var fetched = reader.fetch(next).join();
            for (StoredRecord record : fetched.records()) {
                audit.read(record.offset(), record.value());
            }
            next = fetched.nextOffset();
        }
        return audit.finish();
    }

    @Override
    public void close() {
        stopping = true;
        client.close();
    }
}
