package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests graceful shutdown of a broker that logs JSON to the console and to a file. */
@Tag("slow")
class GracefulShutdownTest {
    private static final ObjectMapper JSON = new ObjectMapper();

    @Test
    void exitsWithZeroAndLogsValidJsonWithoutErrors(@TempDir Path directory) throws Exception {
        Path file = directory.resolve("broker.log");
        String logging = "millrace { log-format = json, log-file = \"" + file + "\" }";
        try (ProcessCluster cluster = new ProcessCluster(directory, 1, id -> logging)) {
            cluster.startAll();

            assertThat(cluster.stop(1)).isZero();

            List<JsonNode> console = read(cluster.outputOf(1));
            assertThat(console)
                    .allMatch(line -> line.path("broker").asInt() == 1)
                    // A slow machine reports its progress.
                    .filteredOn(line -> !line.path("message").asText().startsWith("Waiting to join"))
                    .noneMatch(line ->
                            Set.of("ERROR", "WARN").contains(line.path("level").asText()))
                    .noneMatch(line -> line.path("message").asText().contains("has left"))
                    .anyMatch(line -> line.path("partition").asText().equals("__metadata-0")
                            && line.path("term").asInt() > 0);
            // concurrent lines from two threads may be ordered differently in the two outputs
            assertThat(read(file)).containsExactlyInAnyOrderElementsOf(console);
            assertThat(lastMessageOf(console)).isEqualTo("Stopped");
            assertThat(lastMessageOf(read(file))).isEqualTo("Stopped");
        }
    }

    private static String lastMessageOf(List<JsonNode> log) {
        return log.get(log.size() - 1).path("message").asText();
    }

    private static List<JsonNode> read(Path log) throws IOException {
        List<JsonNode> lines = new ArrayList<>();
        for (String line : Files.readAllLines(log)) {
            lines.add(JSON.readTree(line));
        }
        return lines;
    }
}
