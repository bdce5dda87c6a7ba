package io.millrace.node.storage;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class JournalCleanerTest {
    @Test
    void selectsOnlyTheReplicasOfDeletedTopics(@TempDir Path snapshots) throws IOException {
        List<String> ids =
                new ArrayList<>(List.of("raft|__metadata-0~0@1", "raft|a-b-0~5@1", "raft|a-b-0~6@1", "/sharding/x"));
        List<String> kept = List.of(
                "snapshot-raft%7C__metadata-0%7E0%401-100-1799419031459",
                "snapshot-raft%7Ca-b-0%7E6%401-100-1799419031459", "notes.txt");
        for (String name : kept) {
            Files.createFile(snapshots.resolve(name));
        }
        Files.createFile(snapshots.resolve("snapshot-raft%7Ca-b-0%7E5%401-200-1799419031459"));

        new JournalCleaner(snapshots, ids::removeIf).clean(topicId -> topicId != 6);

        assertThat(ids).containsExactly("raft|__metadata-0~0@1", "raft|a-b-0~6@1", "/sharding/x");
        assertThat(snapshots.toFile().list()).containsExactlyInAnyOrderElementsOf(kept);
    }
}
