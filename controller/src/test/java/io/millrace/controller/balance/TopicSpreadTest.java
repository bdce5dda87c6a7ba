package io.millrace.controller.balance;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.Samples;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.placement.Placement;
import io.millrace.controller.placement.ReplicaBalancer;
import io.millrace.controller.placement.ReplicaWeights;
import io.millrace.protocol.TopicName;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that placement and both kinds of balancing spread each topic over three brokers. */
class TopicSpreadTest {
    private static final Set<Integer> BROKERS = Set.of(1, 2, 3);

    private ClusterMetadata metadata = Samples.cluster(1, 2, 3);

    private void create(String name, List<List<Integer>> replicas) {
        metadata = Samples.apply(
                metadata, Samples.createTopic(1, name, replicas.get(0).size(), replicas));
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3})
    void brokerWithFewPartitionsGetsOnlyItsShareOfEachNewTopic(int factor) {
        create("old", Placement.place(metadata, Set.of(1, 2), ReplicaWeights.UNIFORM, 12, 1));
        for (int i = 0; i < 16; i++) {
            List<List<Integer>> placed = Placement.place(metadata, BROKERS, ReplicaWeights.UNIFORM, 3, factor);
            create("new" + i, placed);

            assertThat(placed).extracting(replicas -> replicas.get(0)).containsExactlyInAnyOrder(1, 2, 3);
            assertThat(placed.stream().flatMap(List::stream).filter(id -> id == 3))
                    .hasSize(factor);
        }
    }

    @Test
    void addedPartitionsGoToTheBrokersThatLackTheTopic() {
        create("old", List.of(List.of(2), List.of(2), List.of(3), List.of(3)));

        assertThat(Placement.place(metadata, BROKERS, ReplicaWeights.UNIFORM, List.of(List.of(1)), 2, 1))
                .containsExactlyInAnyOrder(List.of(2), List.of(3));
    }

    /** The brokers' totals are even from the start. */
    @ParameterizedTest
    @ValueSource(ints = {1, 3})
    void rebalanceSpreadsTopicsThatAreEachOnOneBroker(int factor) {
        createConcentratedTopics(factor);
        for (int round = 0; round < 10; round++) {
            for (var move : ReplicaBalancer.plan(metadata, BROKERS, Set.of(), ReplicaWeights.UNIFORM, 100)
                    .moves()) {
                Map<String, List<List<Integer>>> all = new TreeMap<>();
                metadata.topics().forEach((name, topic) -> all.put(name, new ArrayList<>(topic.partitions())));
                Objects.requireNonNull(all.get(move.topic())).set(move.partition(), move.to());
                metadata = Samples.cluster(1, 2, 3);
                all.forEach(this::create);
            }
        }
        assertThat(metadata.topics().values())
                .allSatisfy(topic -> assertThat(topic.partitions())
                        .extracting(replicas -> replicas.get(0))
                        .containsExactlyInAnyOrder(1, 2, 3));
    }

    @Test
    void leaderBalancingSpreadsTopicsThatAreEachLedByOneBroker() {
        createConcentratedTopics(3);
        assertThat(balanceLeaders().values()).allSatisfy(ids -> assertThat(ids).containsExactlyInAnyOrder(1, 2, 3));
    }

    @Test
    void coordinatorsStayWhileTheTotalsAreEven() {
        List<String> topics = List.of(TopicName.SHARES, TopicName.GROUPS, TopicName.TRANSACTIONS);
        for (int id = 1; id <= 3; id++) {
            create(topics.get(id - 1), Collections.nCopies(3, List.of(id, id % 3 + 1, (id + 1) % 3 + 1)));
        }
        assertThat(balanceLeaders().values())
                .containsExactlyInAnyOrder(List.of(1, 1, 1), List.of(2, 2, 2), List.of(3, 3, 3));
    }

    /** Returns the leaders of each topic after one plan. At first, one broker leads its three partitions. */
    private Map<String, List<Integer>> balanceLeaders() {
        TreeMap<Integer, LoadReport> reports = new TreeMap<>();
        Map<String, List<Integer>> leaders = new HashMap<>();
        for (TopicMetadata topic : metadata.topics().values()) {
            int leader = topic.preferredLeader(0);
            var idle = List.of(0, 1, 2).stream()
                    .map(number -> new PartitionLoad(number, 0, 0, 0, 0, 0))
                    .toList();
            reports.put(
                    leader,
                    new LoadReport(new BrokerLoad(leader, false, List.of(new TopicLoad(topic.id(), idle))), 1_000_000));
            leaders.put(topic.name(), new ArrayList<>(List.of(leader, leader, leader)));
        }
        var input = new BalancerInput(metadata, new TreeSet<>(BROKERS), Set.of(), reports, 1_000_000);

        LeaderBalancer.plan(input, BalanceHistory.startedAt(0), new BalancerSettings(0.15, 100, 0, 0, 15_000))
                .moves()
                .forEach(move ->
                        Objects.requireNonNull(leaders.get(move.topic())).set(move.partition(), move.to()));
        return leaders;
    }

    private void createConcentratedTopics(int factor) {
        for (int id = 1; id <= 3; id++) {
            List<Integer> replicas = List.of(id, id % 3 + 1, (id + 1) % 3 + 1).subList(0, factor);
            create("topic" + id, List.of(replicas, replicas, replicas));
        }
    }
}
