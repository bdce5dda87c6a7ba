package io.millrace.node.lifecycle;

import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;

/**
 * The slots of a broker, and the choice of the replicas that must give theirs up. Pure.
 *
 * <p>For each queued replica that finds no free slot, the least recently used one is evicted. Every replica first gets
 * one turn, so that its start is not wasted. The clients of a replica that is still in use would notice its eviction. It
 * is therefore evicted only for a replica that has waited for two turns. A tiered replica would lose its
 * leadership, so it is evicted only if such replicas take more than half of the slots.
 */
final class Slots {
    /** The shortest time for which a replica runs. A replica is in use if it was used within this time. */
    static final long TURN_MILLIS = 1_000;

    private static final long PATIENCE_MILLIS = 2 * TURN_MILLIS;

    /** Each stop costs an fsync, so thousands at once would delay the busy partitions. */
    private static final int LEAVING_MAX = 128;

    /** A known use of a replica. Requests bypass the lifecycle, so the replica may have been used since. */
    private record Use(long millis, long sequence, ReplicaLifecycle replica) {}

    private final NavigableSet<Use> byUse =
            new TreeSet<>(Comparator.comparingLong(Use::millis).thenComparingLong(Use::sequence));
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
        Optional.ofNullable(uses.remove(replica)).ifPresent(byUse::remove);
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
        long overdueMillis = nowMillis - PATIENCE_MILLIS;
        // A tiered replica is the least recently used one only if all running replicas are tiered.
        return leastRecentlyUsed(nowMillis - TURN_MILLIS)
                .or(() -> isShort(limit, queue.countQueuedAtOrBefore(overdueMillis))
                        ? leastRecentlyUsed(Long.MAX_VALUE)
                                .filter(ReplicaLifecycle::hasHadItsTurn)
                                .filter(replica -> !replica.isTiered() || byUse.size() > limit / 2)
                        : Optional.empty());
    }

    private Optional<ReplicaLifecycle> leastRecentlyUsed(long lastUseMillisMax) {
        while (!byUse.isEmpty() && byUse.first().millis() <= lastUseMillisMax) {
            Use known = byUse.first();
            long latestMillis = known.replica().lastUseMillis();
            if (latestMillis <= known.millis()) {
                return Optional.of(known.replica());
            }
            byUse.remove(known);
            recordUse(known.replica(), latestMillis);
        }
        return Optional.empty();
    }

    private void recordUse(ReplicaLifecycle replica, long millis) {
        Use use = new Use(millis, ++sequence, replica);
        uses.put(replica, use);
        byUse.add(use);
    }
}
