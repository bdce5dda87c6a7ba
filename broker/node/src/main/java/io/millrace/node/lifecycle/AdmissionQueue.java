package io.millrace.node.lifecycle;

import io.millrace.partition.routing.ReplicaId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;

/**
 * The order in which replicas get slots. Pure. Its size is bounded by the number of replicas.
 *
 * <p>Replicas get slots strictly in the order of the queue, and none is refused. A replica that joins a group which runs
 * elsewhere enters the queue at once, because the other broker has paced that start. The starts that this broker
 * initiates enter only a few at a time, so a join never waits behind thousands of them.
 *
 * <p>An initiated start is in progress until its replica knows a leader. Such starts may take at most half of the slots.
 * Otherwise each broker could fill up with its own groups, which would all wait for their members on the other brokers.
 */
final class AdmissionQueue {
    /** The newest topics come first, because their creators may be waiting. All brokers open replicas in this order. */
    private static final Comparator<ReplicaId> NEWEST_FIRST = Comparator.comparingLong((ReplicaId id) -> -id.topicId())
            .thenComparingInt(ReplicaId::partition)
            .thenComparing(ReplicaId::topic);

    /** The starts with one reason. */
    private record ReasonQueue(StartReason reason, StartRequests requested, Set<ReplicaId> inProgress) {}

    /** The reason that was served last is at the end, so that no reason starves another. */
    private final List<ReasonQueue> byReason = new ArrayList<>();

    /** The replicas that wait only for a slot, each with the time at which it entered. */
    private final Map<ReplicaId, Long> queue = new LinkedHashMap<>();

    /** The suspended joins, each with the time at which it first entered the queue. */
    private final Map<ReplicaId, Long> suspended = new HashMap<>();

    private final Function<ReplicaId, String> ownerOf;

    AdmissionQueue(Function<ReplicaId, String> ownerOf) {
        this.ownerOf = ownerOf;
        for (StartReason reason : StartReason.values()) {
            var requested = new StartRequests(
                    () -> reason == StartReason.OPEN ? new TreeSet<>(NEWEST_FIRST) : new LinkedHashSet<>());
            byReason.add(new ReasonQueue(reason, requested, new HashSet<>()));
        }
    }

    /** Requests a start. A repeated request keeps its position. */
    void request(ReplicaId id, StartReason reason) {
        if (!isInitiated(id)) {
            queueOf(reason).requested().add(id, ownerOf.apply(id));
        }
    }

    /** Withdraws a request, unless its start is already in progress. */
    void withdraw(ReplicaId id, StartReason reason) {
        queueOf(reason).requested().remove(id);
    }

    void requestJoin(ReplicaId id, long nowMillis) {
        Long sinceMillis = suspended.remove(id);
        if (sinceMillis == null || isQueued(id)) {
            queue.putIfAbsent(id, nowMillis);
            return;
        }
        Map<ReplicaId, Long> later = new LinkedHashMap<>(queue);
        later.values().removeIf(millis -> millis < sinceMillis);
        queue.keySet().removeAll(later.keySet());
        queue.put(id, sinceMillis);
        queue.putAll(later);
    }

    /**
     * Withdraws a join whose initiator has given up. The next request gets the same position, or else a long queue
     * would make the replica miss every attempt.
     */
    void suspendJoin(ReplicaId id) {
        if (isQueued(id) && !isInitiated(id)) {
            suspended.put(id, queue.remove(id));
        }
    }

    /** Withdraws a join, because the group no longer needs the replica. */
    void withdrawJoin(ReplicaId id) {
        if (isQueued(id) && !isInitiated(id)) {
            queue.remove(id);
        }
    }

    /** Moves as many requested starts into the queue as may be in progress. */
    void fill(int slots, boolean onlyForClients, long nowMillis) {
        int inProgress =
                byReason.stream().mapToInt(it -> it.inProgress().size()).sum();
        for (; inProgress < Math.max(1, slots / 2); inProgress++) {
            ReasonQueue served = byReason.stream()
                    .filter(it -> !onlyForClients || it.reason() == StartReason.CLIENT)
                    .filter(it -> !it.requested().isEmpty() && it.inProgress().size() < it.reason().concurrentMax)
                    .findFirst()
                    .orElse(null);
            if (served == null) {
                return;
            }
            ReplicaId id = served.requested().next();
            removeRequests(id);
            served.inProgress().add(id);
            queue.putIfAbsent(id, nowMillis);
            byReason.remove(served);
            byReason.add(served);
        }
    }

    /** Removes the replica that gets the next slot. The queue must not be empty. */
    ReplicaId next() {
        ReplicaId id = queue.keySet().iterator().next();
        queue.remove(id);
        removeRequests(id);
        return id;
    }

    /** Forgets a replica whose start has ended, or that is being deleted. */
    void remove(ReplicaId id) {
        suspended.remove(id);
        queue.remove(id);
        removeRequests(id);
        byReason.forEach(it -> it.inProgress().remove(id));
    }

    /** Returns whether the replica waits only for a slot. */
    boolean isQueued(ReplicaId id) {
        return queue.containsKey(id);
    }

    int size() {
        return queue.size();
    }

    /** Returns how many replicas have been in the queue since this time or longer. */
    int countQueuedAtOrBefore(long millis) {
        return (int) queue.values().stream().takeWhile(since -> since <= millis).count();
    }

    private boolean isInitiated(ReplicaId id) {
        return byReason.stream().anyMatch(it -> it.inProgress().contains(id));
    }

    private void removeRequests(ReplicaId id) {
        byReason.forEach(it -> it.requested().remove(id));
    }

    private ReasonQueue queueOf(StartReason reason) {
        return byReason.stream().filter(it -> it.reason() == reason).findFirst().orElseThrow();
    }
}
