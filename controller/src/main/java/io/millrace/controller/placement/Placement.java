package io.millrace.controller.placement;

import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.protocol.PartitionKey;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;
import java.util.stream.IntStream;

/**
 * Places the replicas of new partitions. The result is deterministic.
 *
 * <p>The goals, in order of priority:
 *
 * <ol>
 *   <li>Spread a partition's replicas over as many racks as possible. A broker without a rack counts as its own failure
 *       domain.
 *   <li>Spread the topic's replicas over the racks and then over the brokers, in proportion to their capacities. An empty
 *       broker therefore gets only its share of each new topic.
 *   <li>Among the remaining choices, equalize the cluster-wide load relative to capacity. A partition goes to the racks, and within each to the
 *       broker, with the lowest resulting load. With equal weights and equal racks, replica counts then differ by at
 *       most one, or by no more than before.
 *   <li>Break ties in favor of brokers that share few partitions, so that a failed broker's work is spread over all
 *       others.
 *   <li>Balance the topic's preferred leaders, and then those of the cluster, relative to capacity and as far as the chosen replicas allow. Each new partition may
 *       shift leaders within the same placement ({@link PreferredLeaders}). On an empty cluster, leader counts differ
 *       by at most one. The traffic of new partitions is not known yet, so
 *       {@link io.millrace.controller.balance.LeaderBalancer} balances by load later.
 * </ol>
 */
public final class Placement {
    /** Broker ids in ascending order. The other fields identify a broker by its position in this array. */
    private final int[] brokers;

    private final double[] capacity;
    /** The total replica weight of each broker. */
    private final double[] load;

    /** The preferred leaders of the partitions placed so far. */
    private final PreferredLeaders leaders;
    /** The rack number of each broker. A broker without a rack gets a unique number. */
    private final int[] rack;

    private final double[] rackCapacity;
    private final double[] rackLoad;
    /** The topic's replicas on each broker and in each rack, minus their shares of all that it will have. */
    private final double[] surplus;

    private final double[] rackSurplus;

    /** The weight of each new replica. */
    private final double weight;
    /** The number of partitions that each pair of brokers shares. */
    private final int[][] sharedPartitions;

    private Placement(
            ClusterMetadata metadata,
            NavigableSet<Integer> alive,
            ReplicaWeights weights,
            List<List<Integer>> existing,
            int added,
            int replicationFactor) {
        brokers = alive.stream().mapToInt(Integer::intValue).toArray();
        weight = weights.mean();
        capacity = new double[brokers.length];
        load = new double[brokers.length];
        rack = new int[brokers.length];
        rackCapacity = new double[brokers.length];
        rackLoad = new double[brokers.length];
        Map<String, Integer> racks = new HashMap<>();
        for (int i = 0; i < brokers.length; i++) {
            Optional<BrokerRegistration> broker = metadata.broker(brokers[i]);
            capacity[i] = broker.map(BrokerRegistration::capacity).orElse(BrokerRegistration.DEFAULT_CAPACITY);
            int first = i;
            rack[i] = broker.flatMap(BrokerRegistration::rack)
                    .map(name -> racks.computeIfAbsent(name, _ -> first))
                    .orElse(i);
            rackCapacity[rack[i]] += capacity[i];
        }
        int[] leaderCounts = new int[brokers.length];
        sharedPartitions = new int[brokers.length][brokers.length];
        Map<Integer, Integer> positions = new HashMap<>();
        for (int i = 0; i < brokers.length; i++) {
            positions.put(brokers[i], i);
        }
        for (TopicMetadata topic : metadata.topics().values()) {
            for (int number = 0; number < topic.partitionCount(); number++) {
                List<Integer> partition = topic.targetReplicas(number);
                Integer leader = positions.get(partition.get(0));
                if (leader != null) {
                    leaderCounts[leader]++;
                }
                int[] here = new int[partition.size()];
                int count = 0;
                for (Integer broker : partition) {
                    Integer at = positions.get(broker);
                    if (at != null) {
                        here[count++] = at;
                    }
                }
                addLoad(
                        count == here.length ? here : Arrays.copyOf(here, count),
                        weights.of(new PartitionKey(topic.id(), number)));
            }
        }
        surplus = PreferredLeaders.surplus(
                capacity, existing.stream().flatMap(List::stream).map(positions::get), added * replicationFactor);
        rackSurplus = new double[brokers.length];
        for (int i = 0; i < brokers.length; i++) {
            rackSurplus[rack[i]] += surplus[i];
        }
        leaders = new PreferredLeaders(
                capacity,
                leaderCounts,
                PreferredLeaders.surplus(capacity, existing.stream().map(it -> positions.get(it.get(0))), added));
    }

    /**
     * Returns the replicas of each new partition, in order, the preferred leader first.
     *
     * @param alive the brokers to choose from
     * @param weights the weights of the existing partitions
     * @throws IllegalArgumentException if there are fewer brokers than the replication factor, or nothing to place
     */
    public static List<List<Integer>> place(
            ClusterMetadata metadata,
            Collection<Integer> alive,
            ReplicaWeights weights,
            int partitions,
            int replicationFactor) {
        return place(metadata, alive, weights, List.of(), partitions, replicationFactor);
    }

    /** Places more partitions of a topic, given the replicas of those that it has. */
    public static List<List<Integer>> place(
            ClusterMetadata metadata,
            Collection<Integer> alive,
            ReplicaWeights weights,
            List<List<Integer>> existing,
            int partitions,
            int replicationFactor) {
        NavigableSet<Integer> candidates = new TreeSet<>(alive);
        if (partitions < 1 || replicationFactor < 1 || replicationFactor > candidates.size()) {
            throw new IllegalArgumentException("cannot place " + partitions + " partitions with " + replicationFactor
                    + " replicas on brokers " + candidates);
        }
        Placement placement = new Placement(metadata, candidates, weights, existing, partitions, replicationFactor);
        for (int partition = 0; partition < partitions; partition++) {
            placement.add(replicationFactor);
        }
        return placement.leaders.partitions().stream()
                .map(replicas -> Arrays.stream(replicas)
                        .mapToObj(at -> placement.brokers[at])
                        .toList())
                .toList();
    }

    private void add(int replicationFactor) {
        int[] chosen = new int[replicationFactor];
        for (int i = 0; i < replicationFactor; i++) {
            chosen[i] = next(Arrays.copyOf(chosen, i));
            surplus[chosen[i]]++;
            rackSurplus[rack[chosen[i]]]++;
        }
        addLoad(chosen, weight);
        leaders.place(chosen);
    }

    /** Returns the best broker for the next replica, given those already chosen. */
    private int next(int[] chosen) {
        return IntStream.range(0, brokers.length)
                .filter(at -> Arrays.stream(chosen).noneMatch(other -> other == at))
                .boxed()
                .min(Comparator.<Integer>comparingLong(at -> Arrays.stream(chosen)
                                .filter(other -> rack[other] == rack[at])
                                .count())
                        .thenComparingDouble(at -> PreferredLeaders.whole(rackSurplus[rack[at]]))
                        .thenComparingDouble(at -> PreferredLeaders.whole(surplus[at]))
                        .thenComparingDouble(at -> (rackLoad[rack[at]] + weight) / rackCapacity[rack[at]])
                        .thenComparingDouble(at -> (load[at] + weight) / capacity[at])
                        .thenComparingInt(at -> Arrays.stream(chosen)
                                .map(other -> sharedPartitions[at][other])
                                .sum())
                        .thenComparingDouble(leaders::withOneMore)
                        .thenComparing(Comparator.naturalOrder()))
                .orElseThrow();
    }

    private void addLoad(int[] partition, double replicaWeight) {
        for (int a : partition) {
            load[a] += replicaWeight;
            rackLoad[rack[a]] += replicaWeight;
            for (int b : partition) {
                sharedPartitions[a][b]++;
            }
        }
    }
}
