package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.grpc.GrpcClientSettings;
import akka.stream.RestartSettings;
import akka.stream.javadsl.RestartSource;
import com.google.protobuf.ByteString;
import io.grpc.Status;
import io.millrace.protocol.v1.AdminServiceClient;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.MessageServiceClient;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.SubscribeRequest;
import io.millrace.testing.Await;
import io.millrace.testing.Checkout;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicLong;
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
            cluster.startAll(BROKERS);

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

    /** The generated clients do not retry, and a starved cluster can lose a leader at any time. */
    private void createTopicAndProduce(GrpcClientSettings settings, List<String> lines) {
        var admin = AdminServiceClient.create(settings, kit.system());
        var create = CreateTopicRequest.newBuilder()
                .setName(TOPIC)
                .setPartitions(1)
                .setReplicationFactor(3)
                .putSettings("deduplication.window.ms", "3600000"); // makes the retries safe
        Await.untilAsserted(() -> {
            try {
                admin.createTopic(create.build()).toCompletableFuture().join();
            } catch (CompletionException e) {
                assertThat(Status.fromThrowable(e).getCode()).as("%s", e).isEqualTo(Status.Code.ALREADY_EXISTS);
            }
        });

        var messages = MessageServiceClient.create(settings, kit.system());
        var produce = ProduceRequest.newBuilder().setTopic(TOPIC).setPartition(0);
        for (int i = 0; i < lines.size(); i++) {
            produce.getRecordsBuilder()
                    .addRecordsBuilder()
                    .setKey(ByteString.copyFromUtf8("line " + i))
                    .setValue(ByteString.copyFromUtf8(lines.get(i)));
        }
        Await.untilAsserted(
                () -> messages.produce(produce.build()).toCompletableFuture().join());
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
        var messages = MessageServiceClient.create(settings, kit.system());
        var nextOffset = new AtomicLong();
        var backoff = RestartSettings.create(Duration.ofMillis(100), Duration.ofSeconds(1), 0);
        RestartSource.withBackoff(backoff, () -> {
                    var request = SubscribeRequest.newBuilder();
                    request.addPartitionsBuilder().setTopic(TOPIC).setOffset(nextOffset.get());
                    return messages.subscribe(request.build())
                            .mapConcat(response -> response.getFetched().getRecordsList())
                            .map(record -> {
                                nextOffset.set(record.getOffset() + 1);
                                return record.getValue().toStringUtf8();
                            });
                })
                .runForeach(probe.ref()::tell, kit.system());
        return probe;
    }
}
