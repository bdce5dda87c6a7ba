package io.millrace.node.capacity;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/** The capacities of one broker, for its metrics and health checks. Thread-safe. */
public final class CapacityRegistry {
    private final Set<Supplier<CapacityUsage>> sources = ConcurrentHashMap.newKeySet();

    /**
     * Adds a source, which is called from any thread.
     *
     * @return the action that removes it again
     */
    public Runnable register(Supplier<CapacityUsage> source) {
        sources.add(source);
        return () -> sources.remove(source);
    }

    /** Returns one snapshot for each name. If several coordinators have that capacity, it is the fullest one's. */
    public List<CapacityUsage> fullest() {
        Map<String, CapacityUsage> byName = new TreeMap<>();
        for (Supplier<CapacityUsage> source : sources) {
            CapacityUsage usage = source.get();
            byName.merge(usage.name(), usage, (a, b) -> a.fraction() >= b.fraction() ? a : b);
        }
        return List.copyOf(byName.values());
    }
}
