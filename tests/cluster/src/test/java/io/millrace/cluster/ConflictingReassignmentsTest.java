package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.millrace.testing.Await;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests of the CLI output for conflicting reassignments of one partition, and for a blocked drain. */
@Tag("full")
class ConflictingReassignmentsTest {
    /** Enough data that a reassignment takes many seconds at the lowest throttle. */
    private static final int LINES = 20_000;

    private static final String LINE = "x".repeat(1_000) + "\n";

    @Test
    void conflictingReassignmentIsRejectedAndBlockedDrainReportsReason(@TempDir Path directory) throws Exception {
        try (ProcessCluster cluster = new ProcessCluster(
                directory,
                4,
                id -> "millrace { cluster.metadata-voters = [1, 2, 3], reassignment.throttle = 1 MiB }")) {
            cluster.startAll();
            succeeds(cluster, "topic", "create", "small", "--partitions", "2", "--replication-factor", "1");
            assertThat(succeeds(cluster, "topic", "reassign", "small", "--replication-factor", "2"))
                    .contains("2 partitions to be moved", "reassignment of small is complete");
            succeeds(cluster, "topic", "delete", "small");

            succeeds(cluster, "topic", "create", "big", "--assign", "0=3");
            String lines = cluster.write(LINE.repeat(LINES)).toString();
            assertThat(cluster.run("produce", "big", "--file", lines).exitCode())
                    .isZero();

            succeeds(cluster, "topic", "reassign", "big:0", "--to", "4", "--no-wait");
            cluster.kill(4); // keeps the reassignment in progress
            ProcessCluster.Result second = cluster.administer("topic", "reassign", "big:0", "--to", "2", "--no-wait");
            assertThat(second.exitCode()).isEqualTo(1);
            assertThat(second.err()).contains("big-0 is already being reassigned to 4");
            JsonNode inProgress = cluster.page(cluster.awaitController(), "/api/v1/controller")
                    .orElseThrow()
                    .path("inProgress");
            assertThat(inProgress.path("count").asInt()).isEqualTo(1);
            assertThat(inProgress.at("/moves/0/target/0").asInt()).isEqualTo(4);
            assertThat(inProgress.at("/moves/0/cause").asText()).isEqualTo("REQUESTED");
            for (String command : List.of("drain", "decommission")) {
                assertThat(succeeds(cluster, "broker", command, "4", "--dry-run"))
                        .contains("broker 4 is draining", "LOAD");
            }
            assertThat(succeeds(cluster, "topic", "reassign", "big:0", "--to", "2", "--no-wait", "--replace"))
                    .contains("replacing the reassignment to 4");
            succeeds(cluster, "topic", "reassign", "big:0", "--cancel");

            Path output = directory.resolve("drain.out");
            Process drain = cluster.spawn(output, "broker", "drain", "3");
            Await.until("the drain has started", () -> read(output).contains("broker 3: 1 replica left"));
            cluster.kill(3);
            String blockedReason = "big-0 has no leader: it cannot be reassigned until";
            Await.until(
                    "the drain reports why it is blocked",
                    () -> read(directory.resolve("drain.out.err")).contains(blockedReason));
            assertThat(succeeds(cluster, "cluster", "status"))
                    .contains("draining: 1 left", "the drain of broker 3 is blocked: " + blockedReason);
            cluster.start(3);
            assertThat(ProcessCluster.awaitExit(drain)).isZero();
            assertThat(succeeds(cluster, "broker", "list")).contains("up, drained");
        }
    }

    private static String succeeds(ProcessCluster cluster, String... arguments) throws Exception {
        ProcessCluster.Result result = cluster.administer(arguments);
        assertThat(result.exitCode()).as(result.err()).isZero();
        return result.out();
    }

    private static String read(Path file) {
        try {
            return Files.exists(file) ? Files.readString(file) : "";
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
