package io.millrace.cluster.attack;

import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.Admin;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.cluster.ProcessCluster;
import io.millrace.protocol.Bytes;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Two broker processes with a 512 MiB heap, and an honest producer.
 *
 * <p>The timeouts of {@link #VICTIM} never expire during a test, so they cannot end an attack that the broker would
 * otherwise not survive. {@link #IMPATIENT} has short timeouts, for the tests of the timeouts themselves.
 */
final class AttackedCluster implements AutoCloseable {
    static final int VICTIM = 1;
    static final int IMPATIENT = 2;
    /** A topic with one partition, which has a replica on each broker. */
    static final String REPLICATED = "replicated";

    /** A topic without records, with a replica on each broker. */
    static final String EMPTY = "empty";

    static final long MIB = 1 << 20;

    /** A topic with one unreplicated partition on each broker. */
    private static final String LOCAL = "local";

    private static final List<Integer> BROKERS = List.of(VICTIM, IMPATIENT);
    private static final int LOG_LINES_MAX = 12;
    private static final long HEAP_GROWTH_BYTES_MAX = 24 * MIB;

    /** What a broker holds and has logged before an attack. */
    record Baseline(long liveHeapBytes, long openFiles, List<Integer> logLengths, long nanos) {}

    private final ProcessCluster processes;
    private final List<MillraceClient> clients = new ArrayList<>();
    private final List<Producer> producers = new ArrayList<>();

    AttackedCluster(Path directory) throws IOException {
        processes =
                new ProcessCluster(directory, BROKERS.size(), id -> """
                millrace {
                  client.receive-timeout = %1$s
                  cluster.receive-timeout = %1$s
                  cluster.metadata-voters = [1]
                  leader-balance.enabled = off
                }
                """.formatted(id == VICTIM ? "9 minutes" : "2 s"));
    }

    void start() throws IOException {
        startBrokers();
        MillraceClient client = newClient();
        clients.add(client);
        producers.add(client.newProducer());
        admin().createTopic(LOCAL, 2, 1);
        admin().createTopic(REPLICATED, 1, 2);
        admin().createTopic(EMPTY, 1, 2);
        assertThat(List.of(processes.awaitLeader(LOCAL, 0), processes.awaitLeader(LOCAL, 1)))
                .containsExactlyInAnyOrderElementsOf(BROKERS);
        assertProducersAreServed();
    }

    private void startBrokers() throws IOException {
        for (int id : BROKERS) {
            processes.start(id, "-Xmx512m " + BrokerMemory.JAVA_OPTIONS);
        }
        BROKERS.forEach(processes::awaitReady);
    }

    /** Kills both brokers and starts them again. */
    void restart() throws IOException, InterruptedException {
        for (int id : BROKERS) {
            processes.kill(id);
        }
        startBrokers();
    }

    private MillraceClient newClient() {
        return MillraceClient.builder()
                .bootstrap(processes.addresses().get(VICTIM - 1))
                .build();
    }

    ProcessCluster processes() {
        return processes;
    }

    Admin admin() {
        return clients.get(0).admin();
    }

    /** Writes a record to every partition, on the connections that are already open. */
    void assertProducersAreServed() {
        producers.forEach(AttackedCluster::produceToAllPartitions);
    }

    /** Writes a record to every partition, on new connections. */
    void assertNewClientsAreServed() {
        try (MillraceClient client = newClient();
                Producer producer = client.newProducer()) {
            produceToAllPartitions(producer);
        }
    }

    /** The value is too large for one socket read, so that the broker needs receive memory for it. */
    private static void produceToAllPartitions(Producer producer) {
        Bytes value = Bytes.wrap(new byte[100_000]);
        List.of(
                        producer.send(ProducerRecord.of(LOCAL, value).withPartition(0)),
                        producer.send(ProducerRecord.of(LOCAL, value).withPartition(1)),
                        producer.send(ProducerRecord.of(REPLICATED, value).withPartition(0)))
                .forEach(CompletableFuture::join);
    }

    /** Returns a broker's JSON response for the path. */
    JsonNode page(int broker, String path) {
        return processes.page(broker, path).orElseThrow(() -> noResponse(broker, path));
    }

    /** Returns the sum of the victim's series whose name and labels start with the prefix. At least one must exist. */
    long metric(String prefix) {
        List<String> series = processes
                .get(VICTIM, "/metrics")
                .orElseThrow(() -> noResponse(VICTIM, "/metrics"))
                .body()
                .lines()
                .filter(line -> line.startsWith(prefix))
                .toList();
        assertThat(series).as(prefix).isNotEmpty();
        return series.stream()
                .mapToLong(line -> (long) Double.parseDouble(line.substring(line.lastIndexOf(' ') + 1)))
                .sum();
    }

    private AssertionError noResponse(int broker, String path) {
        return new AssertionError("Broker " + broker + " did not respond to " + path + ". Its log ends with:\n"
                + ProcessCluster.tail(processes.outputOf(broker)));
    }

    long liveHeapBytes() {
        return BrokerMemory.liveHeapBytes(processes.pid(VICTIM));
    }

    long allocatedBytes() {
        return BrokerMemory.allocatedBytes(processes.pid(VICTIM));
    }

    private void assertBrokersAreAlive() {
        for (int id : BROKERS) {
            assertThat(processes.process(id).orElseThrow().isAlive())
                    .as(() -> "broker " + id + " is alive; its log ends with:\n"
                            + ProcessCluster.tail(processes.outputOf(id)))
                    .isTrue();
        }
    }

    Baseline baseline() {
        assertBrokersAreAlive();
        return new Baseline(
                liveHeapBytes(),
                metric("process_files_open_files"),
                BROKERS.stream().map(id -> processes.log(id).length()).toList(),
                System.nanoTime());
    }

    String logSince(Baseline before, int broker) {
        return processes.log(broker).substring(before.logLengths().get(broker - 1));
    }

    /** Checks that an attack whose connections are closed has left nothing behind. */
    void assertRecovered(Baseline before) {
        assertBrokersAreAlive();
        assertProducersAreServed();
        for (String gauge :
                List.of("millrace_receive_buffer_bytes", "millrace_response_buffer_bytes", "millrace_pending_bytes")) {
            Await.until(gauge + " is 0", () -> metric(gauge) == 0);
        }
        // The margin is for new log files and for the connections of this test's HTTP client.
        Await.until(
                "the attacker's sockets are closed",
                () -> metric("process_files_open_files") < before.openFiles() + 20);
        Await.until(
                "the live heap is back near " + before.liveHeapBytes() + " bytes",
                () -> liveHeapBytes() < before.liveHeapBytes() + HEAP_GROWTH_BYTES_MAX);
        // Rate-limited lines repeat while an attack lasts, which is longer on a slow machine.
        int linesMax = LOG_LINES_MAX + (int) NANOSECONDS.toSeconds(System.nanoTime() - before.nanos()) / 2;
        for (int id : BROKERS) {
            String log = logSince(before, id);
            assertThat(log).doesNotContain("\tat ", " ERROR ");
            // An impostor displaces the real broker's connection. The resulting changes of state are never suppressed.
            assertThat(log.lines()
                            .filter(line -> !line.contains(" PeerMonitor ") && !line.contains(", led by broker ")))
                    .hasSizeLessThanOrEqualTo(linesMax);
        }
    }

    @Override
    public void close() {
        try (processes) {
            clients.forEach(MillraceClient::close);
        }
    }
}
