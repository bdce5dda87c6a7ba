package io.millrace.node.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.Reassignment;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.node.CaughtUpView;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.log.cache.OpenLogs;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.raft.log.table.ReplicaTable;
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

    private final List<ReplicaId> reported = new ArrayList<>();

    @Test
    void deletesOnlyReplicasWhoseRemovalIsRecorded() throws IOException {
        List<String> removed = List.of("gone-0~5", "gone-with-hyphens-1~4", "gone-2~5.damaged", "there-1~6");
        List<String> kept = List.of("there-0~6", "there-0~6.damaged", "there-2~6", "__metadata-0~0", "something else");
        List<String> unexplained =
                List.of("lost-0~3", "lost-0~3.damaged", "lost-0~11", "same-id-as-gone-0~5", "there-3~6", "there-4~6");
        for (String name :
                Stream.of(removed, kept, unexplained).flatMap(List::stream).toList()) {
            createDirectory(name);
        }
        OrphanedReplicaCleaner cleaner = cleaner("there", Map.of(5L, "gone", 4L, "gone-with-hyphens"));

        clean(cleaner);

        assertThat(root.resolve("replicas").toFile().list()).containsExactlyInAnyOrderElementsOf(kept);
        assertThat(cleaner.orphans())
                .allSatisfy(orphan -> assertThat(orphan.resolve("0001.log")).hasContent("records"))
                .map(orphan -> orphan.getFileName().toString())
                .containsExactlyInAnyOrderElementsOf(unexplained);
    }

    @Test
    void orphansDoNotReplaceEachOtherAndAreReportedUntilTheyAreDeleted() throws IOException {
        OrphanedReplicaCleaner cleaner = cleaner("there", Map.of());
        for (int i = 0; i < 2; i++) {
            createDirectory("lost-0~3");
            clean(cleaner);
        }
        assertThat(cleaner.orphans()).hasSize(2);

        FileStorage.delete(cleaner.orphans().get(0));
        cleaner.refreshOrphans(Runnable::run);

        assertThat(cleaner.orphans()).hasSize(1);
    }

    @Test
    void truncatedTopicNameDoesNotMakeADirectoryAnOrphan() throws IOException {
        String name = "x".repeat(249);
        ReplicaId assigned = new ReplicaId(name, 6, 0, 1);
        ReplicaId reassigned = new ReplicaId(name, 6, 1, 1);
        for (ReplicaId replica : List.of(assigned, reassigned, new ReplicaId(name, 5, 0, 1))) {
            createDirectory(replica.group());
        }

        clean(cleaner(name, Map.of(5L, name)));

        assertThat(root.resolve("replicas").toFile().list()).containsExactly(assigned.group());
        assertThat(root.resolve("orphaned")).doesNotExist();
    }

    @Test
    void earlierReassignmentDoesNotDeleteAReplicaThatALostOneHasAdded() throws IOException {
        createDirectory("there-1~6");
        OrphanedReplicaCleaner cleaner = cleaner("there", Map.of());
        cleaner.onReassignment(new ReplicaId("there", 6, 1, 1), 9);

        clean(cleaner);

        assertThat(cleaner.orphans()).hasSize(1);
    }

    @Test
    void rootDirectoryMayNotExist() throws IOException {
        assertThat(cleaner("there", Map.of()).listUnassigned()).isEmpty();
    }

    @Test
    void replicaThatWasAssignedAgainKeepsItsFiles() throws IOException {
        createDirectory("there-2~6");

        cleaner("there", Map.of()).remove(new ReplicaId("there", 6, 2, 1));

        assertThat(root.resolve("replicas/there-2~6")).isNotEmptyDirectory();
    }

    @Test
    void reportsOnlyTheReplicasThatItHasDeleted() throws IOException {
        createDirectory("gone-0~5");
        createDirectory("there-0~6");

        clean(cleaner("there", Map.of(5L, "gone")));

        assertThat(reported).containsExactly(new ReplicaId("gone", 5, 0, 1));
    }

    private static void clean(OrphanedReplicaCleaner cleaner) {
        cleaner.listUnassigned().forEach(cleaner::remove);
    }

    private OrphanedReplicaCleaner cleaner(String topic, Map<Long, String> deleted) throws IOException {
        MetadataView view = CaughtUpView.of(metadata(topic));
        deleted.forEach(view::recordDeletion);
        return new OrphanedReplicaCleaner(
                root,
                1,
                view,
                new OpenLogs(Optional.empty(), Optional.of(ReplicaTable.read(FileStorage.in(root)))),
                reported::add);
    }

    /**
     * Partition 1 has left this broker, partition 2 is being reassigned to it, and partition 3 has never been on it.
     */
    private static ClusterMetadata metadata(String name) {
        TreeMap<Integer, Reassignment> reassignments = new TreeMap<>();
        reassignments.put(1, new Reassignment(List.of(1), Optional.empty(), ReassignmentCause.REQUESTED, 8));
        reassignments.put(2, new Reassignment(List.of(2), Optional.of(List.of(1)), ReassignmentCause.REQUESTED, 9));
        TopicMetadata there = new TopicMetadata(
                name,
                6,
                new UUID(0, 1),
                1,
                List.of(List.of(1), List.of(2), List.of(2), List.of(2)),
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
        Path segment =
                Files.createDirectories(root.resolve("replicas").resolve(name)).resolve("0001.log");
        Files.writeString(segment, "records");
    }
}
