package io.millrace.integration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.client.MillraceClient;
import io.millrace.client.admin.BrokerListing;
import io.millrace.client.admin.LeaderRebalancePlan;
import io.millrace.client.admin.ReplicaRebalancePlan;
import io.millrace.client.admin.TopicDescription;
import io.millrace.client.admin.TopicDescription.PartitionDescription;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.client.producer.RecordMetadata;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.testing.Await;
import io.millrace.testkit.EmbeddedCluster;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests automatic and manual leader balancing, and replica reassignment, on a real cluster. */
@Tag("slow")
@Tag("full")
class LeaderBalanceTest {
    private static final String TOPIC = "orders";
    private static final int PARTITIONS = 12;
    private static final Map<String, String> FAST_BALANCING = Map.of(
            "millrace.leader-balance.report-interval", "250 ms",
            "millrace.leader-balance.cycle-interval", "1 s",
            "millrace.leader-balance.settle-time", "2 s");

    private static Map<Integer, Integer> leaders(MillraceClient client) {
        Map<Integer, Integer> counts = new TreeMap<>(Map.of(1, 0, 2, 0, 3, 0));
        for (PartitionDescription partition : topic(client).partitions()) {
            partition.leader().ifPresent(leader -> counts.merge(leader, 1, Integer::sum));
        }
        return counts;
    }

    private static TopicDescription topic(MillraceClient client) {
        return client.admin().describeTopic(TOPIC);
    }

    private static OptionalInt leader(MillraceClient client, int partition) {
        return topic(client).partitions().get(partition).leader();
    }

    private static Map<Integer, Integer> awaitLeaders(
            MillraceClient client, Predicate<Map<Integer, Integer>> condition) {
        return Await.until("the brokers have the expected leader counts", () -> leaders(client), condition);
    }

    private static boolean areBalanced(Map<Integer, Integer> counts) {
        return counts.values().stream().allMatch(count -> count == PARTITIONS / 3);
    }

    private static String controllerPage(EmbeddedCluster cluster) {
        HttpRequest request = HttpRequest.newBuilder(cluster.http(1).resolve("/api/v1/controller"))
                .build();
        return HttpClient.newHttpClient()
                .sendAsync(request, HttpResponse.BodyHandlers.ofString())
                .join()
                .body();
    }

    @Test
    void restartedBrokerRegainsItsLeaders() throws Exception {
        try (EmbeddedCluster cluster = EmbeddedCluster.start(3, FAST_BALANCING);
                MillraceClient client = cluster.client()) {
            client.admin().createTopic(TOPIC, PARTITIONS, 3);
            // A broker that started slowly may have lost its preferred elections. The balancer corrects that too.
            var unused = awaitLeaders(client, LeaderBalanceTest::areBalanced);
            cluster.stopBroker(2);
            assertThat(leaders(client)).containsEntry(2, 0);
            checkMinInSyncReplicasIsDynamic(client);
            cluster.startBroker(2);
            long startedNanos = System.nanoTime();

            unused = awaitLeaders(client, LeaderBalanceTest::areBalanced);

            System.out.printf(
                    "leaders were balanced %d ms after the restart (settle time 2 s, cycle interval 1 s)%n",
                    Duration.ofNanos(System.nanoTime() - startedNanos).toMillis());
            // The controller learns of the last transfer slightly later.
            String page = Await.until(
                    "all replicas are in sync",
                    () -> controllerPage(cluster),
                    now -> now.contains("\"underReplicated\" : 0"));
            assertThat(page).contains("of the mean load, broker 2 at 0%");
        }
    }

    private static void checkMinInSyncReplicasIsDynamic(MillraceClient client) {
        ProducerSettings shortTimeout = ProducerSettings.DEFAULT.withDeliveryTimeout(Duration.ofSeconds(1));
        try (Producer producer = client.newProducer(shortTimeout)) {
            Callable<String> sent = () -> producer.send(
                            ProducerRecord.of(TOPIC, Bytes.utf8("x")).withPartition(0))
                    .handle((metadata, thrown) -> thrown instanceof MillraceException failure
                            ? failure.errorCode().name()
                            : "written")
                    .join();
            client.admin().alterTopic(TOPIC, Map.of("min.insync.replicas", "3"), List.of());
            Await.until("a write is rejected", sent, "NOT_ENOUGH_REPLICAS"::equals);
            client.admin().alterTopic(TOPIC, Map.of(), List.of("min.insync.replicas"));
            Await.until("a write succeeds", sent, "written"::equals);
        }
    }

    @Test
    void manualTransfersRebalancingAndDrainWorkOrFailWithTheRightError() {
        Map<String, String> manualOnly = Map.of(
                "millrace.leader-balance.enabled", "off",
                "millrace.leader-balance.report-interval", "250 ms");
        try (EmbeddedCluster cluster = EmbeddedCluster.start(3, manualOnly);
                MillraceClient client = cluster.client()) {
            client.admin().createTopic(TOPIC, PARTITIONS, 3);
            for (int partition = 0; partition < PARTITIONS; partition++) {
                client.admin().transferLeader(TOPIC, partition, 1);
            }
            assertThat(awaitLeaders(client, counts -> counts.getOrDefault(1, 0) == PARTITIONS))
                    .containsEntry(3, 0);
            client.admin().transferLeader(TOPIC, 0, 1); // broker 1 is already the leader

            LeaderRebalancePlan plan = awaitPlan(client);
            assertThat(plan.transfers()).hasSize(8).allMatch(move -> move.from() == 1);
            assertThat(plan.brokers()).hasSize(3).allMatch(load -> Math.abs(load.after() - 1) < 0.01);
            assertThat(leader(client, 0)).hasValue(1);
            client.admin().rebalanceLeaders(false);
            var unused = awaitLeaders(client, LeaderBalanceTest::areBalanced);

            client.admin().createTopic("lonely", 1, 1);
            int holder = client.admin()
                    .describeTopic("lonely")
                    .partitions()
                    .get(0)
                    .replicas()
                    .get(0);
            assertTransferFails(client, "lonely", 0, holder % 3 + 1, ErrorCode.LEADER_NOT_TRANSFERRED);
            assertTransferFails(client, TOPIC, 0, 9, ErrorCode.UNKNOWN_BROKER);
            assertTransferFails(client, TOPIC, PARTITIONS, 1, ErrorCode.UNKNOWN_PARTITION);
            assertTransferFails(client, "nothing", 0, 1, ErrorCode.UNKNOWN_TOPIC);

            checkReplicaRebalance(client);
            client.admin().deleteTopic(TOPIC); // its three replicas would not fit on the two brokers left after a drain
            client.admin().deleteTopic("lonely");
            checkReplicationFactorIncrease(client);
            checkDrainTransfersLeadershipFirst(client);
        }
    }

    private static void checkReplicationFactorIncrease(MillraceClient client) {
        assertThat(client.admin()
                        .setReplicationFactor("narrow", 2, false, false)
                        .reassignments())
                .hasSize(6);
        TopicDescription topic = Await.until(
                "each partition has two replicas",
                () -> client.admin().describeTopic("narrow"),
                current -> current.partitions().stream()
                        .allMatch(partition -> partition.replicas().size() == 2));
        assertThat(topic.replicationFactor()).isEqualTo(2);
    }

    /** At the lowest throttle, moving the replicas takes several seconds. */
    private static void checkDrainTransfersLeadershipFirst(MillraceClient client) {
        client.admin().alterBrokerConfig(OptionalInt.empty(), Map.of("reassignment.throttle", "1 MiB"), List.of());
        try (Producer producer = client.newProducer()) {
            for (int i = 0; i < 24_000; i++) {
                ProducerRecord record = ProducerRecord.of("narrow", Bytes.wrap(new byte[1_000]));
                CompletableFuture<RecordMetadata> unused = producer.send(record.withPartition(i % 6));
            }
        }
        int replicas = client.admin().listBrokers().get(0).replicas();
        assertThat(client.admin().drainBroker(1, false).reassignments()).hasSize(replicas);
        BrokerListing drained = Await.until(
                "broker 1 leads nothing", () -> client.admin().listBrokers().get(0), broker -> broker.leaders() == 0);
        assertThat(drained.replicas()).isEqualTo(replicas);
    }

    private static void checkReplicaRebalance(MillraceClient client) {
        client.admin().createTopic("narrow", 6, 1);
        Map<TopicPartition, List<Integer>> toOne = new HashMap<>();
        for (int partition = 0; partition < 6; partition++) {
            toOne.put(new TopicPartition("narrow", partition), List.of(1));
        }
        var unused = client.admin().reassignPartitions(toOne, false);
        ReplicaRebalancePlan plan =
                awaitPlan(client, current -> current.reassignments().size() == 4);
        assertThat(plan.reassignments()).allMatch(move -> move.from().contains(1));
        assertThat(plan.recommended()).isTrue();

        assertThat(client.admin().rebalanceReplicas(false).reassignments()).hasSize(4);
        ReplicaRebalancePlan even = awaitPlan(
                client,
                current -> current.reassignments().isEmpty()
                        && client.admin().listReassignments().isEmpty());
        assertThat(even.brokers())
                .extracting(load -> load.before().replicas())
                .allMatch(replicas -> replicas >= PARTITIONS + 2 && replicas <= PARTITIONS + 3);
    }

    private static ReplicaRebalancePlan awaitPlan(MillraceClient client, Predicate<ReplicaRebalancePlan> condition) {
        return Await.until("the plan is as expected", () -> client.admin().rebalanceReplicas(true), condition);
    }

    /** Waits for a plan that reflects the current leaders, which the controller learns from the brokers' reports. */
    private static LeaderRebalancePlan awaitPlan(MillraceClient client) {
        return Await.until(
                "the plan shows the load of broker 1",
                () -> client.admin().rebalanceLeaders(true),
                plan -> plan.brokers().stream().anyMatch(load -> load.brokerId() == 1 && load.before() > 2.9));
    }

    private static void assertTransferFails(
            MillraceClient client, String topic, int partition, int broker, ErrorCode reason) {
        assertThatThrownBy(() -> client.admin().transferLeader(topic, partition, broker))
                .isInstanceOfSatisfying(
                        MillraceException.class, e -> assertThat(e.errorCode()).isEqualTo(reason));
    }
}
