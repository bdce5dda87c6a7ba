package io.millrace.controller.placement;

import static io.millrace.controller.Samples.apply;
import static io.millrace.controller.Samples.cluster;
import static io.millrace.controller.Samples.withCapacity;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.controller.Samples;
import io.millrace.controller.balance.BalancerInput;
import io.millrace.controller.balance.SimulatedLeaders;
import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Tag;
import net.jqwik.api.constraints.IntRange;

class PlacementTest {

    @Property(tries = 300)
    void replicaAndLeaderCountsDifferByAtMostOneOnAnEmptyCluster(
            @ForAll @IntRange(min = 1, max = 12) int brokers,
            @ForAll @IntRange(min = 1, max = 60) int partitions,
            @ForAll @IntRange(min = 1, max = 5) int requestedFactor) {
        int replicationFactor = Math.min(requestedFactor, brokers);
        ClusterMetadata metadata = brokers(brokers);

        List<List<Integer>> placed = Placement.place(
                metadata, metadata.brokers().keySet(), ReplicaWeights.UNIFORM, partitions, replicationFactor);

        assertThat(placed).hasSize(partitions);
        assertThat(placed)
                .allSatisfy(replicas -> assertThat(new HashSet<>(replicas)).hasSize(replicationFactor));
        assertThat(imbalance(replicaCounts(metadata.brokers().keySet(), placed.stream())))
                .isLessThanOrEqualTo(1);
        assertThat(imbalance(leaderCounts(metadata.brokers().keySet(), placed.stream())))
                .isLessThanOrEqualTo(1);
    }

    @Property(tries = 300)
    void clusterStaysBalancedAsTopicsAreAdded(@ForAll long seed) {
        Random random = new Random(seed);
        int brokers = 1 + random.nextInt(8);
        ClusterMetadata metadata = brokers(brokers);
        for (int i = 0; i < 10; i++) {
            metadata = create(
                    metadata,
                    "t" + i,
                    metadata.brokers().keySet(),
                    1 + random.nextInt(20),
                    1 + random.nextInt(brokers));

            assertThat(imbalance(replicaCounts(metadata.brokers().keySet(), allPartitions(metadata))))
                    .isLessThanOrEqualTo(1);
        }
    }

    /**
     * The tolerance is one replica. With unequal capacities the replication factor is 1, because a higher one can force
     * a small broker to take as many replicas as a large one.
     */
    @Property(tries = 500)
    void topicWithOnePartitionNeverIncreasesTheImbalance(@ForAll long seed) {
        Random random = new Random(seed);
        ClusterMetadata metadata = unevenCluster(random);
        boolean equalCapacity = random.nextBoolean();
        for (int id : equalCapacity ? Set.<Integer>of() : metadata.brokers().keySet()) {
            BrokerRegistration other = withCapacity(id, 0.5 + random.nextInt(6) / 2.0);
            metadata =
                    apply(metadata, new MetadataCommand.RegisterBroker(1, Optional.empty(), Optional.empty(), other));
        }
        ClusterMetadata known = metadata;
        ReplicaWeights weights = RandomWeights.of(known, random);
        Map<Integer, Double> before = RandomWeights.loads(known, weights);

        List<List<Integer>> placed =
                Placement.place(known, known.brokers().keySet(), weights, 1, equalCapacity ? 1 + random.nextInt(3) : 1);

        Map<Integer, Double> after = new TreeMap<>(before);
        placed.stream()
                .flatMap(List::stream)
                .forEach(id -> after.merge(id, weights.mean() / RandomWeights.capacity(known, id), Double::sum));
        double replica = known.brokers().values().stream()
                .mapToDouble(broker -> weights.mean() / broker.capacity())
                .max()
                .orElseThrow();
        assertThat(difference(after)).isLessThanOrEqualTo(Math.max(replica, difference(before)) + 1e-9);
    }

    /** The placement is small enough to try every choice of leaders. */
    @Property(tries = 300)
    void preferredLeadersAreOptimalForTheChosenReplicas(@ForAll long seed) {
        Random random = new Random(seed);
        ClusterMetadata metadata = unevenCluster(random);

        List<List<Integer>> placed = Placement.place(
                metadata,
                metadata.brokers().keySet(),
                ReplicaWeights.UNIFORM,
                1 + random.nextInt(6),
                1 + random.nextInt(3));

        Map<Integer, Integer> leaders = leaderCounts(metadata.brokers().keySet(), Stream.empty());
        Map<Integer, Integer> chosen = new TreeMap<>(leaders);
        placed.forEach(replicas -> chosen.merge(replicas.get(0), 1, Integer::sum));
        assertThat(sumOfSquares(chosen)).isEqualTo(minSumOfSquares(leaders, placed, 0));
    }

    @Property(tries = 100)
    void onlyLiveBrokersGetReplicas(@ForAll long seed) {
        Random random = new Random(seed);
        ClusterMetadata metadata = unevenCluster(random);
        List<Integer> alive = new ArrayList<>(metadata.brokers().keySet());
        Collections.shuffle(alive, random);
        alive = alive.subList(0, 3);

        assertThat(Placement.place(metadata, alive, ReplicaWeights.UNIFORM, 10, 2).stream()
                        .flatMap(List::stream))
                .isSubsetOf(alive);
    }

    @Property(tries = 50)
    void placementIsIndependentOfBrokerOrder(@ForAll long seed) {
        ClusterMetadata metadata = unevenCluster(new Random(seed));
        List<Integer> backwards = new ArrayList<>(metadata.brokers().keySet());
        Collections.reverse(backwards);

        assertThat(Placement.place(metadata, backwards, ReplicaWeights.UNIFORM, 20, 3))
                .isEqualTo(Placement.place(metadata, metadata.brokers().keySet(), ReplicaWeights.UNIFORM, 20, 3));
    }

    @Example
    void everyBrokerSharesPartitionsWithAllOthers() {
        ClusterMetadata metadata = brokers(6);

        List<List<Integer>> placed =
                Placement.place(metadata, metadata.brokers().keySet(), ReplicaWeights.UNIFORM, 30, 3);

        for (int broker : metadata.brokers().keySet()) {
            assertThat(placed.stream()
                            .filter(replicas -> replicas.contains(broker))
                            .flatMap(List::stream)
                            .distinct())
                    .hasSize(6);
        }
    }

    @Example
    @Tag("slow")
    void largestTopicIsPlacedEvenlyOnAHundredBrokers() {
        ClusterMetadata metadata = brokers(100);

        List<List<Integer>> placed = Placement.place(
                metadata,
                metadata.brokers().keySet(),
                ReplicaWeights.UNIFORM,
                ClusterMetadata.PARTITIONS_PER_TOPIC_MAX,
                3);

        assertThat(imbalance(leaderCounts(metadata.brokers().keySet(), placed.stream())))
                .isLessThanOrEqualTo(1);
    }

    @Property(tries = 300)
    void replicasSpanAllPossibleRacksAndStayBalancedOnEqualRacks(
            @ForAll @IntRange(min = 1, max = 4) int racks,
            @ForAll @IntRange(min = 1, max = 3) int brokersPerRack,
            @ForAll @IntRange(min = 1, max = 40) int partitions,
            @ForAll @IntRange(min = 1, max = 5) int requestedFactor) {
        int replicationFactor = Math.min(requestedFactor, racks * brokersPerRack);
        ClusterMetadata metadata = cluster();
        for (int id = 0; id < racks * brokersPerRack; id++) {
            metadata = with(metadata, id, "rack-" + id % racks, 1);
        }
        ClusterMetadata known = metadata;

        List<List<Integer>> placed =
                Placement.place(known, known.brokers().keySet(), ReplicaWeights.UNIFORM, partitions, replicationFactor);

        assertThat(placed).allSatisfy(replicas -> {
            Map<Integer, Integer> inRack = new TreeMap<>();
            replicas.forEach(id -> inRack.merge(id % racks, 1, Integer::sum));
            assertThat(replicas).doesNotHaveDuplicates();
            assertThat(inRack).hasSize(Math.min(racks, replicationFactor));
            assertThat(inRack.values()).allMatch(count -> count <= 1 + (replicationFactor - 1) / racks);
        });
        assertThat(imbalance(replicaCounts(known.brokers().keySet(), placed.stream())))
                .isLessThanOrEqualTo(1);
        assertThat(imbalance(leaderCounts(known.brokers().keySet(), placed.stream())))
                .isLessThanOrEqualTo(1);
    }

    @Property(tries = 300)
    void replicaCountsAreProportionalToCapacity(@ForAll long seed) {
        Random random = new Random(seed);
        ClusterMetadata metadata = cluster();
        int brokers = 2 + random.nextInt(6);
        for (int id = 0; id < brokers; id++) {
            metadata = with(metadata, id, "", 0.5 + random.nextInt(6) / 2.0);
        }

        Map<Integer, Integer> counts = replicaCounts(
                metadata.brokers().keySet(),
                Placement.place(metadata, metadata.brokers().keySet(), ReplicaWeights.UNIFORM, 60, 1).stream());

        double capacity = metadata.brokers().values().stream()
                .mapToDouble(BrokerRegistration::capacity)
                .sum();
        for (BrokerRegistration one : metadata.brokers().values()) {
            assertThat(Math.abs(counts.getOrDefault(one.brokerId(), 0) - 60 * one.capacity() / capacity))
                    .isLessThan(1);
        }
    }

    @Example
    void leaderCountsAreProportionalToCapacity() {
        ClusterMetadata metadata = with(with(with(cluster(), 1, "", 1), 2, "", 1), 3, "", 2);

        List<List<Integer>> placed =
                Placement.place(metadata, metadata.brokers().keySet(), ReplicaWeights.UNIFORM, 8, 3);

        assertThat(leaderCounts(metadata.brokers().keySet(), placed.stream())).isEqualTo(Map.of(1, 2, 2, 2, 3, 4));
    }

    @Example
    void heavilyLoadedBrokersGetFewerNewReplicas() {
        SimulatedLeaders cluster = new SimulatedLeaders(4, 8, 1);
        Function<BalancerInput, Map<Integer, Integer>> placed = input -> replicaCounts(
                cluster.metadata.brokers().keySet(),
                Placement.place(cluster.metadata, cluster.alive, ReplicaWeights.of(input), 5, 1).stream());

        assertThat(placed.apply(cluster.balancerInput(id -> 0))).containsEntry(1, 2);
        assertThat(placed.apply(
                        cluster.balancerInput(id -> cluster.leaders.getOrDefault(id, 0) == 1 ? 20_000_000 : 5_000_000)))
                .containsEntry(1, 1);
    }

    private static ClusterMetadata with(ClusterMetadata metadata, int id, String rack, double capacity) {
        BrokerRegistration broker =
                Samples.broker(id, "d" + id, Optional.of(rack).filter(name -> !name.isEmpty()), capacity);
        return apply(metadata, new MetadataCommand.RegisterBroker(1, Optional.empty(), Optional.empty(), broker));
    }

    @Example
    void impossiblePlacementIsRejected() {
        ClusterMetadata metadata = brokers(2);

        assertThatThrownBy(() -> Placement.place(metadata, List.of(1, 2), ReplicaWeights.UNIFORM, 1, 3))
                .isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(() -> Placement.place(metadata, List.of(1, 2), ReplicaWeights.UNIFORM, 0, 1))
                .isInstanceOf(IllegalArgumentException.class);
    }

    private static ClusterMetadata brokers(int count) {
        return cluster(IntStream.rangeClosed(1, count).toArray());
    }

    /** Returns a cluster whose topics were created while some brokers were down. */
    private static ClusterMetadata unevenCluster(Random random) {
        ClusterMetadata metadata = brokers(3 + random.nextInt(4));
        for (int i = 0; i < 4; i++) {
            List<Integer> alive = new ArrayList<>(metadata.brokers().keySet());
            Collections.shuffle(alive, random);
            alive = alive.subList(0, 1 + random.nextInt(alive.size()));
            metadata = create(
                    metadata, "old" + i, alive, 1 + random.nextInt(8), 1 + random.nextInt(Math.min(3, alive.size())));
        }
        return metadata;
    }

    private static ClusterMetadata create(
            ClusterMetadata metadata, String name, Collection<Integer> alive, int partitions, int replicationFactor) {
        return apply(
                metadata,
                Samples.createTopic(
                        1,
                        name,
                        replicationFactor,
                        Placement.place(metadata, alive, ReplicaWeights.UNIFORM, partitions, replicationFactor)));
    }

    private static Stream<List<Integer>> allPartitions(ClusterMetadata metadata) {
        return metadata.topics().values().stream().flatMap(topic -> topic.partitions().stream());
    }

    private static Map<Integer, Integer> replicaCounts(Collection<Integer> brokers, Stream<List<Integer>> partitions) {
        return counts(brokers, partitions, Function.identity());
    }

    private static Map<Integer, Integer> leaderCounts(Collection<Integer> brokers, Stream<List<Integer>> partitions) {
        return counts(brokers, partitions, replicas -> replicas.subList(0, 1));
    }

    private static Map<Integer, Integer> counts(
            Collection<Integer> brokers,
            Stream<List<Integer>> partitions,
            Function<List<Integer>, List<Integer>> counted) {
        Map<Integer, Integer> counts = new TreeMap<>();
        brokers.forEach(broker -> counts.put(broker, 0));
        partitions
                .flatMap(replicas -> counted.apply(replicas).stream())
                .forEach(broker -> counts.merge(broker, 1, Integer::sum));
        return counts;
    }

    private static int imbalance(Map<Integer, Integer> counts) {
        return Collections.max(counts.values()) - Collections.min(counts.values());
    }

    private static double difference(Map<Integer, Double> loads) {
        return Collections.max(loads.values()) - Collections.min(loads.values());
    }

    private static int sumOfSquares(Map<Integer, Integer> counts) {
        return counts.values().stream().mapToInt(count -> count * count).sum();
    }

    private static int minSumOfSquares(Map<Integer, Integer> leaders, List<List<Integer>> placed, int partition) {
        if (partition == placed.size()) {
            return sumOfSquares(leaders);
        }
        int least = Integer.MAX_VALUE;
        for (int leader : placed.get(partition)) {
            Map<Integer, Integer> with = new TreeMap<>(leaders);
            with.merge(leader, 1, Integer::sum);
            least = Math.min(least, minSumOfSquares(with, placed, partition + 1));
        }
        return least;
    }
}
