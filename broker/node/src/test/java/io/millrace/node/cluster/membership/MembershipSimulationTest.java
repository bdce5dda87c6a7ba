package io.millrace.node.cluster.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.controller.metadata.MemberDecisions;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.node.cluster.membership.MembershipRules.Plan;
import io.millrace.testing.Scale;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.UnaryOperator;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MembershipSimulationTest {
    private static final List<Integer> SEEDS = Scale.CURRENT.seeds(200);

    private final SimulatedMembership cluster = new SimulatedMembership(3, new Random(1));

    MembershipSimulationTest() {
        cluster.run(10_000);
    }

    @Test
    @Tag("seeds")
    void anyConnectedMajorityMakesProgressUnderFrozenFaults() {
        SEEDS.forEach(seed -> simulate(seed, plan -> plan));
    }

    @Test
    @Tag("mutants")
    void plantedBugsAreDetected() {
        List<UnaryOperator<Plan>> bugs = List.of(
                plan -> new Plan(plan.unreachable(), List.of(), plan.join(), plan.proposal(), plan.restart()),
                plan -> new Plan(
                        plan.unreachable(),
                        plan.down(),
                        plan.join(),
                        plan.proposal()
                                .filter(change ->
                                        change instanceof MetadataCommand.DownMembers || change.generation() == 0),
                        plan.restart()),
                plan -> new Plan(
                        plan.unreachable(),
                        plan.down(),
                        plan.join(),
                        plan.proposal(),
                        plan.down().size() > 1));
        for (UnaryOperator<Plan> bug : bugs) {
            assertThatThrownBy(() -> LongStream.range(0, 200).forEach(seed -> simulate(seed, bug)))
                    .isInstanceOf(AssertionError.class);
        }
    }

    private static void simulate(long seed, UnaryOperator<Plan> mutation) {
        Random random = new Random(new SplittableRandom(seed).nextLong());
        int size = random.nextBoolean() ? 3 : 5;
        SimulatedMembership world = new SimulatedMembership(size, random);
        world.mutation = mutation;
        for (int faults = random.nextInt(30); faults > 0 || world.majority().isEmpty(); faults--) {
            world.run(random.nextInt(random.nextBoolean() ? 1_000 : 8_000));
            changeFaults(world, size, random);
        }
        String replay = "-Dsim.seed=" + seed;
        world.run(2_000); // until the last fault is detected
        world.restarts.clear();
        if (!world.silent.isEmpty() || !world.cutLinks.isEmpty()) {
            world.run(8_000);
            // A broker that sees no fault gives Akka more time.
            assertThat(world.majority())
                    .as("all host replicas; %s: %s", replay, world)
                    .allMatch(id -> world.state(id).phase() == MemberState.Phase.UP || world.hasAllLinks(id));
            world.run(40_000);
            // Detached brokers that no majority needs may rejoin now. The model checks each restart.
            boolean hasSpare = world.majority().size() > size / 2 + 1;
            world.run(hasSpare && !world.silent.isEmpty() ? size * 40_000L : 0);
            assertThat(world.majority())
                    .as("%s: %s", replay, world)
                    .allMatch(id -> world.state(id).phase() == MemberState.Phase.UP);
            MemberDecisions decided = world.decisions;
            assertThat(world.controllers()).as("%s: %s", replay, world).hasSize(1);
            world.run(60_000);
            assertThat(world.decisions).as("%s: %s", replay, world).isEqualTo(decided);
            if (!hasSpare || world.silent.isEmpty()) {
                assertThat(world.restarts)
                        .as("no restart under a fault; %s", replay)
                        .isEmpty();
            }
        }
        world.silent.clear();
        world.cutLinks.clear();
        world.run(size * 40_000L);
        assertThat(world.restarts).as("%s: %s", replay, world).doesNotHaveDuplicates();
        assertThat(world.controllers()).as("%s: %s", replay, world).hasSize(1);
        assertThat(world.isOneAkkaCluster()).as("%s: %s", replay, world).isTrue();
    }

    private static void changeFaults(SimulatedMembership world, int size, Random random) {
        int broker = 1 + random.nextInt(size);
        int other = 1 + (broker + random.nextInt(size - 1)) % size;
        world.requestIsWaiting = random.nextBoolean();
        switch (random.nextInt(11)) {
            case 0, 1 -> world.silent.add(broker);
            case 2, 3 -> world.silent.remove(broker);
            case 4, 5 -> world.restart(broker);
            case 6, 7 -> world.cutLinks.add(Set.of(broker, other));
            case 8, 9 -> world.cutLinks.remove(Set.of(broker, other));
            default -> world.quarantine(broker, other);
        }
    }

    private int controller() {
        assertThat(cluster.controllers()).hasSize(1);
        return cluster.controllers().get(0);
    }

    @Test
    void cutLinkAndSilentMemberThatBlockNothingCauseNoDecision() {
        MemberDecisions before = cluster.decisions;
        int other = controller() % 3 + 1;
        cluster.requestIsWaiting = true;
        cluster.cutLinks.add(Set.of(controller(), other));
        cluster.run(120_000);
        cluster.silent.add(other);
        cluster.run(120_000);

        assertThat(cluster.decisions).isEqualTo(before);
    }

    @Test
    @Tag("slow")
    void starvedBrokerIsNotDetachedAtTheFirstStart() {
        for (int seed = 0; seed < 100; seed++) {
            Random random = new Random(seed);
            SimulatedMembership world = new SimulatedMembership(3, random);
            world.registered = false;
            world.requestIsWaiting = true;
            world.run(100L * random.nextInt(15));
            world.silent.add(1 + seed % 3);
            world.run(6_000);
            world.silent.clear();
            world.run(10_000);

            assertThat(world.isOneAkkaCluster()).as("seed %s: %s", seed, world).isTrue();
        }
    }

    @Test
    void silentControllerIsDownedOnceARequestWaits() {
        int first = controller();
        cluster.silent.add(first);
        cluster.run(5_000);
        assertThat(cluster.decisions.downedBootIds()).isEmpty();

        cluster.requestIsWaiting = true;
        cluster.run(2_000);
        assertThat(controller()).isNotEqualTo(first);
    }

    @Test
    void restartedBrokerJoinsWhileAnotherIsSilent() {
        for (int silent = 1; silent <= 3; silent++) {
            int restarted = silent % 3 + 1;
            cluster.silent.add(silent);
            cluster.run(15_000);
            cluster.restart(restarted);
            cluster.run(3_000);

            assertThat(cluster.state(restarted).phase()).isEqualTo(MemberState.Phase.UP);
            assertThat(cluster.state(restarted).generation()).isOne();
            cluster.restart(silent);
            cluster.run(10_000);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {3_000, 15_000, 45_000})
    @Tag("slow")
    void flappingControllerRestartsOnce(int periodMillis) {
        int flapping = controller();
        cluster.requestIsWaiting = true;
        for (int round = 0; round < 10; round++) {
            cluster.silent.add(flapping);
            cluster.run(periodMillis);
            cluster.silent.clear();
            cluster.run(periodMillis);
        }
        cluster.run(40_000);

        assertThat(cluster.restarts).containsExactly(flapping);
    }

    @Test
    void brokerThatCanNeverJoinServesAndRestartsOnce() {
        int blocked = controller() % 3 + 1;
        cluster.blockedClusterPorts.add(blocked);
        cluster.restart(blocked);
        cluster.run(300_000);

        assertThat(cluster.state(blocked).phase()).isEqualTo(MemberState.Phase.UP);
        assertThat(cluster.restarts).containsExactly(blocked);
    }

    @Test
    void brokerThatAMajorityDependsOnDoesNotRestart() {
        int downed = controller();
        cluster.redundant = false;
        cluster.silent.add(downed);
        cluster.run(15_000);
        cluster.silent.clear();
        cluster.run(120_000);

        assertThat(cluster.state(downed).generation()).isEqualTo(MemberState.DETACHED);
        assertThat(cluster.restarts).isEmpty();
    }

    @Test
    void downedMemberAndEarlierGenerationDecideNothing() {
        MemberDecisions decided =
                new MemberDecisions(2, 1, List.of()).apply(new MetadataCommand.DownMembers(2, 1, List.of(3L)));

        assertThat(decided.isDowned(3)).isTrue();
        assertThat(decided.apply(new MetadataCommand.DownMembers(2, 3, List.of(1L))))
                .isEqualTo(decided);
        assertThat(decided.apply(new MetadataCommand.StartGeneration(1, 3))).isEqualTo(decided);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Tag("slow")
    void pauseDuringAJoinDetachesNoBroker(boolean allRestart) {
        for (int seed = 0; seed < 100; seed++) {
            Random random = new Random(seed);
            SimulatedMembership world = new SimulatedMembership(3, random);
            world.run(allRestart ? 0 : 10_000);
            int joining = 1 + seed % 3;
            world.restart(joining);
            world.run(100L * random.nextInt(15));
            world.silent.add(1 + (joining + seed % 2) % 3);
            world.run(5_000);
            world.silent.clear();
            world.run(10_000);
            assertThat(world.isOneAkkaCluster()).as("seed %s: %s", seed, world).isTrue();
        }
    }

    @Test
    void joinDoesNotWaitForACrashedBroker() {
        cluster.silent.add(2);
        cluster.refusing.add(2);
        cluster.restart(3);
        cluster.run(4_000);
        assertThat(cluster.isOneAkkaCluster()).as("%s", cluster).isTrue();
    }
}
