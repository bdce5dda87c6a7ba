package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.grpc.GrpcClientSettings;
import com.google.protobuf.ByteString;
import io.millrace.protocol.v1.AdminServiceClient;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.MessageServiceClient;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.SubscribeRequest;
import io.millrace.testing.Await;
import io.millrace.testing.Checkout;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The only test with brokers in the fast tier. It covers the four basic uses in the README: three processes of the main
 * class, the Akka gRPC clients, the actor TestKit, and HTTP management.
 */
class BasicUsesTest {
    private static final String TOPIC = "license";
    private static final List<Integer> BROKERS = List.of(1, 2, 3);

    private final ActorTestKit kit = ActorTestKit.create();

    @AfterEach
    void stopActors() {
        kit.shutdownTestKit();
    }

    @Test
    void acknowledgedFileReachesAnActorAfterTheLeaderIsKilled(@TempDir Path directory) throws Exception {
        List<String> lines = Files.readAllLines(Checkout.ROOT.resolve("LICENSE"));
        try (ProcessCluster cluster = new ProcessCluster(directory, BROKERS.size())) {
            cluster.useSmallProcesses();
            for (int id : BROKERS) {
                cluster.start(id); // startAll would first create a class archive, which one test does not repay
            }
            BROKERS.forEach(cluster::awaitReady);

            createTopicAndProduce(settings(cluster, 1), lines);
            Await.untilAsserted(() -> assertMembersAndShards(cluster));

            int leader = cluster.awaitLeader(TOPIC, 0);
            cluster.kill(leader);
            TestProbe<String> consumer = subscribe(settings(cluster, cluster.awaitLeader(TOPIC, 0)));

            assertThat(consumer.receiveSeveralMessages(lines.size(), Await.TIMEOUT))
                    .isEqualTo(lines);
        }
    }

    private GrpcClientSettings settings(ProcessCluster cluster, int broker) {
        return GrpcClientSettings.connectToServiceAt("127.0.0.1", cluster.clientPort(broker), kit.system())
                .withTls(false);
    }

    private void createTopicAndProduce(GrpcClientSettings settings, List<String> lines) {
        var create =
                CreateTopicRequest.newBuilder().setName(TOPIC).setPartitions(1).setReplicationFactor(3);
        AdminServiceClient.create(settings, kit.system())
                .createTopic(create.build())
                .toCompletableFuture()
                .join();

        var produce = ProduceRequest.newBuilder().setTopic(TOPIC);
        lines.forEach(line -> produce.getRecordsBuilder().addRecordsBuilder().setValue(ByteString.copyFromUtf8(line)));
        MessageServiceClient.create(settings, kit.system())
                .produce(produce.build())
                .toCompletableFuture()
                .join();
    }

    private static void assertMembersAndShards(ProcessCluster cluster) {
        assertThat(cluster.page(2, "/cluster/members"))
                .hasValueSatisfying(page -> assertThat(page.path("members").findValuesAsText("status"))
                        .containsExactly("Up", "Up", "Up"));
        assertThat(cluster.page(2, "/cluster/shards")).hasValueSatisfying(page -> {
            assertThat(page.path("controllerId").asInt()).isIn(BROKERS);
            assertThat(page.findParents("entityId"))
                    .filteredOn(replica -> replica.path("topic").asText().equals(TOPIC))
                    .extracting(replica -> replica.path("role").asText())
                    .containsExactlyInAnyOrder("LEADER", "FOLLOWER", "FOLLOWER");
        });
    }

    private TestProbe<String> subscribe(GrpcClientSettings settings) {
        TestProbe<String> probe = kit.createTestProbe();
        var request = SubscribeRequest.newBuilder();
        request.addPartitionsBuilder().setTopic(TOPIC).setOffset(0);
        MessageServiceClient.create(settings, kit.system())
                .subscribe(request.build())
                .mapConcat(response -> response.getFetched().getRecordsList())
                .runForeach(record -> probe.ref().tell(record.getValue().toStringUtf8()), kit.system());
        return probe;
    }
}
