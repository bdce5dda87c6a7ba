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

    /** Returns a copy that names only the visible topics and groups. The counts and the status stay the same. */
    public HealthReport restrictedTo(Predicate<String> visibleTopics, Predicate<String> visibleGroups) {
        List<Group> filtered = problems.stream()
                .map(group -> new Group(
                        group.problem(),
                        group.severity(),
                        group.count(),
                        group.since(),
                        group.remedy(),
                        group.affected().stream()
                                .filter(one -> one.names(Affected.TOPICS).allMatch(visibleTopics))
                                .filter(one -> one.names(Affected.GROUPS).allMatch(visibleGroups))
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
        /** The forms of a subject that name a topic. The last two are a reader of a partition, and a route's target. */
        private static final List<Pattern> TOPICS = Stream.of(
                        "(\\S+)-\\d+(?: on broker \\d+)?",
                        "write \\S+ of (\\S+)",
                        "(?s)(?:consumer group|share group|route) .+ on (\\S+)-\\d+",
                        "route \\S+ to (\\S+) on \\S+")
                .map(Pattern::compile)
                .toList();

        private static final List<Pattern> GROUPS =
                List.of(Pattern.compile("(?s)(?:consumer|share) group (.+?)(?: on \\S+-\\d+)?"));

        private Stream<String> names(List<Pattern> forms) {
            return forms.stream()
                    .map(form -> form.matcher(subject))
                    .filter(Matcher::matches)
                    .map(it -> it.group(1));
        }
    }
}
