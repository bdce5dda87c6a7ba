package io.millrace.node.replicas;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.Reassignment;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.partition.routing.ReplicaId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class OrphanedReplicaCleanerTest {
    @TempDir
    private Path root = Path.of("unset");

    @Test
    void deletesOnlyDirectoriesOfRemovedReplicas() throws IOException {
        createDirectory("gone-0~5");
        createDirectory("gone-with-hyphens-1~5");
        createDirectory("gone-2~5.damaged");
        createDirectory("there-0~6");
        createDirectory("there-0~6.damaged");
        createDirectory("not-created-yet-0~11");
        createDirectory("__metadata-0~0");
        createDirectory("something else");
        createDirectory("there-1~6");
        createDirectory("there-2~6");
        createDirectory("there-3~6");

        List<String> stopped = new ArrayList<>();
        int deleted = new OrphanedReplicaCleaner(root, 1).delete(() -> metadata("there"), any -> true, replica -> {
            assertThat(root.resolve(replica.group() + (replica.partition() == 2 ? ".damaged" : "")))
                    .as("the replica is stopped before its directory is deleted")
                    .exists();
            stopped.add(replica.group());
        });

        assertThat(deleted).isEqualTo(4);
        assertThat(stopped).containsExactlyInAnyOrder("gone-0~5", "gone-with-hyphens-1~5", "gone-2~5", "there-1~6");
        try (Stream<Path> remaining = Files.list(root)) {
            assertThat(remaining.map(path -> path.getFileName().toString()))
                    .containsExactlyInAnyOrder(
                            "there-0~6",
                            "there-0~6.damaged",
                            "there-2~6",
                            "there-3~6",
                            "not-created-yet-0~11",
                            "__metadata-0~0",
                            "something else");
        }
    }

    @Test
    void truncatedTopicNameDoesNotMakeADirectoryAnOrphan() throws IOException {
        String name = "x".repeat(249);
        ReplicaId assigned = new ReplicaId(name, 6, 0, 1);
        ReplicaId reassigned = new ReplicaId(name, 6, 1, 1);
        for (ReplicaId replica : List.of(assigned, reassigned, new ReplicaId(name, 5, 0, 1))) {
            createDirectory(replica.group());
        }
        List<ReplicaId> stopped = new ArrayList<>();

        assertThat(new OrphanedReplicaCleaner(root, 1).delete(() -> metadata(name), any -> true, stopped::add))
                .isEqualTo(2);
        assertThat(stopped).contains(reassigned);
        assertThat(root.resolve(assigned.group())).exists();
    }

    @Test
    void rootDirectoryMayNotExist() throws IOException {
        assertThat(new OrphanedReplicaCleaner(root.resolve("none"), 1)
                        .delete(() -> ClusterMetadata.EMPTY, any -> true, replica -> {}))
                .isZero();
    }

    /**
     * Partition 1 is on another broker, partition 2 is being reassigned to this one, and partition 3 is not known yet.
     */
    private static ClusterMetadata metadata(String name) {
        TreeMap<Integer, Reassignment> reassignments = new TreeMap<>();
        reassignments.put(2, new Reassignment(List.of(2), Optional.of(List.of(1)), ReassignmentCause.REQUESTED, 9));
        TopicMetadata there = new TopicMetadata(
                name,
                6,
                new UUID(0, 1),
                1,
                List.of(List.of(1), List.of(2), List.of(2)),
                new TreeMap<>(),
                new TreeMap<>(),
                reassignments,
                "");
        return new ClusterMetadata(
                Optional.of("c"),
                1,
                OptionalInt.of(1),
                new TreeMap<>(),
                new TreeSet<>(),
                new TreeMap<>(Map.of(name, there)),
                10);
    }

    private void createDirectory(String name) throws IOException {
        Path segment = Files.createDirectories(root.resolve(name)).resolve("0001.log");
        Files.writeString(segment, "records");
    }
}
