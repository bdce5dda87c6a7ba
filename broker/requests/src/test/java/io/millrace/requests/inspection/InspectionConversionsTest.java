package io.millrace.requests.inspection;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.api.ControllerReply;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.replica.api.ProposalCounters;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.v1.ControllerStatus;
import io.millrace.protocol.v1.RaftGroupStatus;
import io.millrace.protocol.v1.Reassignment;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class InspectionConversionsTest {
    private final Map<ReplicaId, Optional<PartitionStatus>> statuses = new HashMap<>();

    private void respond(int broker, String role, long term, long index) {
        var status = new PartitionStatus(
                "t",
                7,
                0,
                broker,
                "RUNNING",
                null,
                null,
                role,
                term,
                null,
                index,
                index,
                index,
                0,
                0,
                0,
                0,
                0,
                0,
                ProposalCounters.NONE,
                List.of(),
                null);
        statuses.put(new ReplicaId("t", 7, 0, broker), Optional.of(status));
    }

    @Test
    void leaderWithTheHighestTermDescribesTheGroup() {
        respond(1, "LEADER", 4, 20);
        respond(2, "LEADER", 5, 10);

        RaftGroupStatus group = InspectionConversions.raftGroup(statuses).build();

        assertThat(group.getLeader()).isEqualTo(2);
        assertThat(group.getCommitIndex()).isEqualTo(10);
    }

    @Test
    void mostAdvancedReplicaDescribesAGroupWithoutLeader() {
        respond(1, "CANDIDATE", 6, 10);
        respond(2, "FOLLOWER", 5, 20);
        statuses.put(new ReplicaId("t", 7, 0, 3), Optional.empty());

        RaftGroupStatus group = InspectionConversions.raftGroup(statuses).build();

        assertThat(group.hasLeader()).isFalse();
        assertThat(group.getCommitIndex()).isEqualTo(20);
        assertThat(group.getReplicasMap()).containsOnlyKeys(1, 2);
        assertThat(group.getUnresponsiveBrokersList()).containsExactly(3);
    }

    @Test
    void allReassignmentsAreCountedAndOnlyFirstAreListed() {
        Reassignment reassignment = Reassignment.newBuilder().setTopic("orders").build();

        var shown = InspectionConversions.inProgress(Collections.nCopies(101, reassignment));

        assertThat(shown.getCount()).isEqualTo(101);
        assertThat(shown.getMovesList()).hasSize(100).containsOnly(reassignment);
    }

    @Test
    void controllerStatusHasFreeTextOnlyOnRequest() {
        Instant now = Instant.parse("2026-12-18T15:00:00Z");
        var description = new ControllerReply.Description(
                1,
                "ACTIVE",
                3,
                Optional.of(now),
                0,
                1,
                1,
                "secret",
                "secret",
                List.of(new ControllerReply.Decision(now, 3, "create secret", "done")));

        ControllerStatus full = InspectionConversions.controller(description, true);

        assertThat(full.getDecisions(0).getAt())
                .isEqualTo("2026-12-18T15:00:00Z")
                .isEqualTo(full.getSince());
        assertThat(InspectionConversions.controller(description, false))
                .isEqualTo(full.toBuilder()
                        .clearLeaderBalance()
                        .clearReplicaBalance()
                        .clearDecisions()
                        .build());
    }
}
