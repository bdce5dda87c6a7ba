package io.millrace.cli.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.admin.LeaderRebalancePlan;
import java.util.List;
import org.junit.jupiter.api.Test;

class RebalanceLeadersTest {
    private static final List<LeaderRebalancePlan.LeaderLoad> LOADS =
            List.of(new LeaderRebalancePlan.LeaderLoad(1, 1.5, 1.0), new LeaderRebalancePlan.LeaderLoad(2, 0, 0.996));

    @Test
    void planShowsReasonsAndResultingLoads() {
        LeaderRebalancePlan plan = new LeaderRebalancePlan(
                List.of(new LeaderRebalancePlan.Transfer("orders", 3, 1, 2, "broker 1 is overloaded")), LOADS);
        assertThat(ClusterCommand.RebalanceLeaders.format(plan, true))
                .isEqualTo(
                        """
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
        assertThat(ClusterCommand.RebalanceLeaders.format(new LeaderRebalancePlan(List.of(), LOADS), false))
                .startsWith("leaders are already balanced\n");
    }
}
