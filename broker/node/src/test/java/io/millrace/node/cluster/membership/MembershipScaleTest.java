package io.millrace.node.cluster.membership;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.testing.Scale;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.function.BinaryOperator;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A detached rack rejoins Akka. With {@code -Dsim.scale=100}, it has 33 of 100 brokers, with 100,000 partitions. */
@Tag("slow")
class MembershipScaleTest {
    private static final int SMALL = 13;
    private static final int SIZE = Scale.CURRENT.isFull() ? 100 : SMALL;
    private static final int TARGET_SECONDS = 120;
    private static final IntPredicate RACK = id -> id % 3 == 0;
    private static final int NONE = -1;

    @Test
    void rackRejoinsTogether() {
        assertRejoins("all brokers are up", detached(SIZE, RACK, NONE));
    }

    @Test
    void rackRejoinsWhileOneOfItsBrokersStaysDown() {
        SimulatedMembership world = detached(SIZE, RACK, NONE);
        world.silent.add(6);
        assertRejoins("one of its brokers stays down", world);
    }

    @Test
    void rackRejoinsWhileABrokerWhoseReplicasWereReplacedStaysDown() {
        SimulatedMembership world = detached(SIZE, RACK, 5);
        world.silent.add(5);
        assertRejoins("a broker of another rack stays down and has no replicas left", world);
    }

    @Test
    void rackWaitsWhileItsPartitionsLackAReplicaInAnotherRack() {
        SimulatedMembership world = detached(SMALL, RACK, NONE);
        world.silent.add(5);
        world.run(100_000);

        assertThat(world.restarts).isEmpty();
    }

    @Test
    void twoRacksTakeTurns() {
        SimulatedMembership world = detached(SMALL, RACK.or(id -> id > 3 && id % 3 == 1), NONE);

        assertThat(world.runUntil(world::isOneAkkaCluster, 300)).isLessThan(150);
    }

    @Test
    void noticeKeepsTheMajoritiesIfBrokersChooseConflictingSets() {
        SimulatedMembership world = detached(SMALL, RACK.or(id -> id == 5), NONE);
        BinaryOperator<Set<Integer>> correct = world.planner;
        world.planner = (candidates, absent) -> candidates.size() > 1 ? candidates : correct.apply(candidates, absent);
        world.run(70_000);

        assertThat(world.restarts).doesNotHaveDuplicates();
    }

    @Test
    void plantedBugThatIgnoresAbsentBrokersIsDetected() {
        SimulatedMembership world = detached(SMALL, RACK, NONE);
        BinaryOperator<Set<Integer>> correct = world.planner;
        world.planner = (candidates, absent) -> correct.apply(candidates, Set.of());
        world.silent.add(5);

        assertThatThrownBy(() -> world.run(70_000)).hasMessageContaining("costs the majority");
    }

    private static void assertRejoins(String scenario, SimulatedMembership world) {
        int seconds = world.runUntil(world::isOneAkkaCluster, TARGET_SECONDS);
        System.out.println("scale: a rack (" + world.restarts.size() + " of " + SIZE + " brokers) rejoins Akka in "
                + seconds + " s while " + scenario);
        assertThat(seconds).isLessThan(TARGET_SECONDS);
        assertThat(world.restarts)
                .hasSize(SIZE / 3
                        - (int) world.silent.stream().filter(RACK::test).count());
    }

    /** Returns a cluster at the moment when downed brokers return. Each partition has a random broker of each rack. */
    private static SimulatedMembership detached(int size, IntPredicate downed, int withoutReplicas) {
        Random random = new Random(1);
        List<int[]> racks = IntStream.range(0, 3)
                .mapToObj(rack -> IntStream.rangeClosed(1, size)
                        .filter(id -> id % 3 == rack && id != withoutReplicas)
                        .toArray())
                .toList();
        List<List<Integer>> partitions = Stream.generate(() -> racks.stream()
                        .map(rack -> rack[random.nextInt(rack.length)])
                        .toList())
                .limit(10L * size * size)
                .toList();
        SimulatedMembership world = new SimulatedMembership(size, 3, partitions, random);
        world.restartMillisMax = 30_000;
        assertThat(world.runUntil(world::isOneAkkaCluster, 60)).isLessThan(60);
        IntStream.rangeClosed(1, size).filter(downed).forEach(world.silent::add);
        world.run(2_000);
        world.restart(8); // The silent members block this join, so they are downed.
        assertThat(world.runUntil(world::isOneAkkaCluster, 60)).isLessThan(60);
        world.silent.clear();
        return world;
    }
}
