package io.millrace.requests.health;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class HealthReportTest {
    @Test
    void filterRemovesThePartitionsAndReplicasOfOtherTopics() {
        List<Finding> findings = List.of(
                new Finding(Problem.NO_LEADER, "orders-1-0", ""),
                new Finding(Problem.NO_LEADER, "orders-1", ""),
                new Finding(Problem.FAILED_REPLICA, "secret-1 on broker 1", ""),
                new Finding(Problem.BROKER_DOWN, "broker 2", ""));

        HealthReport report = new ProblemHistory()
                .report(1, Instant.EPOCH, findings, HealthStatistics.NONE)
                .withTopics("orders"::equals);

        assertThat(report.problems())
                .flatMap(HealthReport.Group::affected)
                .map(HealthReport.Affected::subject)
                .containsExactly("orders-1", "broker 2");
    }
}
