package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.millrace.testing.Await;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** How brokers bootstrap a cluster, stay in it and return to it, with real processes. */
@Order(1) // it mostly waits for timeouts, so other tests can use the CPUs meanwhile
@Tag("full")
class MembershipTest {

    @Test
    void missingConfigurationDoesNoHarm(@TempDir Path directory) throws Exception {
        try (ProcessCluster cluster = new ProcessCluster(directory, 3)) {
            cluster.startAll();
            createTopic(cluster, "kept", 2);
            assertThat(cluster.administer(
                                    "produce",
                                    "kept",
                                    "--file",
                                    cluster.write("acknowledged\n").toString())
                            .exitCode())
                    .isZero();

            cluster.kill(1);
            Path output = directory.resolve("defaults.out");
            Path defaults = cluster.write("millrace { data-dir = \"" + cluster.dataOf(1) + "\", cluster.name = test }");
            assertThat(ProcessCluster.awaitExit(cluster.spawnBroker(defaults, output)))
                    .isEqualTo(2);
            assertThat(output).content().contains("millrace.cluster.metadata-voters changed from [1, 2, 3] to [1]");
            cluster.start(1);
            cluster.awaitReady(1);

            // A broker that is left alone keeps running, and the others return to it.
            cluster.kill(2);
            cluster.kill(3);
            cluster.start(2);
            cluster.start(3);
            awaitAllConnected(cluster);
            ProcessCluster.Result read =
                    cluster.administer("consume", "kept", "--from-beginning", "--until-end", "--timeout", "3m");
            assertThat(read.out()).as(read.err()).isEqualTo("acknowledged\n");
        }
    }

    @Test
    void pausedBrokerReturnsAfterOthersRestart(@TempDir Path directory) throws Exception {
        try (ProcessCluster cluster = new ProcessCluster(directory, 3)) {
            cluster.startAll();
            awaitAllConnected(cluster);

            // The others start a new generation of the Akka cluster without it.
            cluster.pause(1);
            for (int id : List.of(2, 3)) {
                cluster.kill(id);
            }
            cluster.startAll(List.of(2, 3));
            cluster.resume(1);
            awaitAllConnected(cluster);
            createTopic(cluster, "afterwards", 3);
        }
    }

    private static void createTopic(ProcessCluster cluster, String name, int replicas) {
        ProcessCluster.Result created =
                cluster.administer("topic", "create", name, "-r", Integer.toString(replicas), "--timeout", "3m");
        assertThat(created.exitCode()).as(created.err()).isZero();
    }

    private static void awaitAllConnected(ProcessCluster cluster) {
        for (int id : List.of(2, 3, 1)) {
            cluster.awaitReady(id);
            Await.until(
                    "broker " + id + " reaches all brokers",
                    () -> cluster.page(id, "/api/v1/brokers")
                            .map(page -> page.findValues("alive"))
                            .filter(alive -> alive.size() == 3 && alive.stream().allMatch(JsonNode::booleanValue))
                            .isPresent());
        }
    }
}
