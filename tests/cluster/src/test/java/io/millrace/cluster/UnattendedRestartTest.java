package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.millrace.client.MillraceClient;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.testing.Await;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests of the checks on which an orchestrator relies, with plain brokers. {@code .ci/kubernetes} runs the same
 * operations with the Helm chart.
 */
@Tag("slow")
@Tag("full")
@Order(Integer.MAX_VALUE - 2) // long tests start early; see junit-platform.properties
class UnattendedRestartTest {
    private static final int RECORDS = 100;

    @Test
    void disksAreReplacedAsFastAsReadinessAllows(@TempDir Path directory) throws Exception {
        // The partitions of the topic "idle" begin passive.
        try (ProcessCluster cluster =
                new ProcessCluster(directory, 3, id -> "millrace.passivation.eager-partitions = 2")) {
            cluster.useSmallProcesses();
            cluster.startAll();
            admin(cluster, "topic create orders --assign 0=1,2,3");
            admin(cluster, "topic create single --assign 0=1");
            admin(cluster, "topic create idle --partitions 6 --replication-factor 3");
            produce(cluster);
            admin(cluster, "cluster status --wait");
            assertThat(admin(cluster, "broker can-stop 1"))
                    .contains("WARNING  single-0: it has one replica", "broker 1 can stop");
            assertThat(cluster.administer("broker", "can-stop", "9").err()).contains("9");

            // The rebuild of "orders" now takes five seconds, so a broker that was ready earlier would lack records.
            admin(cluster, "broker config set --all reassignment.throttle=1MiB");
            cluster.killAndWipe(2);
            Await.untilAsserted(() -> assertThat(cluster.administer("broker", "can-stop", "3"))
                    .matches(result -> result.exitCode() == 1)
                    .extracting(ProcessCluster.Result::out)
                    .asString()
                    .contains("BLOCKED  __metadata-0", "BLOCKED  orders-0: its replicas on the brokers [2]"));
            assertThat(admin(cluster, "broker can-stop 2")).contains("can stop");
            JsonNode check = cluster.page(1, "/api/v1/brokers/3/can-stop").orElseThrow();
            assertThat(check.path("canStop").asBoolean(true)).isFalse();
            assertThat(check.path("blockers").findValuesAsText("topic")).contains("orders");
            assertThat(cluster.administer("cluster", "status", "--wait=1s").exitCode())
                    .isOne();

            cluster.start(2);
            awaitCaughtUp(cluster, 2);
            cluster.killAndWipe(3);
            cluster.start(3);
            awaitCaughtUp(cluster, 3);
            admin(cluster, "broker can-stop 1 --wait");
            cluster.kill(1);

            assertThat(admin(cluster, "consume orders --until-end")).hasLineCount(RECORDS);
            assertThat(cluster.get(2, "/ready").map(HttpResponse::statusCode))
                    .as("the loss of another broker")
                    .contains(200);
        }
    }

    @Test
    void brokerThatCannotCatchUpIsReportedByAllAndAnOfflinePartitionBlocksNoOther(@TempDir Path directory)
            throws Exception {
        try (ProcessCluster cluster = new ProcessCluster(directory, 3)) {
            cluster.startAll();
            admin(cluster, "topic create pair --assign 0=1,2");
            admin(cluster, "produce pair --file " + cluster.write("only on broker 1"));
            cluster.killAndWipe(2);
            cluster.startAsLost(List.of(2));
            cluster.stop(1);
            cluster.start(1);

            awaitCaughtUp(cluster, 1);

            assertThat(cluster.get(2, "/ready").map(HttpResponse::body))
                    .hasValueSatisfying(body -> assertThat(body).contains("1 of its replicas has not caught up"));
            assertThat(cluster.get(3, "/api/v1/health").map(HttpResponse::body))
                    .hasValueSatisfying(body -> assertThat(body).contains("BROKER_CATCHING_UP"));
            cluster.recoverPartitions();
            awaitCaughtUp(cluster, 2);
            admin(cluster, "cluster status --wait");
        }
    }

    @Test
    void severalBrokersAreDecommissionedTogetherOrNotAtAll(@TempDir Path directory) throws Exception {
        try (ProcessCluster cluster =
                new ProcessCluster(directory, 5, id -> "millrace.cluster.metadata-voters = [1, 2, 3]")) {
            cluster.useSmallProcesses();
            cluster.startAll();
            admin(cluster, "topic create orders --assign 0=3,4,5");
            admin(cluster, "topic create wide --assign 0=1,2,3,4");
            produce(cluster);

            assertThat(cluster.administer("broker", "decommission", "--above", "3")
                            .exitCode())
                    .isOne();
            Await.untilAsserted(() -> assertThat(admin(cluster, "broker list")).doesNotContain("drain"));

            admin(cluster, "topic delete wide");
            admin(cluster, "broker decommission --above 3 --keep-running");
            cluster.stop(4);
            cluster.stop(5);
            assertThat(admin(cluster, "broker decommission --above 3"))
                    .contains("broker 4 is decommissioned", "broker 5 is decommissioned");
            admin(cluster, "cluster status --wait");
            assertThat(admin(cluster, "broker decommission --above 3")).contains("no broker");
            assertThat(admin(cluster, "consume orders --until-end")).hasLineCount(RECORDS);
        }
    }

    private static void produce(ProcessCluster cluster) {
        try (MillraceClient client = cluster.client();
                Producer producer = client.newProducer()) {
            Bytes value = Bytes.utf8("x".repeat(50_000));
            IntStream.range(0, RECORDS).forEach(any -> producer.sendSync(ProducerRecord.of("orders", value)));
        }
    }

    private static void awaitCaughtUp(ProcessCluster cluster, int broker) {
        Await.until(
                "broker " + broker + " is ready",
                () -> cluster.get(broker, "/ready").map(HttpResponse::body).orElse(""),
                body -> body.contains("\"READY\""));
    }

    private static String admin(ProcessCluster cluster, String command) {
        ProcessCluster.Result result = cluster.administer(command.split(" ", -1));
        assertThat(result.exitCode()).as(result.out() + result.err()).isZero();
        return result.out();
    }
}
