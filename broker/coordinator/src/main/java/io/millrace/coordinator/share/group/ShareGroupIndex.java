package io.millrace.coordinator.share.group;

import io.millrace.coordinator.share.state.ShareGroupState;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/**
 * The deadline and the figures of each group after its latest event. With them, an event costs no time for the other
 * groups of the coordinator. Not thread-safe, except for {@link #load} and {@link #names}.
 */
final class ShareGroupIndex {
    private record Entry(
            String name,
            long deadlineMillis,
            int leased,
            int lanes,
            boolean paused,
            boolean pausedByOperator,
            BacklogReport backlog,
            boolean full,
            boolean hasFailingExpression) {}

    private final Map<String, Entry> byName = new ConcurrentHashMap<>();
    private final NavigableSet<Entry> byDeadline =
            new TreeSet<>(Comparator.comparingLong(Entry::deadlineMillis).thenComparing(Entry::name));

    /** Adds a group, or replaces what is known of it. */
    void update(ShareGroup group) {
        ShareGroupState state = group.state;
        Entry entry = new Entry(
                state.name,
                group.nextDeadlineMillis(),
                state.index().leaseCount(),
                state.lanes.laneCount(),
                state.header().getPaused(),
                state.settings().paused(),
                group.backlog,
                group.isFull,
                group.hasFailingExpression);
        Entry before = byName.put(state.name, entry);
        if (before != null) {
            byDeadline.remove(before);
        }
        byDeadline.add(entry);
    }

    void remove(String name) {
        Entry before = byName.remove(name);
        if (before != null) {
            byDeadline.remove(before);
        }
    }

    /** Returns the earliest deadline on the wall clock, or {@link Long#MAX_VALUE} if there is none. */
    long nextDeadlineMillis() {
        return byDeadline.isEmpty() ? Long.MAX_VALUE : byDeadline.first().deadlineMillis();
    }

    /** Returns the names of the groups whose deadlines have passed. */
    List<String> due(long nowMillis) {
        return byDeadline.stream()
                .takeWhile(entry -> entry.deadlineMillis() <= nowMillis)
                .map(Entry::name)
                .toList();
    }

    Stream<String> names() {
        return byName.keySet().stream();
    }

    /** Returns the totals. It takes linear time in the number of groups. */
    ShareStateMachine.Load load(int tracked) {
        int leased = 0;
        int paused = 0;
        int pausedByOperator = 0;
        int lanes = 0;
        List<BacklogReport> backlogs = new ArrayList<>();
        List<String> full = new ArrayList<>();
        List<String> failing = new ArrayList<>();
        for (Entry group : byName.values()) {
            backlogs.add(group.backlog());
            if (group.full()) {
                full.add(group.name());
            }
            if (group.hasFailingExpression()) {
                failing.add(group.name());
            }
            leased += group.leased();
            lanes += group.lanes();
            paused += group.paused() ? 1 : 0;
            pausedByOperator += group.pausedByOperator() ? 1 : 0;
        }
        return new ShareStateMachine.Load(tracked, lanes, leased, paused, pausedByOperator, backlogs, full, failing);
    }
}
