package io.millrace.broker.observability.health;

import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The problems that one broker reports.
 *
 * @param at the time of the check
 * @param problems sorted by severity, the worst first
 */
public record HealthReport(int brokerId, Instant at, Status status, List<Group> problems, HealthStatistics statistics) {
    public HealthReport {
        problems = List.copyOf(problems);
    }

    /** The severity of the worst problem. */
    public enum Status {
        OK,
        WARNING,
        CRITICAL;

        static Status of(Optional<Problem.Severity> worst) {
            return worst.map(severity -> severity == Problem.Severity.CRITICAL ? CRITICAL : WARNING)
                    .orElse(OK);
        }
    }

    /**
     * All occurrences of one problem.
     *
     * @param count the total number of occurrences
     * @param since when this broker first saw the earliest of them
     * @param affected the first occurrences, up to a limit
     */
    public record Group(
            Problem problem,
            Problem.Severity severity,
            int count,
            Instant since,
            String remedy,
            List<Affected> affected) {
        public Group {
            affected = List.copyOf(affected);
        }
    }

    /**
     * One occurrence of a problem.
     *
     * @param since when this broker first saw it; it may have started earlier
     */
    public record Affected(String subject, String detail, Instant since) {}
}
