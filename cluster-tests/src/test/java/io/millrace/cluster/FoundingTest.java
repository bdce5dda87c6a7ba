package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Who founds the cluster, and that there is only ever one, with real processes. */
@Order(1) // it mostly waits for timeouts: not at the end, when nothing else is left to use the processors
class FoundingTest {
    @Test
    void anyMajorityFoundsTheClusterAndWhoIsLeftAloneComesBackByItself(@TempDir Path directory) throws Exception {
        try (ProcessCluster cluster = new ProcessCluster(directory, 3)) {
            // The first seed is missing: a majority is enough.
            cluster.start(2);
            cluster.start(3);
            cluster.awaitReady(2);
            cluster.awaitReady(3);
            assertThat(cluster.administer("topic", "create", "kept", "--replication-factor", "2")
                            .exitCode())
                    .isZero();
            Path line = Files.writeString(directory.resolve("line"), "acknowledged\n");
            assertThat(cluster.run("produce", "kept", "--file", line.toString()).exitCode())
                    .isZero();

            // The lowest of all, and late: it must find that cluster, not found its own.
            cluster.start(1);
            cluster.awaitReady(1);
            long process = cluster.pid(1);

            // Its majority dies. It stops being a member, and waits for a majority in the same process.
            cluster.kill(2);
            cluster.kill(3);
            ProcessCluster.await("broker 1 is no member any more", () -> cluster.get(1, "/ready")
                    .map(answer -> answer.body().contains("it has not joined the cluster"))
                    .orElse(false));
            cluster.start(2);
            cluster.start(3);
            for (int id = 1; id <= 3; id++) {
                cluster.awaitReady(id);
            }
            assertThat(cluster.pid(1)).isEqualTo(process);
            cluster.awaitLeader("kept", 0);
            ProcessCluster.Result read = cluster.run("consume", "kept", "--from-beginning", "--until-end");
            assertThat(read.out()).as(read.err()).isEqualTo("acknowledged\n");
        }
    }

    /** Of two members, the one with the lower address stays when they lose each other: here the one that does nothing. */
    @Test
    void whoWasStoppedWhileTheOthersFoundedTheClusterAnewFindsThem(@TempDir Path directory) throws Exception {
        try (ProcessCluster cluster = new ProcessCluster(directory, 3)) {
            cluster.startAll();
            cluster.kill(3);
            for (int id : List.of(1, 2)) {
                ProcessCluster.await("broker " + id + " has removed broker 3", () -> hasRemoved(cluster, id, 3));
            }
            cluster.pause(1);
            cluster.start(3);
            ProcessCluster.await("broker 2 has removed broker 1", () -> hasRemoved(cluster, 2, 1));
            cluster.awaitReady(2);
            cluster.awaitReady(3);

            cluster.resume(1);
            for (int id = 1; id <= 3; id++) {
                int asked = id;
                ProcessCluster.await("broker " + id + " sees everybody", () -> seesEverybody(cluster, asked));
            }
            ProcessCluster.Result created = cluster.administer("topic", "create", "afterwards");
            assertThat(created.exitCode()).as(created.err()).isZero();
        }
    }

    private static boolean hasRemoved(ProcessCluster cluster, int broker, int removed) {
        try {
            return Files.readString(cluster.outputOf(broker))
                    .lines()
                    .anyMatch(line -> line.contains("Broker " + removed + " ") && line.endsWith(" has left"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static boolean seesEverybody(ProcessCluster cluster, int asked) {
        return cluster.page(asked, "/api/v1/brokers")
                .map(page -> page.findValues("alive"))
                .filter(alive -> alive.size() == 3 && alive.stream().allMatch(JsonNode::booleanValue))
                .isPresent();
    }
}
