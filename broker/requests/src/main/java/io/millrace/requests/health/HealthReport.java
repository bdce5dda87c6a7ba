package io.millrace.requests.health;

import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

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

    /** Returns whether a replica on this broker may be unable to take part in a majority. */
    public boolean hasUnusableReplica() {
        return problems.stream().anyMatch(group -> switch (group.problem()) {
            case DISK_FULL, FAILED_REPLICA, DAMAGED_REPLICA, REBUILDING_REPLICA, RECOVERING_REPLICA -> true;
            default -> false;
        });
    }

    /** Returns a copy that lists only the partitions of the visible topics. The counts and the status stay the same. */
    public HealthReport withTopics(Predicate<String> visible) {
        List<Group> filtered = problems.stream()
                .map(group -> new Group(
                        group.problem(),
                        group.severity(),
                        group.count(),
                        group.since(),
                        group.remedy(),
                        group.affected().stream()
                                .filter(one -> one.topic().map(visible::test).orElse(true))
                                .toList()))
                .toList();
        return new HealthReport(brokerId, at, status, filtered, statistics);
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
    public record Affected(String subject, String detail, Instant since) {
        private static final Pattern PARTITION_OR_REPLICA = Pattern.compile("(\\S+)-\\d+( on broker \\d+)?");

        private static final Pattern WRITE = Pattern.compile("write \\S+ of (\\S+)");

        private Optional<String> topic() {
            return Stream.of(PARTITION_OR_REPLICA.matcher(subject), WRITE.matcher(subject))
                    .filter(Matcher::matches)
                    .map(matcher -> matcher.group(1))
                    .findFirst();
        }
    }
}
