package io.millrace.coordinator.transaction.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.testing.Rotation;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class TransactionSimulationTest {
    private static final int ALL_SEEDS = Integer.getInteger("sim.transactions.seeds", 50);
    private static final int FROM = Integer.getInteger("sim.transactions.from", 0) + Rotation.CURRENT.offset(ALL_SEEDS);
    private static final int SEEDS = Rotation.CURRENT.count(ALL_SEEDS);

    @Test
    @Tag("rotated")
    void transactionsAreAtomicIsolatedAndNeverHang() {
        long commits = 0;
        long aborts = 0;
        int timeouts = 0;
        int failovers = 0;
        int truncations = 0;
        for (int seed = FROM; seed < FROM + SEEDS; seed++) {
            TransactionSimulation simulation = new TransactionSimulation(seed, TransactionBug.NONE);
            try {
                simulation.run();
            } catch (RuntimeException e) {
                simulation.network.lastEvents().forEach(System.out::println);
                throw new AssertionError(
                        e.getMessage() + "; replay with -Dsim.transactions.from=" + seed
                                + " -Dsim.transactions.seeds=1",
                        e);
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
                SEEDS, commits, aborts, timeouts, failovers, truncations);
        if (SEEDS >= 20) { // check that the runs exercised enough events to be meaningful
            assertThat(List.of(commits / 20, aborts / 10, timeouts / 2L, failovers / 5L, truncations / 2L))
                    .allMatch(count -> count > SEEDS);
        }
    }

    @Test
    void aSeedAlwaysProducesTheSameRun() {
        TransactionSimulation first = new TransactionSimulation(7, TransactionBug.NONE);
        TransactionSimulation second = new TransactionSimulation(7, TransactionBug.NONE);
        first.run();
        second.run();
        assertThat(first.network.lastEvents()).isEqualTo(second.network.lastEvents());
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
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
