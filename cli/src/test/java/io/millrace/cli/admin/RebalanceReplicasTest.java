package io.millrace.cli.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.admin.ReassignmentPlan;
import io.millrace.client.admin.ReplicaRebalancePlan;
import io.millrace.protocol.TopicPartition;
import java.util.List;
import org.junit.jupiter.api.Test;

class RebalanceReplicasTest {
    private static final int MIB = 1 << 20;
    private static final List<ReplicaRebalancePlan.BrokerLoad> LOADS = List.of(
            new ReplicaRebalancePlan.BrokerLoad(
                    1,
                    new ReplicaRebalancePlan.Load(3, 2, 5 * MIB, 9 * MIB, 1.5),
                    new ReplicaRebalancePlan.Load(2, 2, 3 * MIB, 6 * MIB, 1)),
            new ReplicaRebalancePlan.BrokerLoad(
                    2,
                    new ReplicaRebalancePlan.Load(1, 0, 0, 0, 0.5),
                    new ReplicaRebalancePlan.Load(2, 0, 2 * MIB, 3 * MIB, 1)));

    private static ReplicaRebalancePlan planOf(List<ReassignmentPlan.Reassignment> reassignments, boolean recommended) {
        return new ReplicaRebalancePlan(reassignments, LOADS, recommended, false);
    }

    private static final List<ReassignmentPlan.Reassignment> ONE = List.of(new ReassignmentPlan.Reassignment(
            new TopicPartition("orders", 3), List.of(1, 4), List.of(2, 4), "broker 1 carries 150 % of the mean"));

    @Test
    void planShowsReasonsAndResultingLoads() {
        assertThat(ClusterCommand.RebalanceReplicas.format(planOf(ONE, true), true))
                .isEqualTo(
                        """
                1 partition would be moved
                PARTITION  FROM  TO   REASON
                orders-3   1,4   2,4  broker 1 carries 150 % of the mean

                BROKER  REPLICAS  LEADERS  WRITTEN/S           SIZE                LOAD
                1       3 -> 2    2        5.0 MiB -> 3.0 MiB  9.0 MiB -> 6.0 MiB  150 % -> 100 %
                2       1 -> 2    0        0.0 MiB -> 2.0 MiB  0.0 MiB -> 3.0 MiB  50 % -> 100 %
                """);
        assertThat(ClusterCommand.RebalanceReplicas.format(planOf(List.of(), false), false))
                .startsWith("replicas are already balanced\n");
    }

    @Test
    void statusSuggestsARebalanceOnlyIfRecommended() {
        assertThat(ClusterStatus.rebalanceHint(planOf(ONE, true)))
                .contains("broker 1 carries 150 % of the mean", "millrace cluster rebalance-replicas", "--dry-run");
        assertThat(ClusterStatus.rebalanceHint(planOf(ONE, false))).isEmpty();
        assertThat(ClusterStatus.rebalanceHint(new ReplicaRebalancePlan(ONE, LOADS, true, true)))
                .contains("rebalance is in progress", "--stop")
                .doesNotContain("uneven");
    }
}
