package io.millrace.partition.memory;

import io.millrace.partition.routing.ReplicaId;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Supplier;

/** A bounded cache of state from stopped replicas, for reuse when they start again in this process. Thread-safe. */
public final class StoppedReplicaCache<T> {
    private final int entriesMax;
    private final Supplier<T> factory;
    private final Map<ReplicaId, T> entries = new LinkedHashMap<>();

    /** @param entriesMax beyond this, the oldest entry is dropped */
    StoppedReplicaCache(int entriesMax, Supplier<T> factory) {
        this.entriesMax = entriesMax;
        this.factory = factory;
    }

    /** Removes and returns the replica's object, or creates a new one. */
    public synchronized T take(ReplicaId replica) {
        T kept = entries.remove(replica);
        return kept == null ? factory.get() : kept;
    }

    /** Keeps the object of a replica that has stopped, and no longer uses it. */
    public synchronized void keep(ReplicaId replica, T object) {
        entries.put(replica, object);
        if (entries.size() > entriesMax) {
            entries.remove(entries.keySet().iterator().next());
        }
    }

    synchronized void remove(ReplicaId replica) {
        entries.remove(replica);
    }
}
