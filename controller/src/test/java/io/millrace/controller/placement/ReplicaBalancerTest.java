package io.millrace.controller.placement;

import static io.millrace.controller.Samples.apply;
import static io.millrace.controller.Samples.cluster;
import static io.millrace.controller.Samples.register;
import static io.millrace.controller.Samples.withCapacity;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.Samples;
import io.millrace.controller.balance.SimulatedLeaders;
import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Tag;
import org.assertj.core.util.DoubleComparator;

class ReplicaBalancerTest {
    private static final int ALL = 10_000;

    private static ClusterMetadata withTopic(
            ClusterMetadata metadata, String name, Collection<Integer> brokers, int partitions, int factor) {
        return apply(
                metadata,
                Samples.createTopic(
                        1,
                        name,
                        factor,
                        Placement.place(metadata, brokers, ReplicaWeights.UNIFORM, partitions, factor)));
    }

    private static ReplicaBalancer.Plan plan(ClusterMetadata metadata) {
        return plan(metadata, ReplicaWeights.UNIFORM, ALL);
    }

    private static ReplicaBalancer.Plan plan(ClusterMetadata metadata, ReplicaWeights weights, int movesMax) {
        return ReplicaBalancer.plan(metadata, metadata.brokers().keySet(), Set.of(), weights, movesMax);
    }

    /** Starts and completes a reassignment. */
    private static ClusterMetadata applyReassignment(ClusterMetadata metadata, PlannedReassignment move) {
        ClusterMetadata started = apply(metadata, new MetadataCommand.ReassignPartitions(1, List.of(move.toTarget())));
        return apply(
                started,
                new MetadataCommand.CompleteReassignments(
                        1,
                        List.of(new MetadataCommand.PartitionReassigned(
                                move.topic(), move.topicId(), move.partition(), started.appliedIndex()))));
    }

    private static Map<Integer, Integer> replicas(NavigableMap<Integer, ReplicaBalancer.Share> shares) {
        Map<Integer, Integer> counts = new TreeMap<>();
        shares.forEach((id, share) -> counts.put(id, share.replicas()));
        return counts;
    }

    @Example
    void newBrokerGetsItsShareOfReplicasAndPreferredLeaders() {
        ClusterMetadata metadata = apply(withTopic(cluster(1, 2, 3), "t", List.of(1, 2, 3), 12, 3), register(1, 4));

        ReplicaBalancer.Plan plan = plan(metadata);

        assertThat(plan.moves()).hasSize(9).allMatch(move -> move.to().contains(4));
        assertThat(plan.moves().get(0).reason()).isEqualTo("broker 3 is at 133% of the mean load, broker 4 at 0%");
        assertThat(replicas(plan.before())).isEqualTo(Map.of(1, 12, 2, 12, 3, 12, 4, 0));
        assertThat(replicas(plan.after())).isEqualTo(Map.of(1, 9, 2, 9, 3, 9, 4, 9));
        assertThat(plan.after().values())
                .extracting(ReplicaBalancer.Share::preferred)
                .containsOnly(3);
        assertThat(plan.recommended()).isTrue();
        assertThat(ReplicaBalancer.plan(metadata, Set.of(1, 2, 3, 4), Set.of(), ReplicaWeights.UNIFORM, 2)
                        .moves())
                .isEqualTo(plan.moves().subList(0, 2));
    }

    @Example
    void brokerWithAFullDiskGivesUpReplicasButReceivesNone() {
        ClusterMetadata metadata =
                apply(apply(withTopic(cluster(1, 2, 3), "t", List.of(1, 2, 3), 12, 3), register(1, 4)), register(1, 5));

        ReplicaBalancer.Plan plan =
                ReplicaBalancer.plan(metadata, Set.of(1, 2, 3, 4, 5), Set.of(1, 5), ReplicaWeights.UNIFORM, ALL);

        assertThat(replicas(plan.after())).containsEntry(5, 0).containsEntry(4, 9);
        assertThat(replicas(plan.after()).get(1)).isLessThan(12);
    }

    /** Models a reverted drain: broker 3 has its replicas back but is not the preferred leader of any. */
    @Example
    void preferredLeadersAreBalancedWithoutCopyingData() {
        ClusterMetadata metadata =
                apply(cluster(1, 2, 3), Samples.createTopic(1, "t", 3, Collections.nCopies(6, List.of(1, 2, 3))));

        ReplicaBalancer.Plan plan = plan(metadata);

        assertThat(plan.moves())
                .hasSize(4)
                .allMatch(move -> Set.copyOf(move.to()).equals(Set.copyOf(move.from())));
        assertThat(plan.moves().get(0))
                .hasToString(
                        "t-0 from 1,2,3 to 2,1,3: broker 1 is the preferred leader of 6 partitions, broker 2 of 0; "
                                + "no data is copied");
        assertThat(plan.before())
                .extractingByKey(1)
                .extracting(ReplicaBalancer.Share::preferred)
                .isEqualTo(6);
        assertThat(plan.after().values())
                .extracting(ReplicaBalancer.Share::preferred)
                .containsOnly(2);
        assertThat(plan.recommended()).as("done only on request").isFalse();
    }

    @Example
    void reorderingWaitsUntilNoReplicaIsInTransit() {
        ClusterMetadata metadata =
                apply(cluster(1, 2, 3), Samples.createTopic(1, "t", 3, Collections.nCopies(6, List.of(1, 2, 3))));
        metadata = apply(metadata, Samples.createTopic(1, "u", 1, List.of(List.of(1), List.of(2))));

        assertThat(plan(metadata).moves()).hasSize(4);
        assertThat(plan(target(target(metadata, "u", 0, 2), "u", 1, 1)).moves()).isEmpty();
        assertThat(plan(target(metadata, "t", 0, 3, 2, 1)).moves())
                .as("one partition is already being reordered")
                .hasSize(3);
    }

    private static ClusterMetadata target(ClusterMetadata metadata, String topic, int partition, Integer... brokers) {
        return apply(
                metadata,
                new MetadataCommand.ReassignPartitions(
                        1,
                        List.of(new MetadataCommand.PartitionTarget(
                                topic,
                                metadata.topic(topic).orElseThrow().id(),
                                partition,
                                List.of(brokers),
                                ReassignmentCause.REQUESTED))));
    }

    /**
     * Brokers 1 and 3 share no partition. Broker 1 passes its surplus to broker 2, which has twice the capacity, and
     * broker 2 passes some to broker 3.
     */
    @Example
    void leadershipIsShiftedThroughAnIntermediateBroker() {
        List<List<Integer>> partitions = new ArrayList<>(Collections.nCopies(4, List.of(1, 2)));
        partitions.addAll(Collections.nCopies(4, List.of(2, 3)));
        ClusterMetadata metadata = apply(
                cluster(1, 3),
                new MetadataCommand.RegisterBroker(1, Optional.empty(), Optional.empty(), withCapacity(2, 2)));
        metadata = apply(metadata, Samples.createTopic(1, "t", 2, partitions));

        assertThat(plan(metadata).moves())
                .extracting(PlannedReassignment::to)
                .as("the intermediate broker gives before it receives")
                .containsExactly(List.of(3, 2), List.of(2, 1), List.of(3, 2), List.of(2, 1));
    }

    @Example
    void balancedClusterIsLeftAloneAndNoRebalanceIsAdvised() {
        ReplicaBalancer.Plan plan = plan(withTopic(cluster(1, 2, 3), "t", List.of(1, 2, 3), 4, 1));

        assertThat(plan.moves()).isEmpty();
        assertThat(plan.blockedReason()).isEmpty();
        assertThat(plan.recommended()).as("2 of 4 on one broker is unavoidable").isFalse();
    }

    @Example
    void partitionsOfADownBrokerStayAndADrainBlocksAll() {
        ClusterMetadata metadata = apply(withTopic(cluster(1, 2, 3), "t", List.of(1, 2, 3), 12, 2), register(1, 4));

        assertThat(ReplicaBalancer.plan(metadata, Set.of(1, 2, 4), Set.of(), ReplicaWeights.UNIFORM, ALL)
                        .moves())
                .isNotEmpty()
                .noneMatch(move -> move.from().contains(3) || move.to().contains(3));
        ClusterMetadata draining = apply(metadata, new MetadataCommand.SetBrokerState(1, 3, BrokerState.DRAINING));
        assertThat(plan(draining).blockedReason()).contains("broker 3 is still being drained");
        assertThat(plan(draining).moves()).isEmpty();
    }

    @Example
    void reportedLoadAffectsThePlan() {
        SimulatedLeaders cluster = new SimulatedLeaders(4, 8, 1);
        int busy = 1;
        ReplicaBalancer.Plan plan = ReplicaBalancer.plan(
                cluster.metadata,
                cluster.alive,
                Set.of(),
                ReplicaWeights.of(cluster.balancerInput(
                        id -> cluster.leaders.getOrDefault(id, 0) == busy ? 50_000_000 : 1_000_000)),
                ALL);

        assertThat(plan.moves().get(0).from()).containsExactly(busy);
        assertThat(plan.before())
                .extractingByKey(busy)
                .extracting(ReplicaBalancer.Share::bytesInPerSecond)
                .isEqualTo(100_000_000L);
        assertThat(plan.after())
                .extractingByKey(busy)
                .extracting(ReplicaBalancer.Share::bytesInPerSecond)
                .isEqualTo(50_000_000L);
        assertThat(plan.moves()).as("the target then gives up other replicas").hasSize(3);
    }

    /**
     * Returns a random cluster with mixed racks and capacities, and with topics created while some brokers were absent.
     */
    private static ClusterMetadata uneven(Random random) {
        ClusterMetadata metadata = cluster();
        int brokers = 3 + random.nextInt(5);
        int racks = random.nextInt(4);
        boolean equalCapacity = random.nextBoolean();
        for (int id = 1; id <= brokers; id++) {
            metadata = withBroker(
                    metadata,
                    id,
                    racks == 0 ? Optional.empty() : Optional.of("rack-" + id % racks),
                    equalCapacity ? 1 : 1 + random.nextInt(3));
            if (id >= 2) {
                List<Integer> some = new ArrayList<>(metadata.brokers().keySet());
                Collections.shuffle(some, random);
                some = some.subList(0, 1 + random.nextInt(some.size()));
                metadata = withTopic(
                        metadata, "t" + id, some, 1 + random.nextInt(12), 1 + random.nextInt(Math.min(3, some.size())));
            }
        }
        return metadata;
    }

    private static int racks(ClusterMetadata metadata, List<Integer> replicas) {
        return (int) replicas.stream()
                .map(id -> metadata.broker(id).flatMap(BrokerRegistration::rack).orElse("none of " + id))
                .distinct()
                .count();
    }

    @Example
    void replicasThatShareARackAreSpreadOut() {
        ClusterMetadata metadata = cluster();
        for (int id = 1; id <= 4; id++) {
            metadata = withBroker(metadata, id, Optional.of(id < 3 ? "a" : "b"), 1);
        }
        metadata =
                apply(metadata, Samples.createTopic(1, "t", 2, List.of(List.of(1, 2), List.of(3, 1), List.of(4, 2))));
        ReplicaBalancer.Plan plan = plan(metadata);
        assertThat(plan.recommended()).isTrue();
        assertThat(plan.moves())
                .extracting(PlannedReassignment::toString)
                .containsExactly("t-0 from 1,2 to 1,3: rack a has two of its replicas and rack b has none");
        assertThat(plan(applyReassignment(metadata, plan.moves().get(0))).moves())
                .isEmpty();
    }

    @Example
    void rackViolationAloneMakesARebalanceAdvised() {
        ClusterMetadata metadata = cluster();
        for (int id = 1; id <= 4; id++) {
            metadata = withBroker(metadata, id, Optional.of(id < 3 ? "a" : "b"), 1);
        }
        metadata = apply(metadata, Samples.createTopic(1, "t", 2, List.of(List.of(1, 2), List.of(3, 4))));
        ReplicaBalancer.Plan plan = plan(metadata);
        assertThat(plan.before().values()).allMatch(share -> share.relativeLoad() == 1);
        assertThat(plan.recommended()).isTrue();
    }

    /** Otherwise it would receive a replica of every partition and could not give any of them away. */
    @Example
    void brokerWithoutARackIsNotUsedToFixRackViolations() {
        ClusterMetadata metadata = cluster();
        for (int id = 1; id <= 4; id++) {
            metadata = withBroker(metadata, id, Optional.of(id < 3 ? "a" : "b"), 1);
        }
        metadata = apply(metadata, Samples.createTopic(1, "t", 3, Collections.nCopies(12, List.of(1, 3, 4))));
        metadata = withBroker(metadata, 5, Optional.empty(), 1);
        assertThat(plan(metadata).moves())
                .extracting(PlannedReassignment::reason)
                .noneMatch(reason -> reason.contains("rack"));
    }

    private static ClusterMetadata withBroker(ClusterMetadata metadata, int id, Optional<String> rack, int capacity) {
        return apply(
                metadata,
                new MetadataCommand.RegisterBroker(
                        1, Optional.empty(), Optional.empty(), Samples.broker(id, "d" + id, rack, capacity)));
    }

    /**
     * Applies the plan one step at a time. No step worsens the totals unless it spreads a topic, the steps terminate, and the result is as
     * balanced as the racks allow.
     */
    @Property(tries = 100)
    @Tag("slow")
    void rebalancingNeverWorsensTheBalanceAndTerminates(@ForAll long seed) {
        Random random = new Random(seed);
        ClusterMetadata metadata = uneven(random);
        ReplicaWeights weights = RandomWeights.of(metadata, random);
        ReplicaBalancer.Plan now = plan(metadata, weights, ALL);
        assertThat(plan(metadata, weights, ALL)).isEqualTo(now);
        assertThat(now.moves().stream().map(move -> move.topic() + move.partition()))
                .doesNotHaveDuplicates();

        for (int steps = 0; !now.moves().isEmpty(); steps++) {
            assertThat(steps).isLessThan(500);
            PlannedReassignment move = now.moves().get(0);
            assertThat(move.to()).doesNotHaveDuplicates().hasSameSizeAs(move.from());
            assertThat(racks(metadata, move.to())).isGreaterThanOrEqualTo(racks(metadata, move.from()));
            NavigableMap<Integer, ReplicaBalancer.Share> planned =
                    plan(metadata, weights, 1).after();
            Collection<Double> before = RandomWeights.loads(metadata, weights).values();
            metadata = applyReassignment(metadata, move);
            Collection<Double> after = RandomWeights.loads(metadata, weights).values();
            if (racks(metadata, move.to()) == racks(metadata, move.from())
                    && !move.reason().contains("more of the topic")) {
                assertThat(Collections.max(after)).isLessThanOrEqualTo(Collections.max(before) + 1e-9);
                assertThat(Collections.min(after)).isGreaterThanOrEqualTo(Collections.min(before) - 1e-9);
            }
            now = plan(metadata, weights, ALL);
            assertThat(now.before())
                    .usingRecursiveComparison()
                    .withComparatorForType(new DoubleComparator(1e-9), Double.class)
                    .isEqualTo(planned);
        }
        boolean anyRacks = metadata.brokers().values().stream()
                .anyMatch(broker -> broker.rack().isPresent());
        boolean equalCapacity = metadata.brokers().values().stream().allMatch(broker -> broker.capacity() == 1);
        if (!anyRacks && equalCapacity) {
            assertReplicasAreBalanced(metadata, weights);
        }
        ClusterMetadata last = metadata;
        if (equalCapacity) {
            last.topics().values().forEach(topic -> assertPreferredLeadersAreOptimal(last, topic));
        }
        int racks = racks(last, List.copyOf(last.brokers().keySet()));
        for (TopicMetadata topic : last.topics().values()) {
            assertThat(topic.partitions()).allSatisfy(replicas -> {
                assertThat(replicas).doesNotHaveDuplicates();
                assertThat(racks(last, replicas)).isEqualTo(Math.min(replicas.size(), racks));
            });
        }
    }

    /**
     * Asserts that no replica could move to a broker that would then be clearly less loaded than its current one, and
     * would not have more of the topic.
     */
    private static void assertReplicasAreBalanced(ClusterMetadata metadata, ReplicaWeights weights) {
        Map<Integer, Double> loads = RandomWeights.loads(metadata, weights);
        for (TopicMetadata topic : metadata.topics().values()) {
            Map<Integer, Double> ofTopic = new TreeMap<>();
            for (int number = 0; number < topic.partitionCount(); number++) {
                double weight = weights.of(new PartitionKey(topic.id(), number));
                topic.replicas(number).forEach(id -> ofTopic.merge(id, weight, Double::sum));
            }
            for (int number = 0; number < topic.partitionCount(); number++) {
                List<Integer> replicas = topic.replicas(number);
                int fullest = Collections.max(replicas, Comparator.comparing(loads::get));
                double most = loads.getOrDefault(fullest, 0.0);
                double left = ofTopic.getOrDefault(fullest, 0.0) - weights.of(new PartitionKey(topic.id(), number));
                double least = loads.keySet().stream()
                        .filter(id -> !replicas.contains(id) && ofTopic.getOrDefault(id, 0.0) <= left)
                        .mapToDouble(loads::get)
                        .min()
                        .orElse(most);
                assertThat(least + weights.of(new PartitionKey(topic.id(), number)))
                        .as("%s-%d", topic.name(), number)
                        .isGreaterThanOrEqualTo(most - weights.mean() / 2 - 1e-9);
            }
        }
    }

    /**
     * Asserts that no broker could improve a topic's balance by passing a preferred leadership to another, directly or
     * through a chain.
     */
    private static void assertPreferredLeadersAreOptimal(ClusterMetadata metadata, TopicMetadata topic) {
        Map<Integer, Set<Integer>> mayGiveTo = new TreeMap<>();
        Map<Integer, Integer> leaderCounts = new TreeMap<>();
        for (List<Integer> replicas : topic.partitions()) {
            mayGiveTo.computeIfAbsent(replicas.get(0), _ -> new TreeSet<>()).addAll(replicas);
            leaderCounts.merge(replicas.get(0), 1, Integer::sum);
        }
        leaderCounts.forEach((source, count) -> {
            Set<Integer> reached = new TreeSet<>(Set.of(source));
            boolean more;
            do {
                more = reached.addAll(reached.stream()
                        .flatMap(broker -> mayGiveTo.getOrDefault(broker, Set.of()).stream())
                        .toList());
            } while (more);
            double now = count / metadata.broker(source).orElseThrow().capacity();
            for (int destination : reached) {
                double then = (leaderCounts.getOrDefault(destination, 0) + 1)
                        / metadata.broker(destination).orElseThrow().capacity();
                assertThat(now)
                        .as("from broker %d to broker %d", source, destination)
                        .isLessThanOrEqualTo(then + 1e-9);
            }
        });
    }
}
