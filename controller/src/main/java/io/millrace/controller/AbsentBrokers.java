package io.millrace.controller;

import java.util.HashMap;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;

/**
 * Tracks how long each registered broker has been down, as observed by this controller. A new controller starts
 * counting from zero. A gap between two updates counts as at most {@link #STEP_MILLIS_MAX}, so that a controller pause
 * or a clock jump does not cause replicas to be replaced.
 */
final class AbsentBrokers {
    static final long STEP_MILLIS_MAX = 5_000;

    private final Map<Integer, Long> awayMillis = new HashMap<>();
    private long lookedAtMillis = Long.MAX_VALUE;

    /** Updates the downtimes. Must be called periodically. */
    void look(Set<Integer> registered, Set<Integer> alive, long nowMillis) {
        long step = Math.max(0, Math.min(STEP_MILLIS_MAX, nowMillis - lookedAtMillis));
        lookedAtMillis = nowMillis;
        awayMillis.keySet().removeIf(broker -> alive.contains(broker) || !registered.contains(broker));
        for (int broker : registered) {
            if (!alive.contains(broker)) {
                awayMillis.compute(broker, (id, away) -> away == null ? 0 : away + step);
            }
        }
    }

    void forget() {
        awayMillis.clear();
        lookedAtMillis = Long.MAX_VALUE;
    }

    NavigableSet<Integer> awayFor(long millis) {
        NavigableSet<Integer> away = new TreeSet<>();
        awayMillis.forEach((broker, since) -> {
            if (since >= millis) {
                away.add(broker);
            }
        });
        return away;
    }
}
