package io.millrace.requests.health;

import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.CopierReport;
import java.util.List;

/** The health check of a read-only cluster. None of its problems makes a broker unready. Not thread-safe. */
public final class StandbyHealth {
    private final CopierReports reports;
    private ClusterRole.Kind kind = ClusterRole.Kind.PRIMARY;
    private long kindSinceMillis;

    public StandbyHealth(CopierReports reports) {
        this.reports = reports;
    }

    /** Returns the problems. A new role gets some time, so that a normal switch reports none. */
    public List<Finding> findings(ClusterRole role, long nowMillis) {
        if (role.kind() != kind) {
            kind = role.kind();
            kindSinceMillis = nowMillis;
        }
        boolean settled = nowMillis - kindSinceMillis >= CopierReport.SILENCE_MILLIS_MAX;
        if (kind != ClusterRole.Kind.STANDBY) {
            return reportIf(settled && !role.acceptsWrites(), Problem.STANDBY_SWITCH_UNFINISHED, "its role is " + kind);
        }
        CopierReport report = reports.latest(role).orElse(null);
        long ageMillis = reports.ageMillis();
        if (report == null || ageMillis >= CopierReport.SILENCE_MILLIS_MAX) {
            return reportIf(settled, Problem.STANDBY_COPIER_STOPPED, "no report for " + ageMillis / 1_000 + " s");
        } else if (report.contactAgeMillis() - ageMillis >= CopierReport.SILENCE_MILLIS_MAX) {
            String detail = role.peer() + " has not responded for " + report.contactAgeMillis() / 1_000 + " s";
            return List.of(new Finding(Problem.STANDBY_PRIMARY_UNREACHABLE, "cluster", detail));
        }
        long checkpointAgeMillis = report.stateAgeMillis() - ageMillis;
        if (report.problems().isEmpty() && checkpointAgeMillis >= CopierReport.SILENCE_MILLIS_MAX) {
            String detail = "no complete checkpoint is newer than " + checkpointAgeMillis / 1_000
                    + " s, and the lag is " + report.lagRecords() + " records";
            return List.of(new Finding(Problem.STANDBY_LAGGING, "cluster", detail));
        }
        // The texts can name users and groups, so only a super user may read them.
        return reportIf(!report.problems().isEmpty(), Problem.STANDBY_COPY_INCOMPLETE, "the copier reports problems");
    }

    private static List<Finding> reportIf(boolean present, Problem problem, String detail) {
        return present ? List.of(new Finding(problem, "cluster", detail)) : List.of();
    }
}
