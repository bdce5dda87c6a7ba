package io.millrace.integration;

import static io.millrace.integration.OperatorCalls.listReassignments;
import static io.millrace.integration.OperatorCalls.setBrokerConfig;
import static io.millrace.integration.OperatorCalls.transferLeader;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.client.MillraceClient;
import io.millrace.client.admin.TopicDescription;
import io.millrace.client.admin.TopicDescription.PartitionDescription;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.BrokerState;
import io.millrace.protocol.v1.DrainBrokerRequest;
import io.millrace.protocol.v1.ListBrokersRequest;
import io.millrace.protocol.v1.ReassignPartitionsRequest;
import io.millrace.protocol.v1.RebalanceLeadersRequest;
import io.millrace.protocol.v1.RebalanceLeadersResponse;
import io.millrace.protocol.v1.RebalanceReplicasRequest;
import io.millrace.protocol.v1.RebalanceReplicasResponse;
import io.millrace.protocol.v1.TopicReplication;
import io.millrace.testing.Await;
import io.millrace.testkit.EmbeddedCluster;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.concurrent.Callable;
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
                transferLeader(client, TOPIC, partition, 1);
            }
            assertThat(awaitLeaders(client, counts -> counts.getOrDefault(1, 0) == PARTITIONS))
                    .containsEntry(3, 0);
            transferLeader(client, TOPIC, 0, 1); // broker 1 is already the leader

            RebalanceLeadersResponse plan = awaitPlan(client);
            assertThat(plan.getMovesList()).hasSize(8).allMatch(move -> move.getFrom() == 1);
            assertThat(plan.getBrokersList()).hasSize(3).allMatch(load -> Math.abs(load.getAfter() - 1) < 0.01);
            assertThat(leader(client, 0)).hasValue(1);
            client.call(AdminServiceGrpc.getRebalanceLeadersMethod(), RebalanceLeadersRequest.getDefaultInstance());
            var _ = awaitLeaders(client, LeaderBalanceTest::areBalanced);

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
        var twoReplicas = TopicReplication.newBuilder().setTopic("narrow").setReplicationFactor(2);
        assertThat(client.call(
                                AdminServiceGrpc.getReassignPartitionsMethod(),
                                ReassignPartitionsRequest.newBuilder()
                                        .setTopic(twoReplicas)
                                        .build())
                        .getMovesList())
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
        setBrokerConfig(client, Map.of("reassignment.throttle", "1 MiB"));
        try (Producer producer = client.newProducer()) {
            for (int i = 0; i < 24_000; i++) {
                ProducerRecord record = ProducerRecord.of("narrow", Bytes.wrap(new byte[1_000]));
                var _ = producer.send(record.withPartition(i % 6));
            }
        }
        int replicas = firstBroker(client).getReplicas();
        assertThat(client.call(
                                AdminServiceGrpc.getDrainBrokerMethod(),
                                DrainBrokerRequest.newBuilder().setBrokerId(1).build())
                        .getMovesList())
                .hasSize(replicas);
        BrokerState drained =
                Await.until("broker 1 leads nothing", () -> firstBroker(client), broker -> broker.getLeaders() == 0);
        assertThat(drained.getReplicas()).isEqualTo(replicas);
    }

    private static BrokerState firstBroker(MillraceClient client) {
        return client.call(AdminServiceGrpc.getListBrokersMethod(), ListBrokersRequest.getDefaultInstance())
                .getBrokers(0);
    }

    private static void checkReplicaRebalance(MillraceClient client) {
        client.admin().createTopic("narrow", 6, 1);
        var toOne = ReassignPartitionsRequest.newBuilder();
        for (int partition = 0; partition < 6; partition++) {
            toOne.addPartitionsBuilder()
                    .setTopic("narrow")
                    .setPartition(partition)
                    .addBrokers(1);
        }
        client.call(AdminServiceGrpc.getReassignPartitionsMethod(), toOne.build());
        RebalanceReplicasResponse plan =
                awaitPlan(client, current -> current.getMovesList().size() == 4);
        assertThat(plan.getMovesList()).allMatch(move -> move.getFromList().contains(1));
        assertThat(plan.getRecommended()).isTrue();

        assertThat(client.call(
                                AdminServiceGrpc.getRebalanceReplicasMethod(),
                                RebalanceReplicasRequest.getDefaultInstance())
                        .getMovesList())
                .hasSize(4);
        RebalanceReplicasResponse even = awaitPlan(
                client,
                current -> current.getMovesList().isEmpty()
                        && listReassignments(client).isEmpty());
        assertThat(even.getBrokersList())
                .extracting(load -> load.getBefore().getReplicas())
                .allMatch(replicas -> replicas >= PARTITIONS + 2 && replicas <= PARTITIONS + 3);
    }

    private static RebalanceReplicasResponse awaitPlan(
            MillraceClient client, Predicate<RebalanceReplicasResponse> condition) {
        return Await.until(
                "the plan is as expected",
                () -> client.call(
                        AdminServiceGrpc.getRebalanceReplicasMethod(),
                        RebalanceReplicasRequest.newBuilder().setDryRun(true).build()),
                condition);
    }

    /** Waits for a plan that reflects the current leaders, which the controller learns from the brokers' reports. */
    private static RebalanceLeadersResponse awaitPlan(MillraceClient client) {
        return Await.until(
                "the plan shows the load of broker 1",
                () -> client.call(
                        AdminServiceGrpc.getRebalanceLeadersMethod(),
                        RebalanceLeadersRequest.newBuilder().setDryRun(true).build()),
                plan -> plan.getBrokersList().stream()
                        .anyMatch(load -> load.getBrokerId() == 1 && load.getBefore() > 2.9));
    }

    private static void assertTransferFails(
            MillraceClient client, String topic, int partition, int broker, ErrorCode reason) {
        assertThatThrownBy(() -> transferLeader(client, topic, partition, broker))
                .isInstanceOfSatisfying(
                        MillraceException.class, e -> assertThat(e.errorCode()).isEqualTo(reason));
    }
}
