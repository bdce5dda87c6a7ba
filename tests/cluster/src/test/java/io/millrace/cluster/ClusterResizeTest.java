package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Changes of the number of replicas and brokers, with three broker processes. */
@Tag("slow")
@Tag("full")
class ClusterResizeTest {
    private static final int RECORDS = 400;

    @Test
    void partitionSurvivesAFailureWhileItGrowsAndTheClusterShrinksToOneBroker(@TempDir Path directory)
            throws Exception {
        try (ProcessCluster cluster = new ProcessCluster(directory, 3)) {
            cluster.startAll();
            administer(cluster, "topic create orders --assign 0=1");
            produce(cluster, RECORDS);
            administer(cluster, "consume orders --group readers --until-end");

            // The throttle keeps broker 3 from catching up before it fails.
            administer(cluster, "broker config set --all reassignment.throttle=1KiB");
            cluster.stop(1); // Cached entries are not throttled.
            cluster.startAll(List.of(1));
            administer(cluster, "topic reassign orders --replication-factor 3 --no-wait");
            cluster.kill(3);
            administer(cluster, "broker config set --all reassignment.throttle=1GiB");
            Await.until(
                    "broker 2 has the whole log",
                    () -> cluster.partition(1, "orders", 0).stream()
                            .flatMap(status -> status.path("peers").valueStream())
                            .anyMatch(peer -> peer.path("brokerId").asInt() == 2
                                    && peer.path("lagEntries").asLong(-1) == 0));
            produce(cluster, 1);
            cluster.kill(2);
            produce(cluster, 1);

            cluster.startAll(List.of(2, 3));
            administer(cluster, "topic reassign orders:0 --to 1 --replace");
            administer(cluster, "broker decommission 2 3 --keep-running");
            cluster.kill(2);
            cluster.kill(3);
            assertThat(administer(cluster, "broker decommission 2 3")).contains("broker 3 is decommissioned");

            cluster.kill(1);
            cluster.startAll(List.of(1));
            assertThat(administer(cluster, "consume orders --group readers --until-end"))
                    .hasLineCount(2);
            administer(cluster, "cluster status --wait");
        }
    }

    private static void produce(ProcessCluster cluster, int count) throws IOException {
        administer(cluster, "produce orders --file " + cluster.write(("x".repeat(10_000) + "\n").repeat(count)));
    }

    private static String administer(ProcessCluster cluster, String command) {
        ProcessCluster.Result result =
                cluster.administer((command + " --timeout " + Await.TIMEOUT.toSeconds() + "s").split(" "));
        assertThat(result.exitCode()).as(command + ": " + result.err()).isZero();
        return result.out();
    }
}
