package io.millrace.node.cluster.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.metadata.MetadataQuorum;
import io.millrace.partition.routing.ReplicaId;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class RestartPlannerTest {
    private static final MetadataQuorum QUORUM = MetadataQuorum.of(Set.of(1, 2, 3));

    @Test
    void brokerThatCannotStopDisplacesNoOther() {
        var metadata = SimulatedMembership.metadata(9, QUORUM, List.of(List.of(6, 7, 8), List.of(6, 9)), Map.of());

        assertThat(RestartPlanner.restartable(metadata, Set.of(6, 7, 8), Set.of()))
                .containsExactly(7);
    }

    @Test
    void partitionKeepsItsMinimumOfInSyncReplicas() {
        var metadata = SimulatedMembership.metadata(
                9, QUORUM, List.of(List.of(4, 5, 6, 7, 8)), Map.of("min.insync.replicas", "4"));

        assertThat(RestartPlanner.restartable(metadata, Set.of(4, 7), Set.of())).containsExactly(4);
        assertThat(RestartPlanner.restartable(metadata, Set.of(4, 7), Set.of(5)))
                .isEmpty();
        assertThat(RestartPlanner.membersDown(metadata, new ReplicaId("topic", 1, 0, 4), id -> id < 8))
                .isOne();
    }

    @Test
    void oldAndNewVoterDoNotStopTogether() {
        var changing =
                new MetadataQuorum(QUORUM.voters(), new TreeSet<>(), new TreeSet<>(Set.of(1, 2, 6)), new TreeSet<>());
        var metadata = SimulatedMembership.metadata(9, changing, List.of(), Map.of());

        assertThat(RestartPlanner.restartable(metadata, Set.of(3, 6, 9), Set.of()))
                .containsOnly(3, 9);
    }
}
