package io.millrace.cluster.standby;

import static io.millrace.cluster.standby.Applications.read;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.millrace.client.MillraceClient;
import io.millrace.cluster.ProcessCluster;
import io.millrace.cluster.standby.Applications.Load;
import io.millrace.cluster.standby.Applications.Order;
import io.millrace.copy.standby.StandbyClient;
import io.millrace.protocol.v1.CopierProgress;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** Switches from east to west as planned, and back after west is lost. Each cluster has three brokers. */
@Tag("full")
@org.junit.jupiter.api.Order(3) // long tests start early; see junit-platform.properties
class StandbyClusterTest {
    private static final String SETTINGS = "millrace.cluster.bootstrap-delay = 0";
    private static final String TIMEOUT = "--timeout=" + Await.TIMEOUT.toSeconds() + "s";

    private final Applications applications = new Applications();
    private final Set<Order> readByGroup = new HashSet<>();
    private final Set<Order> deliveredByQueue = new HashSet<>();
    private final Set<Order> finishedByQueue = new HashSet<>();
    private Path directory;
    private ProcessCluster east;
    private ProcessCluster west;

    @BeforeEach
    void startClusters(@TempDir(cleanup = CleanupMode.ON_SUCCESS) Path temporary) throws Exception {
        directory = temporary;
        east = new ProcessCluster(Files.createDirectory(directory.resolve("east")), 3, id -> SETTINGS);
        west = new ProcessCluster(Files.createDirectory(directory.resolve("west")), 3, id -> SETTINGS);
        east.startAll();
        west.startAll();
        try (MillraceClient client = east.clientBuilder().timeout(Await.TIMEOUT).build()) {
            client.admin().createTopic(Applications.TOPIC, Applications.PARTITIONS.size(), 3);
            // A consumer that closes can leave prefetched messages leased.
            var settings = Map.of("lease.ms", "5000", "max.retries", "100");
            Await.untilAsserted(() -> client.queueAdmin().alterGroup(Applications.QUEUE, settings));
        }
    }

    @AfterEach
    void stopClusters() {
        east.close();
        west.close();
    }

    @Test
    void everyAcknowledgedRecordEndsUpInBothClustersOrInTheExport() throws Exception {
        promoteWest();
        Set<Order> tail = loseWest();
        failOverToEast(tail);
        failBackWest(tail);
    }

    private void promoteWest() throws Exception {
        applications.write(east, "history");
        try (Load load = applications.startLoad(east)) {
            Process copier = startCopier(east, west);
            assertRefusesWrites(west, east);
            consume(east);
            var transactional = applications.transact(east);
            try {
                load.requireRunning();
                standby(west, "promote");
                assertThatThrownBy(transactional::commitTransaction).isInstanceOf(KafkaException.class);
            } finally {
                transactional.close(Duration.ZERO);
            }
            assertThat(load.awaitFailure()).hasCauseInstanceOf(PolicyViolationException.class);
            assertThat(ProcessCluster.awaitExit(copier)).isZero();
        }
        assertRefusesWrites(east, west);
        assertThat(read(west)).isEqualTo(read(east));
        assertThat(without(applications.acknowledged(), read(west)))
                .as("lost by the planned switch")
                .isEmpty();
        try (var transactional = applications.transact(west)) {
            transactional.abortTransaction();
        }
        consume(west);
    }

    /** Returns records that west has acknowledged, and that were surely not copied. */
    private Set<Order> loseWest() throws Exception {
        try (Load load = applications.startLoad(west)) {
            standby(east, "failback", from(west));
            startCopier(west, east).destroyForcibly().waitFor();
            consume(west);
            applications.write(west, "backlog"); // The group and the queue must get these from east.
            startCopier(west, east).destroyForcibly().waitFor();
            applications.transact(west).close(Duration.ZERO); // The tail is behind an open transaction.
            Set<Order> tail = applications.write(west, "tail");
            load.requireRunning();
            west.killAll();
            return tail;
        }
    }

    private void failOverToEast(Set<Order> tail) throws Exception {
        standby(east, "failover", "--export=" + directory.resolve("discarded.jsonl"));
        Set<Order> fresh = applications.write(east, "fresh");
        assertThat(Applications.readAfter(east, tail))
                .as("read by a consumer beyond the copied end")
                .isEqualTo(fresh);
        consume(east);
    }

    private void failBackWest(Set<Order> tail) throws Exception {
        west.startAll();
        Set<Order> stray = applications.write(west, "stray"); // West has not yet learned of the failover.
        Path export = directory.resolve("export.jsonl");
        assertThat(west.administer("standby", "failback", from(east), TIMEOUT).err())
                .contains("--export");
        Set<Order> unique = without(read(west), read(east));
        standby(west, "failback", from(east), "--export=" + export);
        assertRefusesWrites(west, east);
        assertThat(exported(export)).isEqualTo(unique).containsAll(tail).containsAll(stray);

        Set<Order> common = read(east);
        assertThat(common).noneMatch(order -> order.value().startsWith("aborted"));
        assertThat(without(without(applications.acknowledged(), common), unique))
                .as("lost")
                .isEmpty();
        standby(east, "replay", export.toString());
        Set<Order> all = read(east);
        assertThat(values(without(all, common))).isEqualTo(values(unique));
        assertThat(values(all)).doesNotHaveDuplicates();
        startCopier(east, west).destroyForcibly().waitFor();
        assertThat(read(west)).isEqualTo(all);
        startCopier(east, west, "--recopy=" + Applications.TOPIC);
        assertThat(read(west)).as("copied across the offset gap").isEqualTo(all);
    }

    /**
     * Checks that the group and the queue continue where they stopped, in whichever cluster that was. Nothing is
     * repeated either, because the test lets their positions be copied before it kills a cluster.
     */
    private void consume(ProcessCluster primary) {
        Set<Order> all = read(primary);
        Set<Order> read = Applications.readInGroup(primary);
        assertThat(read).as("repeated by the group").noneMatch(readByGroup::contains);
        readByGroup.addAll(read);
        assertThat(without(all, readByGroup)).as("skipped by the group").isEmpty();

        Set<Order> finished = Set.copyOf(finishedByQueue);
        Set<Order> delivered = Applications.work(primary, without(all, deliveredByQueue), finishedByQueue);
        assertThat(delivered).as("repeated by the queue").noneMatch(finished::contains);
        deliveredByQueue.addAll(delivered);
    }

    /** Returns once the standby has the records and the positions that the primary had before this call. */
    private Process startCopier(ProcessCluster primary, ProcessCluster standby, String... options) throws Exception {
        Path log = Files.createTempFile(directory, "copier", ".log");
        try (MillraceClient client =
                standby.clientBuilder().timeout(Await.TIMEOUT).build()) {
            long version = Await.untilReturned(() -> new StandbyClient(client).describe())
                    .getRole()
                    .getVersion();
            Process copier = standby.spawn(log, command(List.of("start", from(primary)), options));
            Callable<Optional<CopierProgress>> report = () -> {
                assertThat(copier.isAlive())
                        .as(() -> ProcessCluster.tail(Path.of(log + ".err")))
                        .isTrue();
                return Optional.of(new StandbyClient(client).status().getProgress())
                        .filter(it -> it.getRoleVersion() > version);
            };
            Await.until(
                    "the copier has caught up",
                    report,
                    latest -> latest.filter(CopierProgress::getCaughtUp).isPresent());
            long caughtUpNanos = System.nanoTime();
            Await.until("the copier has copied the positions", () -> {
                long elapsedMillis =
                        Duration.ofNanos(System.nanoTime() - caughtUpNanos).toMillis();
                return report.call()
                        .filter(it -> it.getStateAgeMillis() < elapsedMillis
                                && it.getProblemsList().isEmpty())
                        .isPresent();
            });
            return copier;
        }
    }

    private void assertRefusesWrites(ProcessCluster cluster, ProcessCluster primary) {
        assertThatThrownBy(() -> applications.write(cluster, "refused"))
                .hasCauseInstanceOf(PolicyViolationException.class)
                .hasMessageContaining(primary.addresses().get(0));
    }

    private static void standby(ProcessCluster cluster, String subcommand, String... options) {
        var result = cluster.administer(command(List.of(subcommand), options));
        System.out.printf("%s standby %s:%n%s%s", Instant.now(), subcommand, result.err(), result.out());
        assertThat(result.exitCode()).as(result.err()).isZero();
    }

    private static String[] command(List<String> start, String... options) {
        return Stream.of(List.of("standby"), start, List.of(options), List.of(TIMEOUT))
                .flatMap(List::stream)
                .toArray(String[]::new);
    }

    private static String from(ProcessCluster cluster) {
        return "--from=" + String.join(",", cluster.addresses());
    }

    private static Set<Order> exported(Path file) throws IOException {
        Set<Order> orders = new HashSet<>();
        ObjectMapper mapper = new ObjectMapper();
        for (String line : Files.readAllLines(file)) {
            JsonNode json = mapper.readTree(line);
            if (json.has("offset")) {
                orders.add(new Order(
                        json.path("partition").asInt(),
                        json.path("offset").asLong(),
                        json.path("value").asText()));
            }
        }
        return orders;
    }

    private static Set<Order> without(Set<Order> orders, Set<Order> others) {
        return orders.stream().filter(order -> !others.contains(order)).collect(Collectors.toSet());
    }

    private static List<String> values(Set<Order> orders) {
        return orders.stream().map(Order::value).sorted().toList();
    }
}
