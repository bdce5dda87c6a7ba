package io.millrace.requests.health;

import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The time at which each problem was first seen, carried from one check to the next. */
final class ProblemHistory {
    static final int AFFECTED_MAX = 100;

    private record Key(Problem problem, String subject) {}

    private Map<Key, Instant> since = Map.of();

    /**
     * Builds the report for a check.
     *
     * @param findings all current findings, at most one for each problem and subject
     */
    HealthReport report(int brokerId, Instant now, List<Finding> findings, HealthStatistics statistics) {
        Map<Key, Instant> next = new HashMap<>();
        Map<Problem, List<HealthReport.Affected>> byProblem = new EnumMap<>(Problem.class);
        for (Finding finding : findings) {
            Key key = new Key(finding.problem(), finding.subject());
            Instant first = since.getOrDefault(key, now);
            next.put(key, first);
            byProblem
                    .computeIfAbsent(finding.problem(), problem -> new ArrayList<>())
                    .add(new HealthReport.Affected(finding.subject(), finding.detail(), first));
        }
        since = next;
        List<HealthReport.Group> groups = new ArrayList<>();
        byProblem.forEach((problem, affected) -> groups.add(group(problem, affected)));
        groups.sort(Comparator.comparing(HealthReport.Group::severity)
                .reversed()
                .thenComparing(HealthReport.Group::problem));
        Optional<Problem.Severity> worst = groups.stream().findFirst().map(HealthReport.Group::severity);
        return new HealthReport(brokerId, now, HealthReport.Status.of(worst), groups, statistics);
    }

    private static HealthReport.Group group(Problem problem, List<HealthReport.Affected> affected) {
        Instant first = affected.stream()
                .map(HealthReport.Affected::since)
                .min(Comparator.naturalOrder())
                .orElseThrow();
        return new HealthReport.Group(
                problem,
                problem.severity(),
                affected.size(),
                first,
                problem.remedy(),
                affected.subList(0, Math.min(AFFECTED_MAX, affected.size())));
    }
}
