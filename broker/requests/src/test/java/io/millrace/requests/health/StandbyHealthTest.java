package io.millrace.requests.health;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.CopierReport;
import java.util.List;
import org.junit.jupiter.api.Test;

class StandbyHealthTest {
    private long nowMillis;
    private final CopierReports reports = new CopierReports(() -> nowMillis);
    private final StandbyHealth health = new StandbyHealth(reports);
    private ClusterRole role = ClusterRole.INITIAL.next(ClusterRole.Kind.STANDBY, "test");

    @Test
    void copierCountsAsStoppedAfterThirtySecondsInTheRole() {
        assertThat(after(100_000)).isEmpty();
        assertThat(after(30_000)).containsExactly(Problem.STANDBY_COPIER_STOPPED);
        report(500);
        assertThat(after(29_999)).isEmpty();
        assertThat(after(1)).containsExactly(Problem.STANDBY_COPIER_STOPPED);
    }

    @Test
    void runningCopierReportsLostContactAndProblemsWithoutTheirText() {
        report(30_000);
        assertThat(after(0)).containsExactly(Problem.STANDBY_PRIMARY_UNREACHABLE);
        report(0, "user alice");
        assertThat(after(0)).containsExactly(Problem.STANDBY_COPY_INCOMPLETE);
        assertThat(health.findings(role, nowMillis).toString()).doesNotContain("alice");
    }

    @Test
    void oldCheckpointIsAProblemEvenIfTheCopierRuns() {
        reports.add(role, new CopierReport(1, 500, 30_000, true, 0, 30_000, List.of(), List.of(), true));
        assertThat(after(0)).containsExactly(Problem.STANDBY_LAGGING);
    }

    @Test
    void onlyASwitchThatLastsIsAProblem() {
        for (var kind : List.of(ClusterRole.Kind.PROMOTING, ClusterRole.Kind.DEMOTED, ClusterRole.Kind.FAILING_BACK)) {
            role = role.next(kind, "test");
            assertThat(after(0)).isEmpty();
            assertThat(after(30_000)).containsExactly(Problem.STANDBY_SWITCH_UNFINISHED);
        }
        role = ClusterRole.INITIAL;
        assertThat(after(0)).isEmpty();
        assertThat(after(30_000)).isEmpty();
    }

    private void report(long contactAgeMillis, String... problems) {
        reports.add(role, new CopierReport(1, 0, 0, true, contactAgeMillis, 0, List.of(), List.of(problems), true));
    }

    private List<Problem> after(long millis) {
        nowMillis += millis;
        return health.findings(role, nowMillis).stream().map(Finding::problem).toList();
    }
}
