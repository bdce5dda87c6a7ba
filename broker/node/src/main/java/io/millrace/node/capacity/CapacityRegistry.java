package io.millrace.node.capacity;

import io.millrace.protocol.security.Principal;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/** The capacities of one broker, for its metrics and health checks. Thread-safe. */
public final class CapacityRegistry {
    /** What one principal holds of a capacity. */
    public record Share(String capacity, String principal, long used, long fairShare) {
        public double fraction() {
            return (double) used / Math.max(1, fairShare);
        }
    }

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

    /**
     * Returns the shares of the largest owners, ordered by capacity. If several coordinators have a capacity, a
     * principal is listed with the one in which it is closest to its share. Connections that have their own share are
     * omitted.
     */
    public List<Share> shares() {
        Map<List<String>, Share> fullest = new HashMap<>();
        for (Supplier<CapacityUsage> source : sources) {
            CapacityUsage usage = source.get();
            usage.held()
                    .forEach((principal, amount) -> fullest.merge(
                            List.of(usage.name(), principal),
                            new Share(usage.name(), principal, amount, usage.shareOf(amount)),
                            (a, b) -> a.fraction() >= b.fraction() ? a : b));
        }
        return fullest.values().stream()
                .filter(share -> share.principal().startsWith(Principal.USER + ":"))
                .sorted(Comparator.comparing(Share::capacity).thenComparing(Share::principal))
                .toList();
    }
}
