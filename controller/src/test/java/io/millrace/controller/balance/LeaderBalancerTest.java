package io.millrace.controller.balance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.millrace.controller.Samples;
import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.protocol.PartitionKey;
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
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Tag;

class LeaderBalancerTest {
    private static final long MINUTE = 60_000;
    private static final BalancerSettings SETTINGS = new BalancerSettings(0.15, 3, 30_000, 5 * MINUTE, 15_000);
    private static final BalanceHistory SETTLED = BalanceHistory.startedAt(0);

    private static LeaderBalancer.Plan plan(BalancerInput input) {
        return LeaderBalancer.plan(input, SETTLED, SETTINGS);
    }

    private static double sumOfSquares(Collection<Double> loads) {
        return loads.stream().mapToDouble(each -> each * each).sum();
    }

    // Balancing

    @Example
    void balancedLeadersAreNotTransferred() {
        assertThat(plan(new SimulatedLeaders(3, 12, 3).balancerInput(id -> 0)).moves())
                .isEmpty();
    }

    @Example
    void smallImbalanceMovesNothing() {
        SimulatedLeaders cluster = new SimulatedLeaders(3, 60, 3);
        cluster.leaders.replaceAll((id, leader) -> id.partition() < 21 ? 1 : id.partition() < 41 ? 2 : 3);
        LeaderBalancer.Plan plan = plan(cluster.balancerInput(id -> 0));
        assertThat(plan.loads().get(1)).isCloseTo(1.05, within(1e-9));
        assertThat(plan.moves()).isEmpty();
    }

    @Example
    void leadershipReturnsToThePreferredLeaderInOnePlanAfterARestart() {
        SimulatedLeaders cluster = new SimulatedLeaders(3, 24, 3);
        cluster.restart(2);
        LeaderBalancer.Plan first = plan(cluster.balancerInput(id -> 0));
        assertThat(first.moves())
                .hasSize(8)
                .allMatch(move -> move.to() == 2 && cluster.topic().preferredLeader(move.partition()) == 2);
        assertThat(first.moves().get(0).reason())
                .isEqualTo("broker 1 is at 150% of the mean load, broker 2 at 0% (preferred leader)");

        LeaderBalancer.Plan manual =
                LeaderBalancer.plan(cluster.balancerInput(id -> 0), SETTLED, SETTINGS.forManualRebalance());
        manual.moves().forEach(cluster::applyTransfer);
        assertThat(cluster.leaderCounts()).isEqualTo(Map.of(1, 8, 2, 8, 3, 8));
        assertThat(cluster.leaders)
                .allSatisfy((id, leader) ->
                        assertThat(leader).isEqualTo(cluster.topic().preferredLeader(id.partition())));
    }

    @Example
    void passivePartitionsAreNeitherCountedNorWoken() {
        SimulatedLeaders cluster = new SimulatedLeaders(3, 120, 3);
        cluster.restart(2);
        cluster.passive.addAll(cluster.partitions().subList(12, 120));
        assertThat(plan(cluster.balancerInput(id -> 0)).moves()).hasSize(4).allMatch(move -> move.partition() < 12);

        cluster.passive.addAll(cluster.partitions());
        assertThat(plan(cluster.balancerInput(id -> 0)).moves()).isEmpty();
    }

    @Example
    void busyPartitionsWeighMoreThanIdleOnes() {
        SimulatedLeaders cluster = new SimulatedLeaders(3, 12, 3);
        List<PartitionKey> onOne = cluster.partitions().stream()
                .filter(id -> cluster.leaders.getOrDefault(id, 0) == 1)
                .toList();
        Set<PartitionKey> busy = Set.copyOf(onOne.subList(0, 3));
        LeaderBalancer.Plan plan = plan(cluster.balancerInput(id -> busy.contains(id) ? 20_000_000 : 0));
        assertThat(plan.moves()).isNotEmpty().first().satisfies(move -> {
            assertThat(move.from()).isEqualTo(1);
            assertThat(busy).contains(move.id());
        });
        assertThat(plan.loads().get(1)).isGreaterThan(1.5);
        assertThat(plan.loadsAfter().values()).allMatch(loads -> Math.abs(loads - 1) < 0.15);
    }

    @Example
    void hotPartitionIsNotTransferredIfThatOnlyMovesTheImbalance() {
        SimulatedLeaders cluster = new SimulatedLeaders(3, 3, 3);
        assertThat(plan(cluster.balancerInput(id -> id.partition() == 0 ? 50_000_000 : 0))
                        .moves())
                .isEmpty();
    }

    @Example
    void transferredPartitionHasACooldown() {
        SimulatedLeaders cluster = new SimulatedLeaders(3, 12, 3);
        cluster.restart(2);
        BalanceHistory history = SETTLED;
        for (PartitionKey id : cluster.partitions()) {
            history = history.withMoved(Set.of(id), cluster.nowMillis - MINUTE);
        }
        assertThat(LeaderBalancer.plan(cluster.balancerInput(id -> 0), history, SETTINGS)
                        .moves())
                .isEmpty();
        cluster.nowMillis += SETTINGS.cooldownMillis();
        assertThat(LeaderBalancer.plan(cluster.balancerInput(id -> 0), history, SETTINGS)
                        .moves())
                .hasSize(4);
    }

    @Example
    void replicaBeingRemovedGetsNoLeadership() {
        SimulatedLeaders cluster = new SimulatedLeaders(4, 12, 3);
        cluster.restart(2);
        BalancerInput now = cluster.balancerInput(id -> 0);
        List<MetadataCommand.PartitionTarget> targets = new ArrayList<>();
        for (PartitionKey id : cluster.partitions()) {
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
        BalancerInput leaving = new BalancerInput(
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
        BalancerInput now = cluster.balancerInput(id -> 0);
        BrokerRegistration strong = Samples.withCapacity(3, 2);
        BalancerInput uneven = new BalancerInput(
                Samples.apply(
                        cluster.metadata,
                        new MetadataCommand.RegisterBroker(1, Optional.empty(), Optional.empty(), strong)),
                now.alive(),
                Set.of(),
                now.reports(),
                now.nowMillis());

        LeaderBalancer.plan(uneven, SETTLED, SETTINGS.forManualRebalance())
                .moves()
                .forEach(cluster::applyTransfer);

        assertThat(cluster.leaderCounts()).isEqualTo(Map.of(1, 3, 2, 3, 3, 6));
    }

    @Example
    void drainingBrokerGetsNoLeadership() {
        SimulatedLeaders cluster = new SimulatedLeaders(3, 12, 3);
        cluster.restart(2);
        BalancerInput now = cluster.balancerInput(id -> 0);
        BalancerInput draining =
                new BalancerInput(now.metadata(), now.alive(), Set.of(2), now.reports(), now.nowMillis());
        assertThat(plan(draining).moves()).allMatch(move -> move.to() != 2);
        assertThat(plan(draining).loads()).containsOnlyKeys(1, 3);
    }

    @Example
    void brokerWithAFullDiskIsExcludedFromBalancing() {
        SimulatedLeaders cluster = new SimulatedLeaders(3, 12, 3);
        cluster.restart(2);
        cluster.full.add(2);
        assertThat(plan(cluster.balancerInput(id -> 0)).moves()).isEmpty();
        assertThat(plan(cluster.balancerInput(id -> 0)).loads()).containsOnlyKeys(1, 3);

        cluster.full.clear();
        assertThat(plan(cluster.balancerInput(id -> 0)).moves()).isNotEmpty().allMatch(move -> move.to() == 2);
    }

    @Example
    void onlyAFewBusyPartitionsLeaveTheirPreferredLeaderInOnePlan() {
        SimulatedLeaders cluster = new SimulatedLeaders(3, 60, 3);
        BalancerInput input = cluster.balancerInput(id -> cluster.leaders.getOrDefault(id, 0) == 1 ? 5_000_000 : 0);
        assertThat(plan(input).moves()).hasSize(SETTINGS.movesMax());
    }

    @Example
    void liveBrokersAreBalancedWhileOneIsDown() {
        SimulatedLeaders cluster = new SimulatedLeaders(3, 12, 3);
        cluster.leaders.replaceAll((id, leader) -> 1);
        cluster.alive.remove(2);
        assertThat(plan(cluster.balancerInput(id -> 0)).moves()).hasSize(6).allMatch(move -> move.to() == 3);
    }

    // Blocking conditions

    @Example
    void nothingIsTransferredDuringAFault() {
        SimulatedLeaders cluster = new SimulatedLeaders(3, 12, 3);
        cluster.restart(2);
        BalancerInput now = cluster.balancerInput(id -> 0);

        TreeMap<Integer, LoadReport> withoutOne = new TreeMap<>(now.reports());
        withoutOne.remove(3);
        BalancerInput silent = new BalancerInput(now.metadata(), now.alive(), Set.of(), withoutOne, now.nowMillis());
        assertThat(plan(silent).blockedReason()).contains("broker 3 has not reported its load recently");
        BalancerInput later = new BalancerInput(
                now.metadata(),
                now.alive(),
                Set.of(),
                now.reports(),
                now.nowMillis() + SETTINGS.reportAgeMillisMax() + 1);
        assertThat(plan(later).blockedReason()).contains("broker 1 has not reported its load recently");

        assertThat(LeaderBalancer.plan(now, SETTLED.withBrokersChanged(now.nowMillis() - 29_999), SETTINGS)
                        .blockedReason())
                .contains("a broker joined or left recently");
        assertThat(LeaderBalancer.plan(
                                now, SETTLED.withMoved(Set.of(new PartitionKey(99, 0)), now.nowMillis()), SETTINGS)
                        .blockedReason())
                .contains("broker 1 has not reported its load recently");

        cluster.leaders.remove(cluster.partitions().get(7));
        assertThat(plan(cluster.balancerInput(id -> 0)).blockedReason()).contains("partition orders-7 has no leader");
    }

    @Example
    void nothingIsTransferredWhileAReplicaIsBehind() {
        SimulatedLeaders cluster = new SimulatedLeaders(3, 3, 3);
        BalancerInput now = cluster.balancerInput(id -> 0);
        TreeMap<Integer, LoadReport> reports = new TreeMap<>();
        now.reports().forEach((broker, report) -> {
            List<PartitionLoad> led = report.load().topics().get(0).partitions().stream()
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
        assertThat(plan(new BalancerInput(now.metadata(), now.alive(), Set.of(), reports, now.nowMillis()))
                        .blockedReason())
                .contains("a replica of partition orders-0 is behind");
    }

    // Properties

    @Property(tries = 500)
    void transfersAreValidAndImproveTheBalance(@ForAll long seed) {
        Random random = new Random(seed);
        int brokers = 1 + random.nextInt(6);
        SimulatedLeaders cluster =
                new SimulatedLeaders(brokers, 1 + random.nextInt(40), 1 + random.nextInt(Math.min(3, brokers)));
        cluster.leaders.replaceAll((id, leader) -> {
            List<Integer> replicas = cluster.topic().replicas(id.partition());
            return replicas.get(random.nextInt(replicas.size()));
        });
        Map<PartitionKey, Long> load = new TreeMap<>(Comparator.comparingInt(PartitionKey::partition));
        cluster.partitions().forEach(id -> load.put(id, (long) Math.exp(random.nextDouble() * 18)));
        BalancerInput input = cluster.balancerInput(id -> load.getOrDefault(id, 0L));

        LeaderBalancer.Plan plan = plan(input);

        assertThat(plan).isEqualTo(plan(input));
        assertThat(plan.blockedReason()).isEmpty();

        assertThat(new HashSet<>(plan.moves().stream().map(LeaderMove::id).toList()))
                .hasSameSizeAs(plan.moves());
        double before = sumOfSquares(plan.loads().values());
        for (LeaderMove move : plan.moves()) {
            assertThat(cluster.leaders.get(move.id())).isEqualTo(move.from());
            assertThat(cluster.topic().replicas(move.partition())).contains(move.to());
            cluster.applyTransfer(move);
        }
        assertThat(sumOfSquares(plan.loadsAfter().values()))
                .isLessThanOrEqualTo(plan.moves().isEmpty() ? before : before - 1e-9);
        // The predicted loads match the actual ones.
        LeaderBalancer.Plan next = plan(cluster.balancerInput(id -> load.getOrDefault(id, 0L)));
        plan.loadsAfter()
                .forEach((broker, loads) -> assertThat(next.loads().get(broker)).isCloseTo(loads, within(1e-6)));
    }

    /**
     * Simulates 30 minutes with a cycle every ten seconds. The load is skewed and noisy, and shifts after ten minutes.
     * One broker restarts after two minutes.
     */
    @Property(tries = 100)
    @Tag("slow")
    void balancingConvergesUnderNoisyShiftingLoad(@ForAll long seed) {
        Random random = new Random(seed);
        SimulatedLeaders cluster = new SimulatedLeaders(3 + random.nextInt(3), 20 + random.nextInt(60), 3);
        Map<PartitionKey, Double> mean = new HashMap<>();
        skew(cluster, mean, random);
        BalanceHistory history = BalanceHistory.startedAt(cluster.nowMillis);
        Map<PartitionKey, List<Long>> moved = new HashMap<>();
        List<Long> moves = new ArrayList<>();
        long startMillis = cluster.nowMillis;
        for (int cycle = 1; cycle <= 180; cycle++) {
            cluster.nowMillis += 10_000;
            if (cycle == 12) {
                cluster.restart(2);
                history = history.withBrokersChanged(cluster.nowMillis);
            } else if (cycle == 60) {
                skew(cluster, mean, random);
            }
            // The noise that remains after smoothing over 30 seconds.
            BalancerInput now = cluster.balancerInput(
                    id -> Math.round(mean.getOrDefault(id, 0.0) * (0.9 + 0.2 * random.nextDouble())));
            LeaderBalancer.Plan plan = LeaderBalancer.plan(now, history, SETTINGS);
            history = plan.history();
            for (LeaderMove move : plan.moves()) {
                cluster.applyTransfer(move);
                history = history.withMoved(Set.of(move.id()), cluster.nowMillis - 1);
                moved.computeIfAbsent(move.id(), id -> new ArrayList<>()).add(cluster.nowMillis);
                moves.add(cluster.nowMillis - startMillis);
            }
        }
        // Noise that crosses the threshold may cause a few transfers. Oscillation would cause many more.
        assertThat(moves.stream().filter(at -> at > 20 * MINUTE))
                .as("transfers in the last ten minutes")
                .hasSizeLessThanOrEqualTo(2 * SETTINGS.movesMax());
        assertThat(moved.values()).as("transfer times of each partition").allMatch(times -> {
            for (int i = 1; i < times.size(); i++) {
                if (times.get(i) - times.get(i - 1) < SETTINGS.cooldownMillis()) {
                    return false;
                }
            }
            return times.size() <= 5;
        });
        assertThat(isBalancedOrOptimal(cluster, mean)).as("balanced at the end").isTrue();
    }

    /**
     * Returns whether the cluster is balanced, or every transfer would leave the target about as loaded as the source
     * was.
     */
    private static boolean isBalancedOrOptimal(SimulatedLeaders cluster, Map<PartitionKey, Double> load) {
        double all = load.values().stream().mapToDouble(Double::doubleValue).sum();
        Map<PartitionKey, Double> weights = new HashMap<>();
        load.forEach((id, bytes) -> weights.put(id, 1.0 / load.size() + bytes / all));
        Map<Integer, Double> loads = new TreeMap<>();
        cluster.alive.forEach(broker -> loads.put(broker, 0.0));
        cluster.leaders.forEach((id, leader) -> loads.merge(leader, weights.getOrDefault(id, 0.0), Double::sum));
        double mean = 2.0 / loads.size();
        return loads.values().stream().allMatch(each -> Math.abs(each - mean) <= SETTINGS.threshold() * mean)
                || cluster.partitions().stream().allMatch(id -> {
                    double sourceLoad = loads.getOrDefault(cluster.leaders.getOrDefault(id, 0), 0.0);
                    return cluster.topic().replicas(id.partition()).stream()
                            .mapToDouble(broker -> loads.getOrDefault(broker, 0.0) + weights.getOrDefault(id, 0.0))
                            .allMatch(targetLoad -> targetLoad > sourceLoad - 0.1 * mean);
                });
    }

    /** Assigns most of the load to a few partitions. */
    private static void skew(SimulatedLeaders cluster, Map<PartitionKey, Double> mean, Random random) {
        List<PartitionKey> order = new ArrayList<>(cluster.partitions());
        Collections.shuffle(order, random);
        for (int rank = 0; rank < order.size(); rank++) {
            mean.put(order.get(rank), 10_000_000.0 / (rank + 1));
        }
    }
}
