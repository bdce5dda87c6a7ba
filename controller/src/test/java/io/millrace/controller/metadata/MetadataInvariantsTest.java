package io.millrace.controller.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.Samples;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/** Each faulty change must be reported by name. {@link MetadataHistoryTest} shows that correct ones are not. */
class MetadataInvariantsTest {
    private static final List<List<Integer>> PLACEMENT = List.of(List.of(1, 2), List.of(2, 3));
    private static final ClusterMetadata BEFORE = metadata("c", 2, 7, PLACEMENT, 1, 2, 3);

    @Test
    void namesTheBrokenInvariant() {
        Map.of(
                        "the cluster id never changes", metadata("d", 2, 7, PLACEMENT, 1, 2, 3),
                        "the controller epoch never falls", metadata("c", 1, 7, PLACEMENT, 1, 2, 3),
                        "a topic keeps its id", metadata("c", 2, 8, PLACEMENT, 1, 2, 3),
                        "a topic keeps its partitions", metadata("c", 2, 7, PLACEMENT.subList(0, 1), 1, 2, 3),
                        "a partition keeps its first Raft configuration",
                                metadata("c", 2, 7, List.of(List.of(1, 2), List.of(1, 3)), 1, 2, 3),
                        "the replicas of a are on different registered brokers", metadata("c", 2, 7, PLACEMENT, 1, 2))
                .forEach((invariant, after) ->
                        assertThat(MetadataInvariants.brokenBy(BEFORE, after)).contains(invariant));
    }

    @Test
    void topicIdsAreNotReused() {
        assertThat(MetadataInvariants.brokenBy(ClusterMetadata.EMPTY, BEFORE))
                .contains("a topic's id is the index of its creation");
    }

    @Test
    void earlierViolationBlocksNoChange() {
        ClusterMetadata broken = metadata("c", 2, 7, PLACEMENT, 1, 2, 4);

        assertThat(MetadataInvariants.brokenBy(broken, metadata("c", 2, 7, PLACEMENT, 1, 2)))
                .isEmpty();
    }

    private static ClusterMetadata metadata(
            String clusterId, long epoch, long topicId, List<List<Integer>> placement, int... brokers) {
        return new ClusterMetadata(
                Optional.of(clusterId),
                epoch,
                OptionalInt.of(1),
                Samples.cluster(brokers).brokers(),
                new TreeSet<>(),
                new TreeMap<>(Map.of("a", new TopicMetadata("a", topicId, Samples.TOPIC_UUID, 2, placement))),
                10);
    }
}
