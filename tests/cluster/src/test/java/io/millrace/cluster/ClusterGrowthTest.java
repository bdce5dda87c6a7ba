package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.millrace.testing.Await;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A single broker with the default membership settings grows into a cluster that outlives it. */
@Order(2) // long tests start early; see junit-platform.properties
@Tag("full")
class ClusterGrowthTest {
    @SuppressWarnings("NullAway.Init") // Set by the test.
    private ProcessCluster cluster;

    @Test
    void oneBrokerGrowsIntoFaultTolerantClusterAndIsReplaced(@TempDir Path directory) throws Exception {
        try (ProcessCluster processes =
                new ProcessCluster(directory, 4, id -> "millrace.cluster.metadata-voters = [1]\n")) {
            cluster = processes;
            String seed = "-Dmillrace.cluster.seeds=" + cluster.seeds().split(",", 2)[0];
            String noSeeds = "-Dmillrace.cluster.seeds=";
            cluster.start(1, noSeeds);
            cluster.awaitReady(1);
            String clusterId = clusterId(1);
            administer("topic create orders --partitions 1");
            produce(0, 1_000);
            assertThat(consume("--group", "readers", "--max-messages", "400")).isEqualTo(lines(0, 400));

            cluster.start(2, seed);
            cluster.awaitReady(2);
            cluster.start(3, seed);
            cluster.awaitReady(3);
            awaitVoters("1 VOTER", "2 VOTER", "3 VOTER");
            Await.until(
                    "the groups topic has three replicas",
                    () -> cluster.page(2, "/api/v1/topics/__groups")
                            .filter(page -> page.at("/topic/replicationFactor").asInt() == 3)
                            .isPresent());
            administer("topic reassign orders --replication-factor 3");

            cluster.killAndWipe(1);
            produce(1_000, 1_100);
            assertThat(consume("--group", "readers")).isEqualTo(lines(400, 1_100));
            administer("topic create without-one --replication-factor 1");

            // The others reach the empty broker before it bootstraps. The delay only keeps a slow machine from racing.
            cluster.start(1, noSeeds + " -Dmillrace.cluster.bootstrap-delay=3m");
            assertThat(ProcessCluster.awaitExit(cluster.process(1).orElseThrow()))
                    .isEqualTo(2);
            assertThat(cluster.log(1)).contains("If the data is lost, set millrace.cluster.seeds");
            cluster.start(1);
            cluster.awaitReady(1);
            assertThat(clusterId(1)).isEqualTo(clusterId);
            awaitVoters("1 VOTER", "2 VOTER", "3 VOTER");

            assertThat(cluster.administer("broker", "decommission", "1").err())
                    .contains("orders-0", "--replication-factor 2");
            cluster.start(4, seed);
            cluster.awaitReady(4);
            cluster.kill(1);
            assertThat(administer("broker decommission 1 --timeout 3m")).contains("broker 1 is decommissioned");
            awaitVoters("2 VOTER", "3 VOTER", "4 VOTER");

            // The only seed and initial voter is gone permanently, so the data directories must be enough.
            cluster.killAll();
            for (int id : List.of(3, 4)) {
                cluster.start(id, seed);
            }
            for (int id : List.of(3, 4)) {
                cluster.awaitReady(id);
            }
            assertThat(consume("--from-beginning")).isEqualTo(lines(0, 1_100));
            assertThat(cluster.administer("cluster", "voters", "remove", "3").err())
                    .contains("the quorum would be lost");
        }
    }

    private String clusterId(int broker) {
        return cluster.page(broker, "/api/v1/brokers")
                .orElseThrow()
                .path("clusterId")
                .asText();
    }

    private void awaitVoters(String... expected) {
        Await.until(
                "the voters are " + List.of(expected),
                () -> cluster.page(2, "/api/v1/voters")
                        .map(page -> page.path("members")
                                .valueStream()
                                .map(ClusterGrowthTest::describe)
                                .toList())
                        .filter(List.of(expected)::equals)
                        .isPresent());
    }

    private static String describe(JsonNode member) {
        return member.path("brokerId") + " " + member.path("role").asText();
    }

    private String administer(String command) {
        return succeeded(cluster.administer(command.split(" ")));
    }

    private void produce(int from, int to) throws Exception {
        administer("produce orders --timeout 3m --file " + cluster.write(lines(from, to)));
    }

    private String consume(String... options) {
        return administer("consume orders --until-end --timeout 3m " + String.join(" ", options));
    }

    private static String succeeded(ProcessCluster.Result result) {
        assertThat(result.exitCode()).as(result.err()).isZero();
        return result.out();
    }

    private static String lines(int from, int to) {
        return IntStream.range(from, to).mapToObj(i -> "record " + i + "\n").collect(Collectors.joining());
    }
}
