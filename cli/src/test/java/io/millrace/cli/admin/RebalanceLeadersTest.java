package io.millrace.cli.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.v1.LeaderLoad;
import io.millrace.protocol.v1.LeaderMove;
import io.millrace.protocol.v1.RebalanceLeadersResponse;
import org.junit.jupiter.api.Test;

class RebalanceLeadersTest {
    private static final RebalanceLeadersResponse BALANCED = RebalanceLeadersResponse.newBuilder()
            .addBrokers(LeaderLoad.newBuilder().setBrokerId(1).setBefore(1.5).setAfter(1))
            .addBrokers(LeaderLoad.newBuilder().setBrokerId(2).setAfter(0.996))
            .build();

    @Test
    void planShowsReasonsAndResultingLoads() {
        RebalanceLeadersResponse plan = BALANCED.toBuilder()
                .addMoves(LeaderMove.newBuilder()
                        .setTopic("orders")
                        .setPartition(3)
                        .setFrom(1)
                        .setTo(2)
                        .setReason("broker 1 is overloaded"))
                .build();
        assertThat(ClusterCommand.RebalanceLeaders.format(plan, true)).isEqualTo("""
                would move 1 leader
                PARTITION  FROM  TO  REASON
                orders-3   1     2   broker 1 is overloaded
                BROKER  LOAD BEFORE  LOAD AFTER
                1       150 %        100 %
                2       0 %          100 %
                """);
        assertThat(ClusterCommand.RebalanceLeaders.format(plan, false)).startsWith("moving 1 leader\n");
    }

    @Test
    void emptyPlanReportsThatLeadersAreBalanced() {
        assertThat(ClusterCommand.RebalanceLeaders.format(BALANCED, false))
                .startsWith("leaders are already balanced\n");
    }
}
