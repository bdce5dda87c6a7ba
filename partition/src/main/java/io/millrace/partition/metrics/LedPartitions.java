package io.millrace.partition.metrics;

import io.millrace.partition.routing.ReplicaId;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.ToLongFunction;

/** The partitions that this broker leads, with their load meters. Thread-safe. */
public final class LedPartitions {
    private final Map<ReplicaId, LoadMeter> meters = new ConcurrentHashMap<>();

    public void add(ReplicaId replica, LoadMeter meter) {
        meters.put(replica, meter);
    }

    public void remove(ReplicaId replica, LoadMeter meter) {
        meters.remove(replica, meter);
    }

    public Optional<LoadMeter> find(ReplicaId replica) {
        return Optional.ofNullable(meters.get(replica));
    }

    public void forEach(BiConsumer<ReplicaId, LoadMeter> action) {
        meters.forEach(action);
    }

    /** Returns whether a partition has more lagging members than the caller expects. */
    public boolean hasLaggingMembers(ToLongFunction<ReplicaId> expected) {
        return meters.entrySet().stream()
                .anyMatch(led -> led.getValue().laggingMembers() > 0
                        && led.getValue().laggingMembers() > expected.applyAsLong(led.getKey()));
    }
}
