package io.millrace.controller.placement;

import static io.millrace.controller.Samples.apply;
import static io.millrace.controller.Samples.cluster;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.Samples;
import io.millrace.controller.balance.ClusterLoad;
import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.MetadataCommand.PartitionReassigned;
import io.millrace.controller.metadata.Reassignment;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.controller.metadata.TopicMetadata;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.ToIntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;

class ClusterReassignmentPlannerTest {
    private static final int PER_BROKER = 3;

    private static ClusterMetadata withTopic(ClusterMetadata metadata, String name, List<List<Integer>> partitions) {
        return apply(metadata, Samples.createTopic(1, name, partitions.get(0).size(), partitions));
    }

    private static ClusterMetadata drain(ClusterMetadata metadata, int broker) {
        return apply(metadata, new MetadataCommand.SetBrokerState(1, broker, BrokerState.DRAINING));
    }

    private static ClusterMetadata begin(ClusterMetadata metadata, List<PlannedReassignment> moves) {
        return apply(
                metadata,
                new MetadataCommand.ReassignPartitions(
                        1, moves.stream().map(PlannedReassignment::toTarget).toList()));
    }

    private static ClusterMetadata complete(ClusterMetadata metadata, PlannedReassignment move) {
        long index = metadata.topic(move.topic())
                .flatMap(topic -> topic.reassignment(move.partition()))
                .map(Reassignment::index)
                .orElseThrow();
        return apply(
                metadata,
                new MetadataCommand.CompleteReassignments(
                        1, List.of(new PartitionReassigned(move.topic(), move.topicId(), move.partition(), index))));
    }

    private static List<PlannedReassignment> startable(
            ClusterMetadata metadata, Set<Integer> alive, Set<Integer> lost) {
        return new ReassignmentWindow(new ClusterLoad(), PER_BROKER, 0)
                .startable(
                        ClusterReassignmentPlanner.plan(metadata, alive, Set.of(), lost)
                                .moves(),
                        metadata,
                        alive);
    }

    @Test
    void replicasOfADrainingBrokerGoToTheBrokerWithTheFewest() {
        ClusterMetadata metadata =
                drain(withTopic(cluster(1, 2, 3, 4), "t", List.of(List.of(1, 2), List.of(3, 1), List.of(2, 3))), 3);
        assertThat(ClusterReassignmentPlanner.plan(metadata, Set.of(1, 2, 3, 4), Set.of(), Set.of())
                        .moves())
                .extracting(PlannedReassignment::toString)
                .containsExactly(
                        "t-1 from 3,1 to 4,1: broker 3 is draining", "t-2 from 2,3 to 2,4: broker 3 is draining");
    }

    @Test
    void requestedReassignmentContinuesWithoutTheDrainingBroker() {
        ClusterMetadata metadata = withTopic(cluster(1, 2, 3, 4), "t", List.of(List.of(1)));
        long id = metadata.topic("t").orElseThrow().id();
        metadata = begin(
                metadata,
                List.of(new PlannedReassignment(
                        "t", id, 0, List.of(1), List.of(1, 2, 3), ReassignmentCause.REQUESTED, "more copies")));
        metadata = drain(metadata, 3);
        List<PlannedReassignment> startable = startable(metadata, Set.of(1, 2, 3, 4), Set.of());
        assertThat(startable).extracting(PlannedReassignment::to).containsExactly(List.of(1, 2, 4));
        assertThat(startable(begin(metadata, startable), Set.of(1, 2, 3, 4), Set.of()))
                .isEmpty();
    }

    @Test
    void reassignmentsStalledWithoutAMajorityDoNotCountAgainstTheLimit() {
        List<List<Integer>> ofTwo = Collections.nCopies(PER_BROKER, List.of(2, 3));
        ClusterMetadata metadata =
                withTopic(withTopic(cluster(1, 2, 3, 4, 5), "a", ofTwo), "b", List.of(List.of(1, 2, 3)));
        Set<Integer> all = Set.of(1, 2, 3, 4, 5);
        metadata = drain(metadata, 3);
        metadata = begin(metadata, startable(metadata, all, Set.of()));
        assertThat(startable(metadata, all, Set.of()))
                .as("reassignments in progress use up the limit")
                .isEmpty();
        assertThat(startable(metadata, Set.of(1, 2, 4, 5), Set.of(3)))
                .extracting(PlannedReassignment::topic)
                .containsExactly("b");
    }

    @Test
    void brokerWithAFullDiskIsOnlyALastResort() {
        ClusterMetadata metadata = drain(withTopic(cluster(1, 2, 3, 4), "t", List.of(List.of(1), List.of(3))), 3);
        assertThat(ClusterReassignmentPlanner.plan(metadata, Set.of(1, 2, 3, 4), Set.of(2, 4), Set.of())
                        .moves())
                .extracting(PlannedReassignment::to)
                .containsExactly(List.of(1));
        assertThat(ClusterReassignmentPlanner.plan(metadata, Set.of(1, 2, 3, 4), Set.of(1, 2, 4), Set.of())
                        .moves())
                .extracting(PlannedReassignment::to)
                .containsExactly(List.of(2));
    }

    @Property(tries = 300)
    void resizeYieldsDistinctReplicasAndKeepsPreferredLeaders(@ForAll long seed) {
        Random random = new Random(seed);
        ClusterMetadata metadata = cluster(1, 2, 3, 4, 5, 6);
        List<Integer> brokers = new ArrayList<>(metadata.brokers().keySet());
        List<List<Integer>> partitions = new ArrayList<>();
        int before = 1 + random.nextInt(6);
        for (int i = 0; i <= random.nextInt(20); i++) {
            Collections.shuffle(brokers, random);
            partitions.add(List.copyOf(brokers.subList(0, before)));
        }
        metadata = withTopic(metadata, "t", partitions);
        Set<Integer> alive = new TreeSet<>(brokers.subList(0, 1 + random.nextInt(6)));
        int after = 1 + random.nextInt(alive.size());
        List<List<Integer>> resized = ClusterReassignmentPlanner.resized(
                metadata, alive, Set.of(), metadata.topic("t").orElseThrow(), after);
        assertThat(resized).hasSameSizeAs(partitions);
        for (int i = 0; i < resized.size(); i++) {
            List<Integer> was = partitions.get(i);
            List<Integer> is = resized.get(i);
            assertThat(is).hasSize(after).doesNotHaveDuplicates();
            assertThat(after < before ? was : is).containsAll(after < before ? is : was);
            if (alive.contains(was.get(0))) {
                assertThat(is).startsWith(was.get(0));
            }
            if (is.stream().anyMatch(broker -> !alive.contains(broker))) {
                assertThat(is)
                        .as("no live replica was removed while a dead one was kept")
                        .containsAll(was.stream().filter(alive::contains).toList());
            }
        }
    }

    @Test
    void replicaOnAFullDiskIsRemovedFirst() {
        ClusterMetadata metadata = withTopic(cluster(1, 2, 3), "t", List.of(List.of(1, 2, 3)));
        TopicMetadata topic = metadata.topic("t").orElseThrow();
        assertThat(ClusterReassignmentPlanner.resized(metadata, Set.of(1, 2, 3), Set.of(), topic, 2))
                .containsExactly(List.of(1, 2));
        assertThat(ClusterReassignmentPlanner.resized(metadata, Set.of(1, 2, 3), Set.of(2), topic, 2))
                .containsExactly(List.of(1, 3));
    }

    @Test
    void partitionIsBlockedIfNoBrokerCanReplaceTheDrainingOne() {
        ClusterMetadata metadata = drain(withTopic(cluster(1, 2, 3), "t", List.of(List.of(1, 2, 3))), 3);
        ClusterReassignmentPlanner.Plan plan =
                ClusterReassignmentPlanner.plan(metadata, Set.of(1, 2, 3), Set.of(), Set.of());
        assertThat(plan.moves()).isEmpty();
        assertThat(plan.blocked())
                .containsExactly(new ClusterReassignmentPlanner.BlockedPartition(
                        "t-0",
                        "3 replicas are needed, but no broker can replace broker 3; add a broker, or run"
                                + " 'millrace topic reassign TOPIC --replication-factor 2'"));
    }

    @Test
    void partitionWithoutALiveMajorityIsBlocked() {
        ClusterMetadata metadata = withTopic(cluster(1, 2, 3), "t", List.of(List.of(1, 2)));
        ClusterReassignmentPlanner.Plan plan =
                ClusterReassignmentPlanner.plan(metadata, Set.of(1, 3), Set.of(), Set.of(2));
        assertThat(plan.moves()).isEmpty();
        assertThat(plan.blocked())
                .containsExactly(
                        new ClusterReassignmentPlanner.BlockedPartition("t-0", "a majority of its replicas is down"));
    }

    @Test
    void replicasOfALostBrokerAreReplacedUnlessItReturnsFirst() {
        ClusterMetadata metadata = withTopic(cluster(1, 2, 3, 4), "t", List.of(List.of(1, 2, 3)));
        List<PlannedReassignment> moves = startable(metadata, Set.of(1, 2, 4), Set.of(3));
        assertThat(moves)
                .extracting(PlannedReassignment::toString)
                .containsExactly("t-0 from 1,2,3 to 1,2,4: broker 3 is lost");
        ClusterMetadata reassigning = begin(metadata, moves);
        assertThat(startable(reassigning, Set.of(1, 2, 4), Set.of(3)))
                .as("in progress")
                .isEmpty();
        assertThat(startable(reassigning, Set.of(1, 2, 4), Set.of()))
                .as("not back yet")
                .isEmpty();

        List<PlannedReassignment> rollbacks = startable(reassigning, Set.of(1, 2, 3, 4), Set.of());
        assertThat(rollbacks)
                .extracting(PlannedReassignment::toString)
                .containsExactly("t-0 from 1,2,4 to 1,2,3: broker 3 is back");
        assertThat(startable(begin(reassigning, rollbacks), Set.of(1, 2, 3, 4), Set.of()))
                .isEmpty();
        assertThat(startable(complete(reassigning, moves.get(0)), Set.of(1, 2, 3, 4), Set.of()))
                .as("too late")
                .isEmpty();
    }

    @Test
    void undrainingRevertsReassignmentsInProgress() {
        ClusterMetadata metadata =
                drain(withTopic(cluster(1, 2, 3, 4), "t", List.of(List.of(1, 2, 3), List.of(3, 1, 2))), 3);
        List<PlannedReassignment> moves = startable(metadata, Set.of(1, 2, 3, 4), Set.of());
        assertThat(moves).hasSize(2);
        ClusterMetadata reassigning = complete(begin(metadata, moves), moves.get(0));
        assertThat(startable(reassigning, Set.of(1, 2, 3, 4), Set.of()))
                .as("in progress")
                .isEmpty();

        ClusterMetadata undrained = apply(reassigning, new MetadataCommand.SetBrokerState(1, 3, BrokerState.ACTIVE));
        List<PlannedReassignment> rollbacks = startable(undrained, Set.of(1, 2, 3, 4), Set.of());
        assertThat(rollbacks)
                .extracting(PlannedReassignment::toString)
                .containsExactly("t-1 from 4,1,2 to 3,1,2: broker 3 is no longer draining");
        assertThat(startable(begin(undrained, rollbacks), Set.of(1, 2, 3, 4), Set.of()))
                .isEmpty();
    }

    @Test
    void requestedReassignmentIsNotReverted() {
        ClusterMetadata metadata = withTopic(cluster(1, 2, 3), "t", List.of(List.of(1)));
        ClusterMetadata reassigning = apply(
                metadata,
                new MetadataCommand.ReassignPartitions(
                        1,
                        List.of(new MetadataCommand.PartitionTarget(
                                "t", 5, 0, List.of(2), ReassignmentCause.REQUESTED))));
        assertThat(startable(reassigning, Set.of(1, 2, 3), Set.of())).isEmpty();
    }

    @Test
    void reassignmentToALostBrokerIsRedirected() {
        ClusterMetadata metadata = drain(withTopic(cluster(1, 2, 3, 4), "t", List.of(List.of(1, 2))), 2);
        ClusterMetadata reassigning = begin(metadata, startable(metadata, Set.of(1, 2, 3, 4), Set.of()));
        assertThat(reassigning.topic("t").orElseThrow().targetReplicas(0)).containsExactly(1, 3);
        assertThat(startable(reassigning, Set.of(1, 2, 4), Set.of(3)))
                .extracting(PlannedReassignment::to)
                .containsExactly(List.of(1, 4));
    }

    @Test
    void replicasStayInDifferentRacksIfThereAreEnough() {
        ClusterMetadata metadata = cluster();
        for (int broker = 1; broker <= 6; broker++) {
            metadata = apply(
                    metadata,
                    new MetadataCommand.RegisterBroker(
                            1, Optional.empty(), Optional.empty(), inRack(broker, broker % 3)));
        }
        metadata = drain(withTopic(metadata, "t", List.of(List.of(1, 2, 3), List.of(4, 5, 6), List.of(4, 5, 3))), 2);
        assertThat(ClusterReassignmentPlanner.plan(metadata, Set.of(1, 2, 3, 4, 5, 6), Set.of(), Set.of())
                        .moves())
                .extracting(PlannedReassignment::to)
                .as("broker 5 is in broker 2's rack, although other brokers have fewer replicas")
                .containsExactly(List.of(1, 5, 3));
    }

    private static BrokerRegistration inRack(int broker, int rack) {
        return Samples.broker(broker, "d" + broker, Optional.of("rack-" + rack), 1);
    }

    /**
     * A broker is drained or lost, and reassignments complete in random order. In the end no replica remains on that
     * broker unless it is blocked.
     */
    @Property(tries = 300)
    void reassignmentsAreBoundedPreferTheEmptiestBrokerAndTerminate(@ForAll long seed) {
        Random random = new Random(seed);
        int brokers = 4 + random.nextInt(4);
        Set<Integer> all = new TreeSet<>();
        for (int broker = 1; broker <= brokers; broker++) {
            all.add(broker);
        }
        ClusterMetadata metadata =
                cluster(all.stream().mapToInt(Integer::intValue).toArray());
        for (int topic = 0; topic < 3; topic++) {
            metadata = withTopic(
                    metadata,
                    "t" + topic,
                    Placement.place(
                            metadata, all, ReplicaWeights.UNIFORM, 1 + random.nextInt(10), 1 + random.nextInt(3)));
        }
        int gone = 1 + random.nextInt(brokers);
        boolean isLost = random.nextBoolean();
        Set<Integer> lost = isLost ? Set.of(gone) : Set.of();
        Set<Integer> alive = new TreeSet<>(all);
        alive.removeAll(lost);
        metadata = isLost ? metadata : drain(metadata, gone);
        List<Integer> stay = new ArrayList<>(all);
        stay.remove(Integer.valueOf(gone));

        Set<ClusterReassignmentPlanner.BlockedPartition> blocked = new HashSet<>(
                ClusterReassignmentPlanner.plan(metadata, alive, Set.of(), lost).blocked());
        List<PlannedReassignment> pending = new ArrayList<>();
        for (int round = 0; round < 200; round++) {
            ClusterReassignmentPlanner.Plan plan = ClusterReassignmentPlanner.plan(metadata, alive, Set.of(), lost);
            assertThat(ClusterReassignmentPlanner.plan(metadata, alive, Set.of(), lost))
                    .isEqualTo(plan);
            checkThatEachGoesToTheEmptiest(metadata, plan.moves(), new TreeSet<>(stay));
            List<PlannedReassignment> startable =
                    new ReassignmentWindow(new ClusterLoad(), PER_BROKER, 0).startable(plan.moves(), metadata, alive);
            for (PlannedReassignment move : startable) {
                assertThat(move.to())
                        .doesNotHaveDuplicates()
                        .hasSameSizeAs(move.from())
                        .doesNotContain(gone);
                assertThat(alive).containsAll(move.to());
            }
            metadata = begin(metadata, startable);
            pending.addAll(startable);
            assertThat(inProgressCounts(metadata).values()).allMatch(count -> count <= PER_BROKER);
            if (pending.isEmpty()) {
                break;
            }
            Collections.shuffle(pending, random);
            metadata = complete(metadata, pending.remove(0));
        }
        assertThat(pending).isEmpty();
        if (blocked.isEmpty()) {
            assertThat(metadata.replicasOn(gone)).isZero();
        }
        for (TopicMetadata topic : metadata.topics().values()) {
            for (int partition = 0; partition < topic.partitionCount(); partition++) {
                assertThat(topic.replicas(partition)).doesNotHaveDuplicates();
            }
        }
    }

    /**
     * Checks that each replica goes to a broker with the fewest replicas of the topic, and then in total, among those that do not host the partition.
     */
    private static void checkThatEachGoesToTheEmptiest(
            ClusterMetadata metadata, List<PlannedReassignment> moves, Set<Integer> candidates) {
        Map<Integer, Integer> replicas = ClusterReassignmentPlanner.targetReplicaCounts(metadata);
        Map<String, Map<Integer, Integer>> byTopic = new TreeMap<>();
        for (PlannedReassignment move : moves) {
            Map<Integer, Integer> ofTopic = byTopic.computeIfAbsent(move.topic(), name -> {
                TopicMetadata topic = metadata.topic(name).orElseThrow();
                return IntStream.range(0, topic.partitionCount())
                        .mapToObj(topic::targetReplicas)
                        .flatMap(List::stream)
                        .collect(Collectors.toMap(id -> id, id -> 1, Integer::sum));
            });
            ToIntFunction<Integer> rank = id -> 1_000 * ofTopic.getOrDefault(id, 0) + replicas.getOrDefault(id, 0);
            for (int position = 0; position < move.to().size(); position++) {
                int left = move.from().get(position);
                int taken = move.to().get(position);
                if (left != taken) {
                    assertThat(candidates.stream()
                                    .filter(broker -> !move.from().contains(broker))
                                    .map(rank::applyAsInt))
                            .as("%s", move)
                            .allMatch(count -> count >= rank.applyAsInt(taken));
                    ofTopic.merge(left, -1, Integer::sum);
                    ofTopic.merge(taken, 1, Integer::sum);
                    replicas.merge(left, -1, Integer::sum);
                    replicas.merge(taken, 1, Integer::sum);
                }
            }
        }
    }

    private static Map<Integer, Integer> inProgressCounts(ClusterMetadata metadata) {
        Map<Integer, Integer> count = new java.util.TreeMap<>();
        for (TopicMetadata topic : metadata.topics().values()) {
            topic.reassignments()
                    .forEach((partition, known) -> known.target().ifPresent(target -> {
                        Set<Integer> brokers = new TreeSet<>(target);
                        brokers.addAll(topic.replicas(partition));
                        brokers.removeIf(broker -> target.contains(broker)
                                && topic.replicas(partition).contains(broker));
                        brokers.forEach(broker -> count.merge(broker, 1, Integer::sum));
                    }));
        }
        return count;
    }

    @Test
    void internalTopicGrowsToThreeReplicasOnceThereAreThreeBrokers() {
        ClusterMetadata small = Samples.apply(
                Samples.apply(Samples.cluster(1, 2, 3), Samples.createTopic(1, "__groups", 1, List.of(List.of(1)))),
                Samples.createTopic(1, "orders", 1, List.of(List.of(1))));

        assertThat(ClusterReassignmentPlanner.plan(small, Set.of(1, 2), Set.of(), Set.of())
                        .moves())
                .isEmpty();
        assertThat(ClusterReassignmentPlanner.plan(small, Set.of(1, 2, 3), Set.of(), Set.of())
                        .moves())
                .singleElement()
                .satisfies(move -> {
                    assertThat(move.topic()).isEqualTo("__groups");
                    assertThat(move.to()).containsExactly(1, 2, 3);
                    assertThat(move.cause()).isEqualTo(ReassignmentCause.CLUSTER_GROWTH);
                });
    }

    @Test
    void drainsShrinkAnInternalTopicButNotThatOfAUser() {
        List<List<Integer>> everywhere = List.of(List.of(2, 1, 3));
        Set<Integer> all = Set.of(1, 2, 3);
        ClusterMetadata three = withTopic(withTopic(cluster(1, 2, 3), "__groups", everywhere), "orders", everywhere);

        ClusterReassignmentPlanner.Plan plan =
                ClusterReassignmentPlanner.plan(drain(drain(three, 2), 3), all, Set.of(), Set.of());

        assertThat(plan.moves()).extracting(PlannedReassignment::to).containsExactly(List.of(1));
        assertThat(plan.blocked()).isNotEmpty().allSatisfy(blocked -> {
            assertThat(blocked.partition()).isEqualTo("orders-0");
            assertThat(blocked.reason()).contains("--replication-factor 1");
        });
        assertThat(ClusterReassignmentPlanner.plan(drain(three, 3), Set.of(2, 3), Set.of(), Set.of())
                        .moves())
                .as("the remaining replicas would have no majority")
                .isEmpty();
        assertThat(ClusterReassignmentPlanner.plan(three, Set.of(1, 2), Set.of(), Set.of(3))
                        .moves())
                .as("a lost broker")
                .isEmpty();
    }

    @Test
    void internalTopicInOneRackIsSpreadOnceThreeRacksAreAvailable() {
        List<List<Integer>> oneRack = List.of(List.of(1, 2, 3), List.of(2, 3, 1));
        ClusterMetadata metadata =
                withTopic(withTopic(Samples.withRacks(cluster(), "aaabbcc"), "__groups", oneRack), "orders", oneRack);
        Set<Integer> all = metadata.brokers().keySet();
        assertThat(startable(metadata, Set.of(1, 2, 3, 4, 5), Set.of())).isEmpty();
        assertThat(startable(metadata, Set.of(1, 2, 4, 5, 6, 7), Set.of())).isEmpty();
        assertThat(ClusterReassignmentPlanner.plan(metadata, all, Set.of(6, 7), Set.of())
                        .moves())
                .isEmpty();

        List<PlannedReassignment> moves = startable(metadata, all, Set.of());
        assertThat(moves).extracting(PlannedReassignment::to).containsExactly(List.of(1, 4, 6), List.of(2, 5, 7));
        assertThat(startable(complete(begin(metadata, moves), moves.get(0)), all, Set.of()))
                .isEmpty();
    }
}
