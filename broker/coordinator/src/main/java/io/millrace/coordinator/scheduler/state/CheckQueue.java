package io.millrace.coordinator.scheduler.state;

import io.millrace.coordinator.format.StoredSchedulerRecord.IndexEntry;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * The undecided half messages, their open checks, and the producers that wait for checks. Taking a check is not
 * durable, so a new coordinator offers the current check again. Not thread-safe.
 */
final class CheckQueue {
    private static final int CHECKS_PER_POLL = 16;
    private static final int WAITERS_MAX = 10_000;

    /** A producer group of one topic. */
    record Producers(long topicId, String group) implements Comparable<Producers> {
        @Override
        public int compareTo(Producers other) {
            int order = Long.compare(topicId, other.topicId);
            return order != 0 ? order : group.compareTo(other.group);
        }

        static Producers of(IndexEntry entry) {
            return new Producers(entry.getTopicId(), entry.getProducerGroup());
        }
    }

    private record Waiter(Producers producers, String waitKey, long untilMillis) {}

    /** Invariant: exactly the PREPARED entries, by the time of their next check. */
    private final NavigableSet<IndexEntry> prepared = new TreeSet<>(IndexEntries.BY_TIME);

    /** The checks that no producer has taken. Invariant: each set is a non-empty subset of {@link #prepared}. */
    private final Map<Producers, NavigableSet<IndexEntry>> open = new HashMap<>();

    /** Oldest first. A wait may have ended already, in which case the runtime drops its completion. */
    private final ArrayDeque<Waiter> waiters = new ArrayDeque<>();

    void add(IndexEntry entry) {
        prepared.add(entry);
        if (entry.getChecks() > 0) {
            open.computeIfAbsent(Producers.of(entry), key -> new TreeSet<>(IndexEntries.BY_TIME))
                    .add(entry);
        }
    }

    void remove(IndexEntry entry) {
        prepared.remove(entry);
        close(entry);
    }

    /** Returns the cluster time of the next check, or {@code Long.MAX_VALUE}. */
    long nextMillis() {
        return prepared.isEmpty() ? Long.MAX_VALUE : prepared.first().getDueMillis();
    }

    IndexEntry next() {
        return prepared.first();
    }

    boolean hasChecks(Producers producers) {
        return open.containsKey(producers);
    }

    List<IndexEntry> take(Producers producers) {
        List<IndexEntry> taken = Batches.prefix(
                open.getOrDefault(producers, Collections.emptyNavigableSet()), CHECKS_PER_POLL, entry -> true);
        taken.forEach(this::close);
        return taken;
    }

    /** Adds a waiter. At the limit, the oldest one is dropped, and finds its checks when its wait ends. */
    void await(Producers producers, String waitKey, long nowMillis) {
        while (!waiters.isEmpty()
                && (waiters.size() >= WAITERS_MAX || waiters.getFirst().untilMillis() < nowMillis)) {
            waiters.removeFirst();
        }
        waiters.add(new Waiter(producers, waitKey, nowMillis + SchedulerStateMachine.WAIT_MILLIS_MAX));
    }

    /** Removes the waiters whose group has checks, and returns their keys. */
    List<String> wake() {
        Predicate<Waiter> ready = waiter -> hasChecks(waiter.producers());
        List<String> keys = waiters.stream().filter(ready).map(Waiter::waitKey).toList();
        waiters.removeIf(ready);
        return keys;
    }

    private void close(IndexEntry entry) {
        Producers producers = Producers.of(entry);
        NavigableSet<IndexEntry> checks = open.get(producers);
        if (checks != null && checks.remove(entry) && checks.isEmpty()) {
            open.remove(producers);
        }
    }
}
