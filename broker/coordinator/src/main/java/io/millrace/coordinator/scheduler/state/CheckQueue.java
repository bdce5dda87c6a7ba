package io.millrace.coordinator.scheduler.state;

import io.millrace.coordinator.format.StoredSchedulerRecord.IndexEntry;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.node.capacity.StateBytes;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * The undecided half messages, and the producers that wait for checks. A message whose time has come is <i>open</i>
 * until a poll takes it. That follows from the entry and the time, so it needs no record. Not thread-safe.
 */
final class CheckQueue {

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

    private record Waiter(Producers producers, String waitKey, Owner owner, long untilMillis) {
        private static final int FIXED_BYTES = 200;

        long bytes() {
            return FIXED_BYTES + StateBytes.of(producers.group()) + StateBytes.of(waitKey);
        }
    }

    private final Capacity bytes;

    /** The PREPARED entries that are not open, by the time of their next check. */
    private final NavigableSet<IndexEntry> scheduled = new TreeSet<>(IndexEntries.BY_TIME);

    /** The other PREPARED entries, the longest due first. Invariant: no set is empty. */
    private final Map<Producers, NavigableSet<IndexEntry>> open = new HashMap<>();

    /** Oldest first. A wait may have ended already, in which case the runtime drops its completion. */
    private final ArrayDeque<Waiter> waiters = new ArrayDeque<>();

    /** @param bytes is charged for the waiters */
    CheckQueue(Capacity bytes) {
        this.bytes = bytes;
    }

    void add(IndexEntry entry) {
        scheduled.add(entry);
    }

    /** Opens up to {@code countMax} of the checks that are due. */
    void openDue(long clusterMillis, int countMax) {
        for (int i = 0; i < countMax && nextMillis() <= clusterMillis; i++) {
            IndexEntry entry = scheduled.first();
            scheduled.remove(entry);
            open.computeIfAbsent(Producers.of(entry), key -> new TreeSet<>(IndexEntries.BY_TIME))
                    .add(entry);
        }
    }

    void remove(IndexEntry entry) {
        scheduled.remove(entry);
        close(entry);
    }

    /** Returns the cluster time at which the next check opens, or {@code Long.MAX_VALUE}. */
    long nextMillis() {
        return scheduled.isEmpty() ? Long.MAX_VALUE : scheduled.first().getDueMillis();
    }

    boolean hasChecks(Producers producers) {
        return open.containsKey(producers);
    }

    List<IndexEntry> longestDue(Producers producers, int countMax) {
        return Batches.prefix(open.getOrDefault(producers, Collections.emptyNavigableSet()), countMax, entry -> true);
    }

    /**
     * Adds a waiter if its owner has the memory. At the limit on waiters, the oldest one is dropped. A poll without a
     * waiter finds its checks when its wait ends.
     */
    void await(Producers producers, String waitKey, Owner owner, long nowMillis) {
        expireWaiters(nowMillis);
        Waiter waiter = new Waiter(producers, waitKey, owner, nowMillis + SchedulerStateMachine.WAIT_MILLIS_MAX);
        if (bytes.tryAdd(owner, waiter.bytes())) {
            waiters.add(waiter);
        }
        if (waiters.size() > WAITERS_MAX) {
            release(waiters.removeFirst());
        }
    }

    void expireWaiters(long nowMillis) {
        while (!waiters.isEmpty() && waiters.getFirst().untilMillis() < nowMillis) {
            release(waiters.removeFirst());
        }
    }

    private void release(Waiter waiter) {
        bytes.add(waiter.owner(), -waiter.bytes());
    }

    /** Removes the waiters whose group has checks, and returns their keys. */
    List<String> wake() {
        Predicate<Waiter> ready = waiter -> hasChecks(waiter.producers());
        List<Waiter> woken = waiters.stream().filter(ready).toList();
        woken.forEach(this::release);
        waiters.removeIf(ready);
        return woken.stream().map(Waiter::waitKey).toList();
    }

    private void close(IndexEntry entry) {
        Producers producers = Producers.of(entry);
        NavigableSet<IndexEntry> checks = open.get(producers);
        if (checks != null && checks.remove(entry) && checks.isEmpty()) {
            open.remove(producers);
        }
    }
}
