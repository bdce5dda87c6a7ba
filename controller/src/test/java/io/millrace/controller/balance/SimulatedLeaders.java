package io.millrace.controller.balance;

import io.millrace.controller.Samples;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.placement.Placement;
import io.millrace.controller.placement.ReplicaWeights;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;

/** A simulated cluster that models only the leaders and their load. */
public final class SimulatedLeaders {
    static final String TOPIC = "orders";

    public final ClusterMetadata metadata;
    public final NavigableSet<Integer> alive;
    public final Map<PartitionKey, Integer> leaders = new HashMap<>();
    /** The brokers whose disks are full. */
    final Set<Integer> full = new TreeSet<>();

    final Set<PartitionKey> passive = new TreeSet<>();

    long nowMillis = 1_000_000;

    public SimulatedLeaders(int brokers, int partitions, int replicationFactor) {
        int[] ids = IntStream.rangeClosed(1, brokers).toArray();
        ClusterMetadata registered = Samples.cluster(ids);
        alive = new TreeSet<>(registered.brokers().keySet());
        metadata = Samples.apply(
                registered,
                Samples.createTopic(
                        1,
                        TOPIC,
                        replicationFactor,
                        Placement.place(registered, alive, ReplicaWeights.UNIFORM, partitions, replicationFactor),
                        new TreeMap<>()));
        partitions().forEach(id -> leaders.put(id, topic().preferredLeader(id.partition())));
    }

    TopicMetadata topic() {
        return metadata.topic(TOPIC).orElseThrow();
    }

    List<PartitionKey> partitions() {
        return IntStream.range(0, topic().partitionCount())
                .mapToObj(partition -> new PartitionKey(topic().id(), partition))
                .toList();
    }

    /** Simulates a restart by spreading the broker's leaderships over the other replicas. */
    void restart(int broker) {
        int[] given = new int[1];
        for (PartitionKey id : partitions()) {
            List<Integer> others = topic().replicas(id.partition()).stream()
                    .filter(other -> other != broker)
                    .sorted()
                    .toList();
            if (leaders.getOrDefault(id, 0) == broker && !others.isEmpty()) {
                leaders.put(id, others.get(given[0]++ % others.size()));
            }
        }
    }

    void applyTransfer(LeaderMove move) {
        leaders.put(move.id(), move.to());
    }

    /** Returns the balancer's input with a fresh report from every broker. */
    public BalancerInput balancerInput(ToLongFunction<PartitionKey> bytesPerSecond) {
        TreeMap<Integer, LoadReport> reports = new TreeMap<>();
        for (int broker : alive) {
            List<PartitionLoad> led = new ArrayList<>();
            for (PartitionKey id : partitions()) {
                if (leaders.getOrDefault(id, 0) == broker) {
                    long bytes = bytesPerSecond.applyAsLong(id);
                    led.add(new PartitionLoad(
                            id.partition(), 0, 0, bytes, 2 * bytes, bytes / 1_000, passive.contains(id)));
                }
            }
            reports.put(
                    broker,
                    new LoadReport(
                            new BrokerLoad(broker, full.contains(broker), List.of(new TopicLoad(topic().id(), led))),
                            nowMillis));
        }
        return new BalancerInput(metadata, alive, Set.of(), reports, nowMillis);
    }

    Map<Integer, Integer> leaderCounts() {
        Map<Integer, Integer> counts = new TreeMap<>();
        alive.forEach(broker -> counts.put(broker, 0));
        leaders.values().forEach(leader -> counts.merge(leader, 1, Integer::sum));
        return counts;
    }
}
