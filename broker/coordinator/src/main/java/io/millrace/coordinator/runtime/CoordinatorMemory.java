package io.millrace.coordinator.runtime;

import io.millrace.common.memory.MemoryPool;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.RecentGrowth;
import io.millrace.protocol.TopicName;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * The heap that the state of all coordinators may take on one broker (docs/dev/coordinators.md#memory). Thread-safe.
 *
 * <p>Only a leader has the state in memory, but any follower may have to load it after a failover. The pool therefore
 * also reserves what the leaders on other brokers have reported, for each coordinator with a replica on this broker.
 */
public final class CoordinatorMemory {
    private record Loaded(String topic, List<Capacity> capacities) {}

    private final MemoryPool pool;
    private final int brokerId;
    private final RecentGrowth growth = new RecentGrowth();

    /** The capacities of the coordinators that are loaded on this broker, by key. Each has joined a pool. */
    private final Map<String, Loaded> loaded = new HashMap<>();

    /** The bytes that are reserved for each other coordinator, by key, by kind, and then by account. */
    private final Map<String, Map<StateKind, Map<String, Long>>> reserved = new HashMap<>();

    public CoordinatorMemory(MemoryPool pool, int brokerId) {
        this.pool = pool;
        this.brokerId = brokerId;
    }

    /** Returns the kinds of the pool that coordinators use. */
    public List<MemoryPool.Kind> kinds() {
        return Stream.of(StateKind.values())
                .map(kind -> pool.kind(kind.label()))
                .toList();
    }

    /**
     * Replaces the reservation for a coordinator with its real state.
     *
     * @return the action to run when the state is discarded, which turns it into a reservation again
     */
    synchronized Runnable onLoaded(String topic, int partition, List<Capacity> capacities) {
        // In this order, other coordinators never find the memory free.
        capacities.forEach(
                capacity -> capacity.join(pool.kind(kindOf(topic, capacity).label()), growth));
        reserve(topic, partition, Map.of());
        loaded.put(keyOf(topic, partition), new Loaded(topic, capacities));
        return () -> onUnloaded(topic, partition, capacities);
    }

    private synchronized void onUnloaded(String topic, int partition, List<Capacity> capacities) {
        // The coordinator of a later term may have loaded before this one stopped.
        if (loaded.remove(keyOf(topic, partition), new Loaded(topic, capacities))) {
            reserve(topic, partition, bytesByKind(topic, capacities));
        }
        capacities.forEach(Capacity::leave);
    }

    /**
     * Returns the bytes of the coordinators that are loaded on this broker, by key and then by account. A key such as
     * {@code __groups/0} has the total, which is all that brokers of 3.0.0 send or read. A key such as
     * {@code __groups/0/group_member_bytes} has the part of one kind.
     */
    public synchronized Map<String, Map<String, Long>> report() {
        Map<String, Map<String, Long>> report = new HashMap<>();
        loaded.forEach((key, state) -> {
            Map<String, Long> total = new HashMap<>();
            bytesByKind(state.topic(), state.capacities()).forEach((kind, bytes) -> {
                report.put(key + "/" + kind.label(), bytes);
                addTo(total, bytes, 1);
            });
            report.put(key, total);
        });
        return report;
    }

    /**
     * Applies the reports of the other brokers. Call it once for each round of their exchange.
     *
     * @param reported returns the latest {@link #report} of any broker for a key
     */
    public synchronized void updateReservations(
            ClusterMetadata metadata, Function<String, Map<String, Long>> reported) {
        int otherBrokers = 0;
        for (String name : TopicName.COORDINATOR_TOPICS) {
            TopicMetadata topic = metadata.topic(name).orElse(null);
            for (int partition = 0; topic != null && partition < topic.partitionCount(); partition++) {
                String key = keyOf(name, partition);
                boolean mayLoad = topic.hasReplicaOn(brokerId, partition) && !loaded.containsKey(key);
                reserve(name, partition, mayLoad ? reportedKinds(name, key, reported) : Map.of());
                if (mayLoad) {
                    // A broker follows about this many coordinators for each one that it leads.
                    otherBrokers =
                            Math.max(otherBrokers, topic.replicas(partition).size() - 1);
                }
            }
        }
        growth.startRound(otherBrokers);
    }

    /**
     * Divides a reported total between the kinds. The parts are missing or outdated if a broker of 3.0.0 has sent the
     * total, so the topic's first kind gets whatever the others do not explain.
     */
    private static Map<StateKind, Map<String, Long>> reportedKinds(
            String topic, String key, Function<String, Map<String, Long>> reported) {
        List<StateKind> kinds = StateKind.of(topic);
        Map<String, Long> rest = new HashMap<>(reported.apply(key));
        Map<StateKind, Map<String, Long>> bytes = new EnumMap<>(StateKind.class);
        for (StateKind kind : kinds.subList(1, kinds.size())) {
            Map<String, Long> part = new HashMap<>(reported.apply(key + "/" + kind.label()));
            part.replaceAll((account, amount) -> Math.min(amount, rest.getOrDefault(account, 0L)));
            addTo(rest, part, -1);
            bytes.put(kind, part);
        }
        bytes.put(kinds.get(0), rest);
        return bytes;
    }

    /** Changes the pool by the differences, so that other threads never see a reservation missing or counted twice. */
    private void reserve(String topic, int partition, Map<StateKind, Map<String, Long>> bytes) {
        String key = keyOf(topic, partition);
        Map<StateKind, Map<String, Long>> before = reserved.getOrDefault(key, Map.of());
        reserved.put(key, bytes);
        for (StateKind kind : StateKind.of(topic)) {
            Map<String, Long> change = new HashMap<>(bytes.getOrDefault(kind, Map.of()));
            addTo(change, before.getOrDefault(kind, Map.of()), -1);
            change.forEach(pool.kind(kind.label())::add);
        }
    }

    /** The result has every kind of the topic, so that a report replaces all earlier parts. */
    private static Map<StateKind, Map<String, Long>> bytesByKind(String topic, List<Capacity> capacities) {
        Map<StateKind, Map<String, Long>> bytes = new EnumMap<>(StateKind.class);
        for (StateKind kind : StateKind.of(topic)) {
            Map<String, Long> sum = new HashMap<>();
            capacities.stream()
                    .filter(capacity -> kindOf(topic, capacity) == kind)
                    .forEach(capacity -> addTo(sum, capacity.bytesByAccount(), 1));
            bytes.put(kind, sum);
        }
        return bytes;
    }

    private static StateKind kindOf(String topic, Capacity capacity) {
        List<StateKind> kinds = StateKind.of(topic);
        return kinds.stream()
                .filter(kind -> kind.label().equals(capacity.name()))
                .findFirst()
                .orElse(kinds.get(0));
    }

    private static void addTo(Map<String, Long> sum, Map<String, Long> bytesByAccount, long sign) {
        bytesByAccount.forEach((account, bytes) -> sum.merge(account, sign * bytes, Long::sum));
    }

    private static String keyOf(String topic, int partition) {
        return topic + "/" + partition;
    }
}
