package io.millrace.cluster.chaos;

import io.millrace.client.MillraceClient;
import io.millrace.client.admin.Admin;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.producer.TransactionalProducer;
import io.millrace.cluster.ProcessCluster;
import io.millrace.cluster.chaos.audit.Gaps;
import io.millrace.cluster.proxy.NetworkProxy;
import io.millrace.cluster.workload.Transfers;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.KeyPartitioner;
import io.millrace.protocol.TopicPartition;
import io.millrace.testing.Await;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;

/**
 * A light load on the controller and on every group and transaction coordinator, which measures how long each
 * operation takes, including its retries. Its clients stay open until the process exits.
 */
final class CoordinatorProbes {
    private static final String TOPIC = "probes";
    static final TopicPartition PARTITION = new TopicPartition(TOPIC, 0);
    private static final int COORDINATORS = 8;
    private static final Duration PAUSE = Duration.ofSeconds(3);

    /** One repeated operation. {@code succeededNanos} is when its last successful attempt began. */
    private record Probe(String kind, Gaps waits, AtomicLong succeededNanos) {}

    private final List<Probe> probes = new ArrayList<>();
    private final List<Thread> threads = new ArrayList<>();
    private volatile boolean stopping;

    /** Starts the probes. Each kind has its own client, so that it does not detect a fault for another kind. */
    CoordinatorProbes(ProcessCluster cluster) {
        Admin admin = cluster.client().admin();
        admin.createTopic(TOPIC, 1, 3);
        repeat(
                "metadata change",
                () -> admin.alterTopic(
                        TOPIC, Map.of("retention.ms", Long.toString(System.currentTimeMillis())), List.of()));
        MillraceClient groups = cluster.client();
        MillraceClient transactions = cluster.client();
        for (int coordinator = 0; coordinator < COORDINATORS; coordinator++) {
            Consumer member = groups.newConsumer(ConsumerSettings.DEFAULT.withGroup(nameOn(coordinator)));
            member.subscribe(TOPIC);
            repeat("offset commit", () -> {
                do {
                    member.poll(Duration.ofMillis(10));
                } while (member.assignment().isEmpty());
                member.commitSync(Map.of(PARTITION, new OffsetAndMetadata(0, "" + System.nanoTime())));
            });
            TransactionalProducer producer = transactions.transactionalProducer(nameOn(coordinator));
            repeat("transaction", () -> {
                producer.beginTransaction();
                Transfers.send(producer, TOPIC, 0, "probe");
                producer.commitTransaction();
            });
        }
    }

    /** Returns a group id or transactional id that belongs to the coordinator. */
    private static String nameOn(int coordinator) {
        return IntStream.iterate(0, i -> i + 1)
                .mapToObj(i -> "probe-" + i)
                .filter(name -> KeyPartitioner.forKey(Bytes.utf8(name), COORDINATORS) == coordinator)
                .findFirst()
                .orElseThrow();
    }

    private void repeat(String kind, Runnable operation) {
        Probe probe = new Probe(kind, new Gaps(), new AtomicLong(System.nanoTime()));
        probes.add(probe);
        threads.add(NetworkProxy.daemon(kind, () -> {
            probe.waits().begin(System.nanoTime());
            while (!stopping) {
                try {
                    long began = System.nanoTime();
                    operation.run();
                    probe.waits().acknowledged(System.nanoTime());
                    probe.succeededNanos().set(began);
                    LockSupport.parkNanos(PAUSE.toNanos());
                    probe.waits().begin(System.nanoTime());
                } catch (MillraceException e) {
                    RacksMain.log("retrying the " + kind + " after " + e.errorCode() + ": " + e.getMessage());
                    LockSupport.parkNanos(PAUSE.toNanos() / 10);
                }
            }
        }));
    }

    /** Ends the pause of every probe, and waits until it has completed an operation that began after this call. */
    void awaitProgress() {
        long now = System.nanoTime();
        threads.forEach(LockSupport::unpark);
        probes.forEach(probe -> Await.until(
                "each " + probe.kind() + " succeeds",
                () -> probe.succeededNanos().get() > now));
    }

    /** Returns the longest operation of each kind that overlaps the period. */
    Map<String, Double> longestMillis(long beginNanos, long endNanos) {
        Map<String, Double> longest = new LinkedHashMap<>();
        probes.forEach(
                probe -> longest.merge(probe.kind(), probe.waits().longestMillis(beginNanos, endNanos), Math::max));
        return longest;
    }

    void stop() {
        stopping = true;
    }
}
