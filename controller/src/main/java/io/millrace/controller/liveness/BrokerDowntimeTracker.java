package io.millrace.controller.liveness;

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
public final class BrokerDowntimeTracker {
    static final long STEP_MILLIS_MAX = 5_000;

    private final Map<Integer, Long> downtimeMillis = new HashMap<>();
    private long lastUpdateMillis = Long.MAX_VALUE;

    /** Updates the downtimes. Must be called periodically. */
    public void update(Set<Integer> registered, Set<Integer> alive, long nowMillis) {
        long step = Math.max(0, Math.min(STEP_MILLIS_MAX, nowMillis - lastUpdateMillis));
        lastUpdateMillis = nowMillis;
        downtimeMillis.keySet().removeIf(broker -> alive.contains(broker) || !registered.contains(broker));
        for (int broker : registered) {
            if (!alive.contains(broker)) {
                downtimeMillis.compute(broker, (id, down) -> down == null ? 0 : down + step);
            }
        }
    }

    public void reset() {
        downtimeMillis.clear();
        lastUpdateMillis = Long.MAX_VALUE;
    }

    public NavigableSet<Integer> downForAtLeast(long millis) {
        NavigableSet<Integer> down = new TreeSet<>();
        downtimeMillis.forEach((broker, downtime) -> {
            if (downtime >= millis) {
                down.add(broker);
            }
        });
        return down;
    }
}
