package io.millrace.node.lifecycle;

import io.millrace.partition.routing.ReplicaId;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;

/**
 * The replicas that wait to be started for one reason. Their owners take turns, so a tenant's start never waits behind
 * thousands of another tenant's. Pure.
 */
final class StartRequests {
    private final Supplier<Set<ReplicaId>> newSet;

    /** The owner whose turn is next comes first. No set is empty. */
    private final Map<String, Set<ReplicaId>> byOwner = new LinkedHashMap<>();

    private final Map<ReplicaId, String> owners = new HashMap<>();

    /** @param newSet creates the set that orders the requests of one owner */
    StartRequests(Supplier<Set<ReplicaId>> newSet) {
        this.newSet = newSet;
    }

    /** Adds a request. A repeated one keeps its position. */
    void add(ReplicaId id, String owner) {
        if (owners.putIfAbsent(id, owner) == null) {
            byOwner.computeIfAbsent(owner, any -> newSet.get()).add(id);
        }
    }

    void remove(ReplicaId id) {
        String owner = owners.remove(id);
        if (owner != null) {
            byOwner.computeIfPresent(owner, (any, ids) -> ids.remove(id) && ids.isEmpty() ? null : ids);
        }
    }

    boolean isEmpty() {
        return owners.isEmpty();
    }

    /** Removes the first request of the owner whose turn it is. There must be one. */
    ReplicaId next() {
        String owner = byOwner.keySet().iterator().next();
        Set<ReplicaId> ids = Objects.requireNonNull(byOwner.remove(owner));
        byOwner.put(owner, ids);
        ReplicaId id = ids.iterator().next();
        remove(id);
        return id;
    }
}
