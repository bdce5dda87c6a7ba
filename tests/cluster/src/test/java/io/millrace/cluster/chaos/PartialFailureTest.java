package io.millrace.cluster.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.cluster.ProcessCluster;
import io.millrace.cluster.proxy.ProxiedCluster;
import io.millrace.cluster.workload.Load;
import io.millrace.cluster.workload.LoadUser;
import io.millrace.testing.Await;
import io.millrace.testing.Checkout;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Real brokers under faults that leave a connected majority. Each fault lasts until progress has been shown. */
@Order(1)
@Tag("slow")
@EnabledOnOs(OS.LINUX)
class PartialFailureTest {
    private static final Path FILE = Checkout.ROOT.resolve("LICENSE");
    private static final List<Integer> BROKERS = List.of(1, 2, 3);

    @Test
    @Tag("full")
    void fileRoundTripsWhileOneLinkIsCut(@TempDir Path directory) throws Exception {
        try (ProxiedCluster network = new ProxiedCluster(directory, 3, false, id -> "")) {
            ProcessCluster cluster = network.brokers();
            cluster.startAll();
            int controller = cluster.awaitController();
            int second = controller % 3 + 1;
            int third = second % 3 + 1;
            try (Load load = new Load(cluster.addresses(), 6, 3)) {
                load.start(60);
                network.cut(controller, second);
                assertFileRoundTrips(cluster, "both-ways", controller, second);
                load.awaitAcknowledged(5);
                network.heal(controller, second);

                network.cutOneWay(third, controller);
                assertFileRoundTrips(cluster, "one-way", controller, third);
                load.awaitAcknowledged(5);

                // A broker can also start behind a cut link.
                cluster.kill(third);
                cluster.startAll(List.of(third));
                assertFileRoundTrips(cluster, "restarted", controller, third);
                assertThat(BROKERS).allMatch(id -> restarts(cluster, id) == 0);
                network.heal(controller, third);
                Await.until(
                        "the link is repaired",
                        () -> health(cluster, controller)
                                .filter(page -> !page.contains("LINK_DOWN"))
                                .isPresent());
                load.stop();
                load.assertAuditPasses();
            }
        }
    }

    /** The topic has replicas only on the two ends of the link, so every record must cross it. */
    private static void assertFileRoundTrips(ProcessCluster cluster, String topic, int one, int other)
            throws IOException {
        String link = "link between brokers " + Math.min(one, other) + " and " + Math.max(one, other);
        for (int id : List.of(one, other)) {
            Await.until(
                    "broker " + id + " names the " + link,
                    () -> health(cluster, id).orElse("").contains(link));
        }
        try (Admin admin = Admin.create(kafkaConfig(cluster, other))) {
            admin.createTopics(List.of(new NewTopic(topic, Map.of(0, List.of(one, other)))))
                    .all()
                    .toCompletionStage()
                    .toCompletableFuture()
                    .join();
        }
        run(cluster, "produce", topic, "--file", FILE.toString());
        assertThat(run(cluster, "consume", topic, "--group", topic, "--until-end", "--timeout", "3m"))
                .isEqualTo(Files.readString(FILE));
    }

    @Test
    @Tag("full")
    void restartRestoresTheMajorityWhileTheControllerIsFrozen(@TempDir Path directory) throws Exception {
        try (ProcessCluster cluster = new ProcessCluster(directory, 3, id -> "millrace.cluster.rejoin-delay = 5s")) {
            cluster.startAll();
            int frozen = cluster.awaitController();
            int restarted = frozen % 3 + 1;
            int healthy = restarted % 3 + 1;
            try (Load load = new Load(cluster.addresses(), 6, 3)) {
                load.retryThroughOutages();
                load.start(60);
                load.awaitAcknowledged(5);
                cluster.pause(frozen);
                Await.until(
                        "Kafka's metadata omits the frozen broker",
                        () -> advertisedBrokers(cluster, healthy).equals(Set.of(restarted, healthy)));
                load.awaitAcknowledged(5);

                cluster.kill(restarted);
                cluster.startAll(List.of(restarted));
                load.awaitAcknowledged(5);
                run(cluster, "topic", "create", "meanwhile", "-r", "3", "--timeout", "3m");

                // The frozen broker has been downed, but the majority needs it at once.
                cluster.kill(restarted);
                cluster.resume(frozen);
                Await.until(
                        "the downed broker detaches", () -> cluster.log(frozen).contains("is detached"));
                load.awaitAcknowledged(5);
                run(cluster, "produce", "meanwhile", "--file", FILE.toString());
                assertThat(BROKERS).allMatch(id -> restarts(cluster, id) == 0);

                cluster.startAll(List.of(restarted));
                Await.until(
                        "all brokers are Akka members again",
                        () -> cluster.page(frozen, "/cluster/members")
                                .filter(page -> page.findValuesAsText("status").equals(List.of("Up", "Up", "Up")))
                                .isPresent());
                load.awaitAcknowledged(5);
                load.stop();
                load.assertAuditPasses();
                assertThat(restarts(cluster, frozen)).isOne();
            }
        }
    }

    @Test
    @Tag("full")
    void kafkaProducerLeavesAnIsolatedLeader(@TempDir Path directory) throws Exception {
        try (ProxiedCluster network = new ProxiedCluster(directory, 3, false, id -> "")) {
            ProcessCluster cluster = network.brokers();
            cluster.startAll();
            run(cluster, "topic", "create", "orders", "-p", "1", "-r", "3", "--timeout", "3m");
            int leader = cluster.awaitLeader("orders", 0);
            try (var producer =
                    new KafkaProducer<>(kafkaConfig(cluster, leader), new StringSerializer(), new StringSerializer())) {
                producer.send(new ProducerRecord<>("orders", "before")).get();
                BROKERS.stream().filter(id -> id != leader).forEach(id -> network.cut(leader, id));
                producer.send(new ProducerRecord<>("orders", "after")).get();
            }
            assertThat(run(cluster, "consume", "orders", "--from-beginning", "--until-end", "--timeout", "3m"))
                    .isEqualTo("before\nafter\n");
        }
    }

    @Test
    @Tag("full")
    void threeOfFiveSecureBrokersWorkAcrossACutLink(@TempDir Path directory) throws Exception {
        try (ProxiedCluster network = new ProxiedCluster(directory, 5, true, id -> "")) {
            ProcessCluster cluster = network.brokers();
            cluster.startAll();
            LoadUser.create(cluster);
            try (Load load = new Load(
                            cluster.addresses(), Optional.of(cluster.security().caFile()), 5, 5);
                    MillraceClient admin = cluster.client()) {
                load.retryThroughOutages();
                load.start(50);
                load.awaitAcknowledged(5);
                cluster.pause(1);
                cluster.kill(2);
                network.cut(3, 4);
                load.awaitAcknowledged(20);

                cluster.kill(4);
                cluster.startAll(List.of(4));
                load.awaitAcknowledged(20);
                admin.admin().createTopic("meanwhile", 1, 3);
                load.stop();
                load.assertAuditPasses();
                assertThat(List.of(3, 4, 5)).allMatch(id -> restarts(cluster, id) == 0);
            }
        }
    }

    /** Uses a new client, because an existing one may be waiting for the frozen broker. */
    private static Set<Integer> advertisedBrokers(ProcessCluster cluster, int id) {
        Admin admin = Admin.create(kafkaConfig(cluster, id));
        try {
            return admin.describeCluster().nodes().get(5, TimeUnit.SECONDS).stream()
                    .map(Node::id)
                    .collect(Collectors.toSet());
        } catch (TimeoutException e) {
            return Set.of();
        } catch (InterruptedException | ExecutionException e) {
            throw new AssertionError(e);
        } finally {
            admin.close(Duration.ZERO);
        }
    }

    private static Map<String, Object> kafkaConfig(ProcessCluster cluster, int id) {
        return Map.of("bootstrap.servers", cluster.addresses().get(id - 1));
    }

    private static Optional<String> health(ProcessCluster cluster, int id) {
        return cluster.get(id, "/api/v1/health").map(HttpResponse::body);
    }

    private static long restarts(ProcessCluster cluster, int id) {
        return cluster.log(id)
                .lines()
                .filter(line -> line.contains("; restarting in"))
                .count();
    }

    private static String run(ProcessCluster cluster, String... arguments) {
        ProcessCluster.Result result = cluster.administer(arguments);
        assertThat(result.exitCode()).as(result.err()).isZero();
        return result.out();
    }
}
