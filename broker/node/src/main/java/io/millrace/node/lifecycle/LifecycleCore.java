package io.millrace.node.lifecycle;

import io.millrace.common.memory.MemoryPool;
import io.millrace.partition.routing.ReplicaId;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;

/**
 * The state machine that decides which of a broker's replicas run. It has no thread, clock, disk or network, so the
 * simulator runs the same code as a broker. Not thread-safe.
 *
 * <p>Invariants:
 *
 * <ul>
 *   <li>A replica has at most one run at a time, and its files are deleted only while it has none.
 *   <li>A replica starts only if a slot is free. Internal replicas need none.
 *   <li>Every replica that has a slot can be stopped without the agreement of any other broker.
 *   <li>A replica is no longer reported as passive when it starts.
 * </ul>
 */
final class LifecycleCore {
    /** The values that change too often for events. Reading them has no side effects. */
    interface Probes {
        /** Returns when a running replica last reported a use, or a time before its start. */
        long lastUseMillis(ReplicaId id);

        /** Returns the broker to which this broker routes the partition's requests. */
        OptionalInt leaderOf(ReplicaId id);
    }

    private final LifecycleContext context;
    private final Map<ReplicaId, ReplicaLifecycle> replicas;
    private final CreationBurst burst = new CreationBurst();

    /** False until the first metadata, whose topics are not new. */
    private boolean hasAssignments;

    /** @param inFlight the pool for the requests that wait for their replicas */
    LifecycleCore(BrokerConditions conditions, MemoryPool inFlight, Probes probes) {
        this.context = new LifecycleContext(conditions, inFlight, probes);
        this.replicas = context.replicas;
    }

    /**
     * Handles one event.
     *
     * @param nowMillis the time on a monotonic clock
     * @throws IllegalStateException if the event is impossible in the replica's state
     */
    List<LifecycleEffect> step(long nowMillis, LifecycleEvent event) {
        context.nowMillis = nowMillis;
        handle(event);
        admit();
        context.exchange.sendChanges();
        List<LifecycleEffect> effects = List.copyOf(context.effects);
        context.effects.clear();
        return effects;
    }

    /** Returns when the caller must pass {@link LifecycleEvent.TimePassed}, or {@code Long.MAX_VALUE}. */
    long deadlineMillis() {
        boolean waitsForEviction = context.slots.isShort(context.conditions.slots(), context.queue.size());
        return Math.min(
                context.timers.nextDeadlineMillis(),
                waitsForEviction || isInBurst() ? context.nowMillis + LifecycleContext.POLL_MILLIS : Long.MAX_VALUE);
    }

    private boolean isInBurst() {
        return context.nowMillis < burst.endMillis();
    }

    int takenSlots() {
        return context.slots.taken();
    }

    private void handle(LifecycleEvent event) {
        switch (event) {
            case LifecycleEvent.ForReplica forReplica -> onReplicaEvent(forReplica);
            case LifecycleEvent.TimePassed _ -> context.timers.runExpired(context.nowMillis);
            case LifecycleEvent.ReportsReceived received ->
                context.exchange.onReports(received.broker(), received.batch());
            case LifecycleEvent.AssignmentsChanged changed -> onAssignmentsChanged(changed);
            case LifecycleEvent.BrokerConnected connected -> context.exchange.onConnected(connected.broker());
            case LifecycleEvent.BrokerLost lost -> context.exchange.onLost(lost.broker());
            case LifecycleEvent.ConditionsChanged changed -> {
                // The number of slots follows the free memory, and changes often. It matters only for admission.
                boolean affectsReplicas = !changed.conditions().withSlots(0).equals(context.conditions.withSlots(0));
                context.conditions = changed.conditions();
                if (affectsReplicas) {
                    replicas.values().forEach(ReplicaLifecycle::advance);
                }
            }
            case LifecycleEvent.CleanupTime time -> {
                context.clusterMillis = time.clusterMillis();
                replicas.values().stream()
                        .filter(ReplicaLifecycle::isCleanupDue)
                        .forEach(ReplicaLifecycle::advance);
            }
        }
    }

    private void onAssignmentsChanged(LifecycleEvent.AssignmentsChanged changed) {
        long newTopics = changed.assigned().stream()
                .map(LifecycleEvent.Assigned::id)
                .filter(id -> !replicas.containsKey(id))
                .mapToLong(ReplicaId::topicId)
                .distinct()
                .count();
        if (hasAssignments && newTopics > 0) {
            burst.onTopicsCreated(newTopics, context.nowMillis);
        }
        hasAssignments = true;
        changed.removed().forEach(id -> findOrAdd(id).onRemoved());
        changed.assigned().forEach(assigned -> findOrAdd(assigned.id()).onAssigned(assigned));
    }

    private ReplicaLifecycle findOrAdd(ReplicaId id) {
        return replicas.computeIfAbsent(id, any -> new ReplicaLifecycle(id, context));
    }

    private void onReplicaEvent(LifecycleEvent.ForReplica event) {
        ReplicaLifecycle replica = replicas.get(event.id());
        if (replica != null) {
            replica.on(event);
        } else if (event instanceof LifecycleEvent.MessageArrived arrived) {
            // A new gate has no replica, so it rejects the message.
            new RequestGate(event.id(), context, new GroupReports(event.id().brokerId(), context))
                    .onMessage(arrived.message());
        }
    }

    private void admit() {
        if (!context.conditions.mayStart()) {
            return;
        }
        int limit = context.conditions.slots();
        AdmissionQueue queue = context.queue;
        queue.fill(limit, /* onlyForClients= */ isInBurst(), context.nowMillis);
        while (queue.size() > 0 && context.slots.taken() < limit) {
            Objects.requireNonNull(replicas.get(queue.next())).start();
        }
        Optional<ReplicaLifecycle> evicted;
        do {
            evicted = context.slots.nextToEvict(limit, queue, context.nowMillis);
            evicted.ifPresent(ReplicaLifecycle::evict);
        } while (evicted.isPresent());
    }
}
