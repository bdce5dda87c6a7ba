package io.millrace.coordinator.group.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.testing.Rotation;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class ReplicatedGroupSimulationTest {
    private static final int EVENTS = 20_000;
    private static final int ALL_SEEDS = Integer.getInteger("sim.groups.raft.seeds", 40);
    private static final long FIRST = 1L + Rotation.CURRENT.offset(ALL_SEEDS);
    private static final int SEEDS = Rotation.CURRENT.count(ALL_SEEDS);

    @Test
    @Tag("rotated")
    void partitionsHaveOneOwnerAndOffsetsAdvanceUnderBrokerFaults() {
        int rebalances = 0;
        int coordinators = 0;
        int commits = 0;
        for (long seed = FIRST; seed < FIRST + SEEDS; seed++) {
            ReplicatedGroupSimulation simulation = new ReplicatedGroupSimulation(seed, InjectedBug.NONE);
            try {
                simulation.run(EVENTS);
            } catch (AssertionError | RuntimeException e) {
                throw new AssertionError("seed " + seed, e);
            }
            rebalances += simulation.members.rebalances;
            coordinators += simulation.coordinators;
            commits += simulation.members.commits;
        }
        System.out.printf(
                "%d seeds, %d coordinators, %d new assignments, %d commits%n",
                SEEDS, coordinators, rebalances, commits);
        // Check that the runs exercised enough events to be meaningful.
        assertThat(rebalances).isGreaterThan(3 * SEEDS);
        assertThat(coordinators).isGreaterThan(3 * SEEDS);
        assertThat(commits).isGreaterThan(50 * SEEDS);
    }

    @ParameterizedTest
    @EnumSource(names = {"RESPONDS_BEFORE_COMMIT", "DOES_NOT_WAIT_FOR_OWNERS", "APPLIES_STALE_COMMITS"})
    void injectedBugIsDetected(InjectedBug bug) {
        assertThat(LongStream.rangeClosed(1, 200).anyMatch(seed -> violatesInvariant(seed, bug)))
                .isTrue();
    }

    private static boolean violatesInvariant(long seed, InjectedBug bug) {
        try {
            new ReplicatedGroupSimulation(seed, bug).run(EVENTS);
            return false;
        } catch (SimulatedMembers.InvariantViolation expected) {
            return true;
        }
    }
}
