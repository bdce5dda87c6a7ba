package io.millrace.raft.sim.environment;

import java.util.Collections;
import java.util.EnumMap;
import java.util.Map;

/** The number of occurrences of each fault. */
public final class FaultCounts {
    private final EnumMap<Fault, Long> counts = new EnumMap<>(Fault.class);

    public void count(Fault fault) {
        counts.merge(fault, 1L, Long::sum);
    }

    public void add(FaultCounts other) {
        other.counts.forEach((fault, count) -> counts.merge(fault, count, Long::sum));
    }

    public Map<Fault, Long> toMap() {
        return Collections.unmodifiableMap(counts);
    }
}
