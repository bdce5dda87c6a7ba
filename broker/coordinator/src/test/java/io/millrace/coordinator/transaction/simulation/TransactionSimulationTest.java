package io.millrace.coordinator.transaction.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.testing.Scale;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class TransactionSimulationTest {
    private static final List<Integer> SEEDS = Scale.CURRENT.seeds(2_000);

    @Test
    @Tag("seeds")
    void transactionsAreAtomicIsolatedAndNeverHang() {
        long commits = 0;
        long aborts = 0;
        int timeouts = 0;
        int failovers = 0;
        int truncations = 0;
        for (int seed : SEEDS) {
            TransactionSimulation simulation = new TransactionSimulation(seed, TransactionBug.NONE);
            try {
                simulation.run();
            } catch (RuntimeException e) {
                simulation.network.lastEvents().forEach(System.out::println);
                throw new AssertionError(e.getMessage() + "; replay with -Dsim.seed=" + seed, e);
            }
            commits += simulation.count(TransactionChecker.Outcome.COMMITTED);
            aborts += simulation.count(TransactionChecker.Outcome.ABORTED);
            timeouts += simulation.timeouts;
            failovers += simulation.transactions.failovers + simulation.groups.failovers;
            truncations += simulation.partitions.stream()
                    .mapToInt(partition -> partition.truncations)
                    .sum();
        }
        System.out.printf(
                "%d seeds: %d commits, %d aborts, %d timeouts, %d coordinator failovers, %d truncations%n",
                SEEDS.size(), commits, aborts, timeouts, failovers, truncations);
        if (Scale.CURRENT.hasManySeeds()) { // check that the runs exercised enough events to be meaningful
            assertThat(List.of(commits / 20, aborts / 10, timeouts / 2L, failovers / 5L, truncations / 2L))
                    .allMatch(count -> count > SEEDS.size());
        }
    }

    @Test
    @Tag("slow")
    void aSeedAlwaysProducesTheSameRun() {
        TransactionSimulation first = new TransactionSimulation(7, TransactionBug.NONE);
        TransactionSimulation second = new TransactionSimulation(7, TransactionBug.NONE);
        first.run();
        second.run();
        assertThat(first.network.lastEvents()).isEqualTo(second.network.lastEvents());
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
    @Tag("mutants")
    void aPlantedBugIsCaught(TransactionBug bug) {
        for (int seed = 0; seed < 3_000; seed++) {
            try {
                new TransactionSimulation(seed, bug).run();
            } catch (TransactionChecker.Violation caught) {
                System.out.println(bug + ", seed " + seed + ": " + caught.getMessage());
                return;
            }
        }
        throw new AssertionError(bug + " was not detected");
    }
}
