package io.millrace.cluster.chaos.audit;

import io.millrace.cluster.workload.QueueLoad;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** The checks of {@link QueueLoad}. Each method returns a description of every violation. */
public final class QueueAudit {
    /** A record of the work queue, or a copy of one. */
    public record Job(String key, long id) {}

    /**
     * One delivery of a job. The times come from a counter that all consumers share.
     *
     * @param settledAt the time just before the consumer acknowledged, released or rejected the job
     * @param confirmed whether the broker confirmed that. Otherwise the lease may have expired before the job arrived.
     */
    public record Delivery(long id, long receivedAt, long settledAt, boolean acknowledged, boolean confirmed) {}

    /** A delayed message, and the time at which a reader received it. */
    public record Arrival(long id, long dueMillis, long readMillis) {}

    private QueueAudit() {}

    /** Checks a share group with key order. The jobs of each key must be in offset order. */
    public static List<String> shareProblems(List<Job> jobs, Collection<Delivery> deliveries, List<Job> deadLetters) {
        List<String> problems = new ArrayList<>();
        Set<Job> dead = new HashSet<>();
        for (Job job : deadLetters) {
            if (!dead.add(job)) {
                problems.add("dead-lettered twice: " + job);
            }
        }
        Map<Long, List<Delivery>> byId = deliveries.stream().collect(Collectors.groupingBy(Delivery::id));
        Map<String, Long> keyBusyUntil = new HashMap<>();
        for (Job job : jobs) {
            List<Delivery> all = byId.getOrDefault(job.id(), List.of());
            List<Delivery> confirmed = all.stream().filter(Delivery::confirmed).toList();
            boolean isDead = dead.remove(job);
            if (!isDead && all.stream().noneMatch(Delivery::acknowledged)) {
                problems.add("neither acknowledged nor dead-lettered: " + job);
            }
            for (Delivery ack :
                    confirmed.stream().filter(Delivery::acknowledged).toList()) {
                if (isDead) {
                    problems.add("acknowledged and dead-lettered: " + job);
                }
                if (confirmed.stream().anyMatch(other -> other.receivedAt() > ack.receivedAt())) {
                    problems.add("leased again after a confirmed acknowledgement: " + all);
                }
            }
            long busyUntil = keyBusyUntil.getOrDefault(job.key(), -1L);
            if (all.stream().anyMatch(delivery -> delivery.receivedAt() < busyUntil)) {
                problems.add("delivered before an earlier job of its key was finished: " + job);
            }
            confirmed.forEach(delivery -> keyBusyUntil.merge(job.key(), delivery.settledAt(), Math::max));
        }
        dead.forEach(job -> problems.add("dead-lettered, but never produced: " + job));
        return problems;
    }

    /** Checks delayed messages. One whose request had an unknown outcome is in neither set, and may arrive once. */
    public static List<String> delayProblems(Set<Long> expected, Set<Long> cancelled, Collection<Arrival> arrivals) {
        List<String> problems = new ArrayList<>();
        Set<Long> seen = new HashSet<>();
        for (Arrival arrival : arrivals) {
            if (!seen.add(arrival.id())) {
                problems.add("duplicated: " + arrival);
            }
            if (arrival.readMillis() < arrival.dueMillis()) {
                problems.add("early: " + arrival);
            }
            if (cancelled.contains(arrival.id())) {
                problems.add("cancelled, but delivered: " + arrival);
            }
        }
        expected.stream().filter(id -> !seen.contains(id)).forEach(id -> problems.add("lost: delayed message " + id));
        return problems;
    }

    /** Checks that a route has copied exactly the matching jobs, in the order of each key. */
    public static List<String> routeProblems(List<Job> matching, List<Job> routed) {
        Set<String> keys = new TreeSet<>();
        List.of(matching, routed).forEach(jobs -> jobs.forEach(job -> keys.add(job.key())));
        return keys.stream()
                .flatMap(key -> TransferAudit.copyProblems(ids(matching, key), ids(routed, key)).stream()
                        .map(problem -> "route, key " + key + ": " + problem))
                .toList();
    }

    private static List<String> ids(List<Job> jobs, String key) {
        return jobs.stream()
                .filter(job -> job.key().equals(key))
                .map(job -> Long.toString(job.id()))
                .toList();
    }
}
