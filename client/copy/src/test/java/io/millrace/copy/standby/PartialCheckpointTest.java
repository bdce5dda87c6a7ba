package io.millrace.copy.standby;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.copy.checkpoint.Checkpoints.Partition;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.Route;
import io.millrace.protocol.v1.StateItem;
import io.millrace.protocol.v1.TransactionLinks;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The rules that the simulation does not cover, because it has no routes or queues, and deletes no topic. */
class PartialCheckpointTest {
    private final Checkpoint stored = checkpoint(1);
    private final Checkpoint next = checkpoint(2);

    @Test
    void routesAndShareGroupsAreHeld() {
        Checkpoint partial = PartialCheckpoint.of(stored, next, List.of(new Partition(next.getTopics(2), 0)))
                .orElseThrow();

        assertThat(partial.getItemsList()).containsExactlyInAnyOrderElementsOf(stored.getItemsList());
        assertThat(partial.getTopics(1)).isEqualTo(next.getTopics(1));
    }

    @Test
    void deletedTopicPreventsAPartialCheckpoint() {
        Checkpoint without = next.toBuilder().removeTopics(2).build();

        assertThat(PartialCheckpoint.of(stored, without, List.of(new Partition(next.getTopics(0), 0))))
                .isEmpty();
    }

    private static Checkpoint checkpoint(long version) {
        var checkpoint = Checkpoint.newBuilder().setLinks(TransactionLinks.getDefaultInstance());
        for (String name : List.of("jobs", "target", "jobs.dlq")) {
            checkpoint
                    .addTopicsBuilder()
                    .setName(name)
                    .setId(name)
                    .addPartitionsBuilder()
                    .setEnd(version);
        }
        checkpoint
                .addItemsBuilder()
                .setKind(StateItem.Kind.ROUTE)
                .setName("route")
                .setVersion(version)
                .addEntriesBuilder()
                .setRoute(Route.newBuilder().setSourceTopic("jobs").setTargetTopic("target"));
        checkpoint
                .addItemsBuilder()
                .setKind(StateItem.Kind.SHARE_GROUP)
                .setName("workers")
                .setVersion(version)
                .addEntriesBuilder()
                .getShareGroupBuilder()
                .addCursorsBuilder()
                .setTopic("jobs");
        return checkpoint.build();
    }
}
