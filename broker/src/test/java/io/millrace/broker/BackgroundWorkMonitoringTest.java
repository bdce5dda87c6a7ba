package io.millrace.broker;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.runtime.CoordinatorSettings;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.StalledRecord;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.requests.health.Finding;
import io.millrace.requests.health.HealthReport;
import io.millrace.requests.health.HealthStatistics;
import io.millrace.requests.health.Problem;
import io.millrace.requests.metrics.BrokerMetrics;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class BackgroundWorkMonitoringTest {
    private final BrokerMetrics metrics = new BrokerMetrics(1);
    private final Map<ReplicaId, String> compaction = new HashMap<>();
    private final AtomicLong now = new AtomicLong();
    private final BackgroundWorkMonitoring monitoring =
            new BackgroundWorkMonitoring(metrics, () -> compaction, now::get);

    @AfterEach
    void closeMetrics() {
        metrics.close();
    }

    @Test
    void unreadableRecordIsNamedForADay() {
        monitoring.onUnreadable("__scheduler", 3, 17, CoordinatorSettings.Unreadable.MALFORMED);
        assertThat(monitoring.findings())
                .containsExactly(new Finding(Problem.UNREADABLE_RECORD, "__scheduler-3@17", "it is malformed"));
        assertThat(metrics.scrape()).contains("unreadable_records_total{reason=\"malformed\"} 1");

        now.set(Duration.ofDays(1).toMillis());
        assertThat(monitoring.findings()).isEmpty();
    }

    @Test
    void findingsAreHiddenWithTheirTopic() {
        compaction.put(new ReplicaId("secret", 5, 0, 1), "error");
        var record = new Effect.Description("route", "r", "secret", "secret-0@1", "b");
        monitoring.onStalled(this, List.of(new StalledRecord("id", record, 0, "error", true)));
        assertThat(metrics.scrape()).contains("millrace_coordinator_stalled_writes 1");

        var affected = monitoring.findings().stream()
                .map(it -> new HealthReport.Affected(it.subject(), it.detail(), Instant.EPOCH))
                .toList();
        var group =
                new HealthReport.Group(Problem.WRITE_STALLED, Problem.Severity.WARNING, 2, Instant.EPOCH, "", affected);
        var report = new HealthReport(
                1,
                Instant.EPOCH,
                HealthReport.Status.WARNING,
                List.of(group),
                new HealthStatistics(0, 0, 0, 0, 0, 0, 0));
        assertThat(report.restrictedTo("secret"::equals, any -> true)
                        .problems()
                        .get(0)
                        .affected())
                .hasSize(2);
        assertThat(report.restrictedTo("other"::equals, any -> true)
                        .problems()
                        .get(0)
                        .affected())
                .isEmpty();
    }
}
