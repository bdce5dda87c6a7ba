package io.millrace.requests.health;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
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
                .restrictedTo("orders"::equals, group -> true);

        assertThat(report.problems())
                .flatMap(HealthReport.Group::affected)
                .map(HealthReport.Affected::subject)
                .containsExactly("orders-1", "broker 2");
    }

    @Test
    void readerIsNamedOnlyIfItsGroupAndItsTopicsAreVisible() {
        List<Finding> findings = Stream.of(
                        "consumer group billing on orders-0",
                        "consumer group billing on secret-0",
                        "share group secret on orders-0",
                        "share group secret",
                        "route copier to orders on orders-0",
                        "route copier to secret on orders-0")
                .map(subject -> new Finding(Problem.READER_PINS_DISK, subject, ""))
                .toList();

        HealthReport report = new ProblemHistory()
                .report(1, Instant.EPOCH, findings, HealthStatistics.NONE)
                .restrictedTo("orders"::equals, "billing"::equals);

        assertThat(report.problems())
                .flatMap(HealthReport.Group::affected)
                .map(HealthReport.Affected::subject)
                .containsExactlyInAnyOrder("consumer group billing on orders-0", "route copier to orders on orders-0");
    }
}
