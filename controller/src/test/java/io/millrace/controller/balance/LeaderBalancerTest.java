package io.millrace.controller.balance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.millrace.controller.Samples;
import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.ReassignmentCause;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;

class LeaderBalancerTest {
    private static final long MINUTE = 60_000;
    private static final BalancerSettings SETTINGS = new BalancerSettings(0.15, 3, 30_000, 5 * MINUTE, 15_000);
    private static final BalanceHistory CALM = BalanceHistory.begunAt(0);

    private static LeaderBalancer.Plan plan(Situation situation) {
        return LeaderBalancer.plan(situation, CALM, SETTINGS);
    }

    private static double sumOfSquares(Collection<Double> carried) {
        return carried.stream().mapToDouble(each -> each * each).sum();
    }

    // Balancing

    @Example
    void balancedLeadersAreNotTransferred() {
        assertThat(plan(new SimulatedLeaders(3, 12, 3).situation(id -> 0)).moves())
                .isEmpty();
    }

    @Example
    void leadershipReturnsToThePreferredLeaderInBatchesAfterARestart() {
        SimulatedLeaders cluster = new SimulatedLeaders(3, 24, 3);
        cluster.restart(2);
        LeaderBalancer.Plan first = plan(cluster.situation(id -> 0));
        assertThat(first.moves())
                .hasSize(3)
                .allMatch(move -> move.to() == 2 && cluster.topic().preferredLeader(move.partition()) == 2);
        assertThat(first.moves().get(0).reason())
                .isEqualTo("broker 1 is at 150% of the mean load, broker 2 at 0% (preferred leader)");

        LeaderBalancer.Plan byHand = LeaderBalancer.plan(cluster.situation(id -> 0), CALM, SETTINGS.byHand());
        byHand.moves().forEach(cluster::take);
        assertThat(cluster.leaderCounts()).isEqualTo(Map.of(1, 8, 2, 8, 3, 8));
        assertThat(cluster.leaders).allSatisfy((id, leader) -> assertThat(leader)
                .isEqualTo(cluster.topic().preferredLeader(id.partition())));
    }

    @Example
    void busyPartitionsWeighMoreThanIdleOnes() {
        SimulatedLeaders cluster = new SimulatedLeaders(3, 12, 3);
        List<PartitionId> onOne = cluster.partitions().stream()
                .filter(id -> cluster.leaders.getOrDefault(id, 0) == 1)
                .toList();
        Set<PartitionId> busy = Set.copyOf(onOne.subList(0, 3));
        LeaderBalancer.Plan plan = plan(cluster.situation(id -> busy.contains(id) ? 20_000_000 : 0));
        assertThat(plan.moves()).isNotEmpty().first().satisfies(move -> {
            assertThat(move.from()).isEqualTo(1);
            assertThat(busy).contains(move.id());
        });
        assertThat(plan.carried().get(1)).isGreaterThan(1.5);
        assertThat(plan.carriedAfter().values()).allMatch(carried -> Math.abs(carried - 1) < 0.15);
    }

    @Example
    void hotPartitionIsNotTransferredIfThatOnlyMovesTheImbalance() {
        SimulatedLeaders cluster = new SimulatedLeaders(3, 3, 3);
        assertThat(plan(cluster.situation(id -> id.partition() == 0 ? 50_000_000 : 0))
                        .moves())
                .isEmpty();
    }

    @Example
    void transferredPartitionHasACooldown() {
        SimulatedLeaders cluster = new SimulatedLeaders(3, 12, 3);
        cluster.restart(2);
        BalanceHistory history = CALM;
        for (PartitionId id : cluster.partitions()) {
            history = history.withMoved(id, cluster.nowMillis - 1);
        }
        assertThat(LeaderBalancer.plan(cluster.situation(id -> 0), history, SETTINGS)
                        .moves())
                .isEmpty();
        cluster.nowMillis += SETTINGS.stayMillis();
        assertThat(LeaderBalancer.plan(cluster.situation(id -> 0), history, SETTINGS)
                        .moves())
                .hasSize(3);
    }

    @Example
    void replicaBeingRemovedGetsNoLeadership() {
        SimulatedLeaders cluster = new SimulatedLeaders(4, 12, 3);
        cluster.restart(2);
        Situation now = cluster.situation(id -> 0);
        List<MetadataCommand.PartitionTarget> targets = new ArrayList<>();
        for (PartitionId id : cluster.partitions()) {
            List<Integer> replicas = cluster.topic().replicas(id.partition());
            if (replicas.contains(2)) {
                int other = cluster.alive.stream()
                        .filter(broker -> !replicas.contains(broker))
                        .findFirst()
                        .orElseThrow();
                List<Integer> target = replicas.stream()
                        .map(broker -> broker == 2 ? other : broker)
                        .toList();
                targets.add(new MetadataCommand.PartitionTarget(
                        SimulatedLeaders.TOPIC, id.topicId(), id.partition(), target, ReassignmentCause.REQUESTED));
            }
        }
        Situation leaving = new Situation(
                Samples.apply(cluster.metadata, new MetadataCommand.ReassignPartitions(1, targets)),
                now.alive(),
                Set.of(),
                now.reports(),
                now.nowMillis());

        assertThat(plan(now).moves()).isNotEmpty().allMatch(move -> move.to() == 2);
        assertThat(plan(leaving).moves()).noneMatch(move -> move.to() == 2);
    }

    @Example
    void brokerWithTwiceTheCapacityLeadsTwiceAsMany() {
        SimulatedLeaders cluster = new SimulatedLeaders(3, 12, 3);
        Situation now = cluster.situation(id -> 0);
        BrokerRegistration strong = Samples.withCapacity(3, 2);
        Situation uneven = new Situation(
                Samples.apply(
                        cluster.metadata,
                        new MetadataCommand.RegisterBroker(1, Optional.empty(), Optional.empty(), strong)),
                now.alive(),
                Set.of(),
                now.reports(),
                now.nowMillis());

        LeaderBalancer.plan(uneven, CALM, SETTINGS.byHand()).moves().forEach(cluster::take);

        assertThat(cluster.leaderCounts()).isEqualTo(Map.of(1, 3, 2, 3, 3, 6));
    }

    @Example
    void drainingBrokerGetsNoLeadership() {
        SimulatedLeaders cluster = new SimulatedLeaders(3, 12, 3);
        cluster.restart(2);
        Situation now = cluster.situation(id -> 0);
        Situation draining = new Situation(now.metadata(), now.alive(), Set.of(2), now.reports(), now.nowMillis());
        assertThat(plan(draining).moves()).allMatch(move -> move.to() != 2);
        assertThat(plan(draining).carried()).containsOnlyKeys(1, 3);
    }

    @Example
    void brokerWithAFullDiskIsExcludedFromBalancing() {
        SimulatedLeaders cluster = new SimulatedLeaders(3, 12, 3);
        cluster.restart(2);
        cluster.full.add(2);
        assertThat(plan(cluster.situation(id -> 0)).moves()).isEmpty();
        assertThat(plan(cluster.situation(id -> 0)).carried()).containsOnlyKeys(1, 3);

        cluster.full.clear();
        assertThat(plan(cluster.situation(id -> 0)).moves()).isNotEmpty().allMatch(move -> move.to() == 2);
    }

    // Blocking conditions

    @Example
    void nothingIsTransferredDuringAFault() {
        SimulatedLeaders cluster = new SimulatedLeaders(3, 12, 3);
        cluster.restart(2);
        Situation now = cluster.situation(id -> 0);

        Situation away =
                new Situation(now.metadata(), new TreeSet<>(Set.of(1, 3)), Set.of(), now.reports(), now.nowMillis());
        assertThat(plan(away).obstacle()).contains("broker 2 cannot be reached");

        TreeMap<Integer, LoadReport> withoutOne = new TreeMap<>(now.reports());
        withoutOne.remove(3);
        Situation silent = new Situation(now.metadata(), now.alive(), Set.of(), withoutOne, now.nowMillis());
        assertThat(plan(silent).obstacle()).contains("broker 3 has not reported its load recently");
        Situation later = new Situation(
                now.metadata(),
                now.alive(),
                Set.of(),
                now.reports(),
                now.nowMillis() + SETTINGS.reportAgeMillisMax() + 1);
        assertThat(plan(later).obstacle()).contains("broker 1 has not reported its load recently");

        assertThat(LeaderBalancer.plan(now, CALM.withBrokersChanged(now.nowMillis() - 29_999), SETTINGS)
                        .obstacle())
                .contains("a broker joined or left recently");
        assertThat(LeaderBalancer.plan(now, CALM.withMoved(new PartitionId(99, 0), now.nowMillis()), SETTINGS)
                        .obstacle())
                .contains("broker 1 has not reported its load recently");

        cluster.leaders.remove(cluster.partitions().get(7));
        assertThat(plan(cluster.situation(id -> 0)).obstacle()).contains("partition orders-7 has no leader");
    }

    @Example
    void nothingIsTransferredWhileAReplicaIsBehind() {
        SimulatedLeaders cluster = new SimulatedLeaders(3, 3, 3);
        Situation now = cluster.situation(id -> 0);
        TreeMap<Integer, LoadReport> reports = new TreeMap<>();
        now.reports().forEach((broker, report) -> {
            List<PartitionLoad> led = report.load().topics().get(0).led().stream()
                    .map(load -> new PartitionLoad(load.partition(), 0, 1, 0, 0, 0))
                    .toList();
            reports.put(
                    broker,
                    new LoadReport(
                            new BrokerLoad(
                                    broker,
                                    false,
                                    List.of(new TopicLoad(cluster.topic().id(), led))),
                            report.receivedMillis()));
        });
        assertThat(plan(new Situation(now.metadata(), now.alive(), Set.of(), reports, now.nowMillis()))
                        .obstacle())
                .contains("a replica of partition orders-0 is behind");
    }

    // Properties

    @Property(tries = 500)
    void transfersAreBoundedValidAndImproveTheBalance(@ForAll long seed) {
        Random random = new Random(seed);
        int brokers = 1 + random.nextInt(6);
        SimulatedLeaders cluster =
                new SimulatedLeaders(brokers, 1 + random.nextInt(40), 1 + random.nextInt(Math.min(3, brokers)));
        cluster.leaders.replaceAll((id, leader) -> {
            List<Integer> replicas = cluster.topic().replicas(id.partition());
            return replicas.get(random.nextInt(replicas.size()));
        });
        Map<PartitionId, Long> load = new TreeMap<>(Comparator.comparingInt(PartitionId::partition));
        cluster.partitions().forEach(id -> load.put(id, (long) Math.exp(random.nextDouble() * 18)));
        Situation situation = cluster.situation(id -> load.getOrDefault(id, 0L));

        LeaderBalancer.Plan plan = plan(situation);

        assertThat(plan).isEqualTo(plan(situation));
        assertThat(plan.obstacle()).isEmpty();
        assertThat(plan.moves()).hasSizeLessThanOrEqualTo(SETTINGS.movesMax());
        assertThat(new HashSet<>(plan.moves().stream().map(LeaderMove::id).toList()))
                .hasSameSizeAs(plan.moves());
        double before = sumOfSquares(plan.carried().values());
        for (LeaderMove move : plan.moves()) {
            assertThat(cluster.leaders.get(move.id())).isEqualTo(move.from());
            assertThat(cluster.topic().replicas(move.partition())).contains(move.to());
            cluster.take(move);
        }
        assertThat(sumOfSquares(plan.carriedAfter().values()))
                .isLessThanOrEqualTo(plan.moves().isEmpty() ? before : before - 1e-9);
        // The predicted loads match the actual ones.
        LeaderBalancer.Plan next = plan(cluster.situation(id -> load.getOrDefault(id, 0L)));
        plan.carriedAfter()
                .forEach((broker, carried) ->
                        assertThat(next.carried().get(broker)).isCloseTo(carried, within(1e-6)));
    }

    /**
     * Simulates 30 minutes with a cycle every ten seconds. The load is skewed and noisy, and shifts after ten minutes.
     * One broker restarts after two minutes.
     */
    @Property(tries = 100)
    void balancingConvergesUnderNoisyShiftingLoad(@ForAll long seed) {
        Random random = new Random(seed);
        SimulatedLeaders cluster = new SimulatedLeaders(3 + random.nextInt(3), 20 + random.nextInt(60), 3);
        Map<PartitionId, Double> mean = new HashMap<>();
        skew(cluster, mean, random);
        BalanceHistory history = BalanceHistory.begunAt(cluster.nowMillis);
        Map<PartitionId, List<Long>> moved = new HashMap<>();
        List<Long> moves = new ArrayList<>();
        long begunMillis = cluster.nowMillis;
        for (int cycle = 1; cycle <= 180; cycle++) {
            cluster.nowMillis += 10_000;
            if (cycle == 12) {
                cluster.restart(2);
                history = history.withBrokersChanged(cluster.nowMillis);
            } else if (cycle == 60) {
                skew(cluster, mean, random);
            }
            // The noise that remains after smoothing over 30 seconds.
            Situation now =
                    cluster.situation(id -> Math.round(mean.getOrDefault(id, 0.0) * (0.9 + 0.2 * random.nextDouble())));
            LeaderBalancer.Plan plan = LeaderBalancer.plan(now, history, SETTINGS);
            history = plan.history();
            for (LeaderMove move : plan.moves()) {
                cluster.take(move);
                history = history.withMoved(move.id(), cluster.nowMillis - 1);
                moved.computeIfAbsent(move.id(), id -> new ArrayList<>()).add(cluster.nowMillis);
                moves.add(cluster.nowMillis - begunMillis);
            }
        }
        // Noise that crosses the threshold may cause a few transfers. Oscillation would cause many more.
        assertThat(moves.stream().filter(at -> at > 20 * MINUTE))
                .as("transfers in the last ten minutes")
                .hasSizeLessThanOrEqualTo(2 * SETTINGS.movesMax());
        assertThat(moved.values()).as("transfer times of each partition").allMatch(times -> {
            for (int i = 1; i < times.size(); i++) {
                if (times.get(i) - times.get(i - 1) < SETTINGS.stayMillis()) {
                    return false;
                }
            }
            return times.size() <= 5;
        });
        assertThat(evenOrNothingWouldHelp(cluster, mean)).as("balanced at the end").isTrue();
    }

    /**
     * Returns whether the cluster is balanced, or every transfer would leave the target about as loaded as the source
     * was.
     */
    private static boolean evenOrNothingWouldHelp(SimulatedLeaders cluster, Map<PartitionId, Double> load) {
        double all = load.values().stream().mapToDouble(Double::doubleValue).sum();
        Map<PartitionId, Double> weights = new HashMap<>();
        load.forEach((id, bytes) -> weights.put(id, 1.0 / load.size() + bytes / all));
        Map<Integer, Double> carried = new TreeMap<>();
        cluster.alive.forEach(broker -> carried.put(broker, 0.0));
        cluster.leaders.forEach((id, leader) -> carried.merge(leader, weights.getOrDefault(id, 0.0), Double::sum));
        double mean = 2.0 / carried.size();
        return carried.values().stream().allMatch(each -> Math.abs(each - mean) <= SETTINGS.threshold() * mean)
                || cluster.partitions().stream().allMatch(id -> {
                    double giver = carried.getOrDefault(cluster.leaders.getOrDefault(id, 0), 0.0);
                    return cluster.topic().replicas(id.partition()).stream()
                            .mapToDouble(broker -> carried.getOrDefault(broker, 0.0) + weights.getOrDefault(id, 0.0))
                            .allMatch(taker -> taker > giver - 0.1 * mean);
                });
    }

    /** Assigns most of the load to a few partitions. */
    private static void skew(SimulatedLeaders cluster, Map<PartitionId, Double> mean, Random random) {
        List<PartitionId> order = new ArrayList<>(cluster.partitions());
        Collections.shuffle(order, random);
        for (int rank = 0; rank < order.size(); rank++) {
            mean.put(order.get(rank), 10_000_000.0 / (rank + 1));
        }
    }
}
