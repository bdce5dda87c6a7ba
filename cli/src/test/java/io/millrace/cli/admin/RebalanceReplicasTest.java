package io.millrace.cli.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.v1.Move;
import io.millrace.protocol.v1.RebalanceReplicasResponse;
import io.millrace.protocol.v1.ReplicaLoad;
import java.util.List;
import org.junit.jupiter.api.Test;

class RebalanceReplicasTest {
    private static final int MIB = 1 << 20;
    private static final List<ReplicaLoad> LOADS = List.of(
            load(1, totals(3, 2, 5 * MIB, 9 * MIB, 1.5), totals(2, 2, 3 * MIB, 6 * MIB, 1)),
            load(2, totals(1, 0, 0, 0, 0.5), totals(2, 0, 2 * MIB, 3 * MIB, 1)));

    private static RebalanceReplicasResponse planOf(List<Move> reassignments, boolean recommended) {
        return RebalanceReplicasResponse.newBuilder()
                .addAllMoves(reassignments)
                .addAllBrokers(LOADS)
                .setRecommended(recommended)
                .build();
    }

    static ReplicaLoad load(int broker, ReplicaLoad.Totals before, ReplicaLoad.Totals after) {
        return ReplicaLoad.newBuilder()
                .setBrokerId(broker)
                .setBefore(before)
                .setAfter(after)
                .build();
    }

    static ReplicaLoad.Totals totals(int replicas, int leaders, long bytesPerSecond, long sizeBytes, double load) {
        return ReplicaLoad.Totals.newBuilder()
                .setReplicas(replicas)
                .setPreferredLeaders(leaders)
                .setBytesInPerSecond(bytesPerSecond)
                .setSizeBytes(sizeBytes)
                .setRelativeLoad(load)
                .build();
    }

    private static final List<Move> ONE = List.of(Move.newBuilder()
            .setTopic("orders")
            .setPartition(3)
            .addAllFrom(List.of(1, 4))
            .addAllTo(List.of(2, 4))
            .setReason("broker 1 carries 150 % of the mean")
            .build());

    @Test
    void planShowsReasonsAndResultingLoads() {
        assertThat(ClusterCommand.RebalanceReplicas.format(planOf(ONE, true), true))
                .isEqualTo("""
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
        assertThat(ClusterStatus.rebalanceHint(
                        planOf(ONE, true).toBuilder().setInProgress(true).build()))
                .contains("rebalance is in progress", "--stop")
                .doesNotContain("uneven");
    }
}
