package io.millrace.node.lifecycle;

import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The slots of a broker, and the choice of the replicas that must give theirs up. Pure.
 *
 * <p>For each queued replica that finds no free slot, the least recently used one is evicted. Every replica first gets
 * one turn, so that its start is not wasted. The clients of a replica that is still in use would notice its eviction. It
 * is therefore evicted only for a replica that has waited for two turns. A tiered replica would lose its
 * leadership, so it is evicted only if such replicas take more than half of the slots.
 *
 * <p>The replica is chosen among the owners that run at least the average number of replicas per owner, unless only
 * their tiered replicas are left. A tenant that cycles through thousands of partitions therefore evicts its own
 * replicas, and not those of a tenant with a few.
 */
final class Slots {
    /** The shortest time for which a replica runs. A replica is in use if it was used within this time. */
    static final long TURN_MILLIS = 1_000;

    private static final long PATIENCE_MILLIS = 2 * TURN_MILLIS;

    /** Each stop costs an fsync, so thousands at once would delay the busy partitions. */
    private static final int LEAVING_MAX = 128;

    /** A known use of a replica. Requests bypass the lifecycle, so the replica may have been used since. */
    private record Use(long millis, long sequence, String owner, ReplicaLifecycle replica) {}

    private static final Comparator<Use> OLDEST_FIRST =
            Comparator.comparingLong(Use::millis).thenComparingLong(Use::sequence);

    /** The uses of the running replicas. No set is empty. */
    private final NavigableMap<String, NavigableSet<Use>> usesByOwner = new TreeMap<>();

    private final Map<ReplicaLifecycle, Use> uses = new HashMap<>();
    private long sequence;
    private int taken;
    private int leaving;

    int taken() {
        return taken;
    }

    /** Returns whether one more replica may begin to stop. */
    boolean allowsLeaving() {
        return leaving < LEAVING_MAX;
    }

    void onTransition(ReplicaLifecycle replica, LifecycleState from, LifecycleState to) {
        taken += (to.takesSlot() ? 1 : 0) - (from.takesSlot() ? 1 : 0);
        leaving += (to.isLeaving() ? 1 : 0) - (from.isLeaving() ? 1 : 0);
        removeUse(replica);
        if (to instanceof LifecycleState.Running running) {
            recordUse(replica, running.sinceMillis());
        }
    }

    /** Returns whether more replicas must stop than are already stopping. */
    boolean isShort(int limit, int queued) {
        return taken - leaving + queued > limit;
    }

    /** Returns the replica to evict now, if there is one. */
    Optional<ReplicaLifecycle> nextToEvict(int limit, AdmissionQueue queue, long nowMillis) {
        if (!isShort(limit, queue.size()) || !allowsLeaving()) {
            return Optional.empty();
        }
        List<String> largeOwners = usesByOwner.keySet().stream()
                .filter(owner -> (long) usesOf(owner).size() * usesByOwner.size() >= uses.size())
                .toList();
        Optional<ReplicaLifecycle> idle = leastRecentlyUsed(largeOwners, nowMillis - TURN_MILLIS);
        if (idle.isPresent() || !isShort(limit, queue.countQueuedAtOrBefore(nowMillis - PATIENCE_MILLIS))) {
            return idle;
        }
        // A tiered replica is the least recently used one only if all of the compared replicas are tiered.
        return leastRecentlyUsed(largeOwners, Long.MAX_VALUE)
                .filter(replica -> !replica.isTiered())
                .or(() -> leastRecentlyUsed(List.copyOf(usesByOwner.keySet()), Long.MAX_VALUE))
                .filter(ReplicaLifecycle::hasHadItsTurn)
                .filter(replica -> !replica.isTiered() || uses.size() > limit / 2);
    }

    private Optional<ReplicaLifecycle> leastRecentlyUsed(List<String> owners, long lastUseMillisMax) {
        return owners.stream()
                .flatMap(owner -> leastRecentUse(owner, lastUseMillisMax).stream())
                .min(OLDEST_FIRST)
                .map(Use::replica);
    }

    private Optional<Use> leastRecentUse(String owner, long lastUseMillisMax) {
        while (!usesOf(owner).isEmpty() && usesOf(owner).first().millis() <= lastUseMillisMax) {
            Use known = usesOf(owner).first();
            long latestMillis = known.replica().lastUseMillis();
            if (latestMillis <= known.millis()) {
                return Optional.of(known);
            }
            removeUse(known.replica());
            recordUse(known.replica(), latestMillis);
        }
        return Optional.empty();
    }

    private NavigableSet<Use> usesOf(String owner) {
        return usesByOwner.getOrDefault(owner, Collections.emptyNavigableSet());
    }

    private void recordUse(ReplicaLifecycle replica, long millis) {
        Use use = new Use(millis, ++sequence, replica.owner(), replica);
        uses.put(replica, use);
        usesByOwner
                .computeIfAbsent(use.owner(), owner -> new TreeSet<>(OLDEST_FIRST))
                .add(use);
    }

    private void removeUse(ReplicaLifecycle replica) {
        Use use = uses.remove(replica);
        if (use != null) {
            usesByOwner.computeIfPresent(use.owner(), (owner, all) -> all.remove(use) && all.isEmpty() ? null : all);
        }
    }
}
