package io.millrace.coordinator.group.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.testing.Scale;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class ReplicatedGroupSimulationTest {
    private static final int EVENTS = 20_000;
    private static final List<Integer> SEEDS = Scale.CURRENT.seeds(100, 47, 589);

    @Test
    @Tag("seeds")
    void partitionsHaveOneOwnerAndOffsetsAdvanceUnderBrokerFaults() {
        int rebalances = 0;
        int coordinators = 0;
        int commits = 0;
        for (int seed : SEEDS) {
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
                SEEDS.size(), coordinators, rebalances, commits);
        // Check that the runs exercised enough events to be meaningful.
        assertThat(rebalances).isGreaterThan(3 * SEEDS.size());
        assertThat(coordinators).isGreaterThan(3 * SEEDS.size());
        assertThat(commits).isGreaterThan(50 * SEEDS.size());
    }

    @ParameterizedTest
    @EnumSource(names = {"RESPONDS_BEFORE_COMMIT", "DOES_NOT_WAIT_FOR_OWNERS", "APPLIES_STALE_COMMITS"})
    @Tag("mutants")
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
