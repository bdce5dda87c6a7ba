package io.millrace.broker.listener.kafka.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.v1.Reassignment;
import java.util.List;
import org.junit.jupiter.api.Test;

class PartitionHandlersTest {
    @Test
    void reassignmentListsTheTargetAndThenTheRemovedReplicas() {
        var ongoing = PartitionHandlers.ongoing(Reassignment.newBuilder()
                .addAllReplicas(List.of(1, 2, 3))
                .addAllTarget(List.of(4, 3, 2))
                .build());

        assertThat(ongoing.replicas()).containsExactly(4, 3, 2, 1);
        assertThat(ongoing.addingReplicas()).containsExactly(4);
        assertThat(ongoing.removingReplicas()).containsExactly(1);
    }
}
