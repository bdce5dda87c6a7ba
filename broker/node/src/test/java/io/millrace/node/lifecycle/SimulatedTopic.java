package io.millrace.node.lifecycle;

import io.millrace.partition.replica.api.PartitionRecovery;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.sim.SimulatedGroup;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** A topic with one partition in the {@link LifecycleSimulation}: its metadata, its Raft group and its latest events. */
final class SimulatedTopic {
    private static final int EVENTS_MAX = Integer.getInteger("sim.lifecycle.events", 60);

    private record Event(long millis, int broker, Object what) {}

    final int number;
    final List<Integer> brokers;
    final SimulatedGroup group;

    /** Whether its replicas begin passive, without files. */
    final boolean isLazy;

    /** When each broker's replica must clean its segments. This stands for the contents of its log. */
    final Map<Integer, Long> cleanupMillis = new TreeMap<>();

    Assignment.Kind kind;
    long cleanupSettings;
    boolean deleted;
    PartitionRecovery recovery = PartitionRecovery.NONE;

    private final ArrayDeque<Event> events = new ArrayDeque<>();

    SimulatedTopic(int number, List<Integer> brokers, SimulatedGroup group, Assignment.Kind kind, boolean isLazy) {
        this.number = number;
        this.brokers = brokers;
        this.group = group;
        this.kind = kind;
        this.isLazy = isLazy;
    }

    ReplicaId idOn(int broker) {
        return new ReplicaId(group.name(), number, 0, broker);
    }

    Assignment assignmentOn(int broker) {
        String owner = number % 4 == 0 ? "User:few" : "User:many";
        return new Assignment(
                kind, brokers, brokers.get(0) == broker, cleanupSettings, Optional.empty(), recovery, owner);
    }

    /** Records an immutable value for failure reports. */
    void note(long millis, int broker, Object what) {
        events.add(new Event(millis, broker, what));
        if (events.size() > EVENTS_MAX) {
            events.remove();
        }
    }

    String history() {
        return events.stream()
                .map(event -> event.millis() + " ms, broker " + event.broker() + ": " + event.what())
                .collect(Collectors.joining("\n"));
    }

    @Override
    public String toString() {
        return group.name() + " (" + kind + " on " + brokers + ")";
    }
}
