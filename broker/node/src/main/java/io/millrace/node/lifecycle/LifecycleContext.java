package io.millrace.node.lifecycle;

import io.millrace.partition.routing.ReplicaId;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The state that the replicas in one {@link LifecycleCore} share. */
final class LifecycleContext {
    /** How soon a decision is reconsidered if it waits for a change that causes no event. */
    static final long POLL_MILLIS = 50;

    final LifecycleCore.Probes probes;
    final AdmissionQueue queue = new AdmissionQueue();
    final Slots slots = new Slots();
    final TimerQueue timers = new TimerQueue();
    final ReportExchange exchange = new ReportExchange(this);
    final Map<ReplicaId, ReplicaLifecycle> replicas = new LinkedHashMap<>();

    /** The effects of the current event. */
    final List<LifecycleEffect> effects = new ArrayList<>();

    /** The limit on the size of the messages that all replicas hold. */
    final long heldBytesMax;

    long heldBytes;
    BrokerConditions conditions;

    /** The monotonic time of the current event. */
    long nowMillis;

    /** The cluster's time at the latest check of retention and compaction, or 0 if it is unknown. */
    long clusterMillis;

    LifecycleContext(BrokerConditions conditions, long heldBytesMax, LifecycleCore.Probes probes) {
        this.conditions = conditions;
        this.heldBytesMax = heldBytesMax;
        this.probes = probes;
    }

    BrokerStatus status() {
        return new BrokerStatus(conditions.fitness(), slots.taken() >= conditions.slots());
    }
}
