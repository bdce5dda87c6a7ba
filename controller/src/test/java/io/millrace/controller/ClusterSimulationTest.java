package io.millrace.controller;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.testing.Scale;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Simulates controllers, the metadata group and partitions on failing brokers.
 */
class ClusterSimulationTest {
    private static final List<Integer> SEEDS = Scale.CURRENT.seeds(100, 5, 22, 56, 66);

    @Test
    @Tag("seeds")
    void noDataIsLostAndTheClusterConverges() {
        long startNanos = System.nanoTime();
        long events = 0;
        double virtualHours = 0;
        long commands = 0;
        long stale = 0;
        long acknowledged = 0;
        long leaderTransfers = 0;
        long voterChanges = 0;
        for (int seed : SEEDS) {
            ClusterSimulation simulation = new ClusterSimulation(seed);
            simulation.run(ClusterSimulation.EVENTS);
            simulation.heal();
            events += simulation.brokers().eventCount();
            virtualHours += simulation.brokers().virtualMicros() / 3_600e6;
            commands += simulation.commands().count();
            stale += simulation.commands().stale();
            acknowledged += simulation.brokers().acknowledgedCount();
            leaderTransfers += simulation.leaderTransfers();
            voterChanges += simulation.commands().voterChanges();
        }
        double seconds = (System.nanoTime() - startNanos) / 1e9;
        System.out.printf(
                "%d seeds, %d events, %.1f h of virtual time, %d commands (%d from superseded controllers), "
                        + "%d leadership transfers, %d voter changes, %d requests acknowledged, %.1f s%n",
                SEEDS.size(),
                events,
                virtualHours,
                commands,
                stale,
                leaderTransfers,
                voterChanges,
                acknowledged,
                seconds);
        assertThat(commands).isGreaterThan(20L * SEEDS.size());
        assertThat(voterChanges).isGreaterThan(2L * SEEDS.size());
        assertThat(acknowledged).isGreaterThan(100L * SEEDS.size());
        if (Scale.CURRENT.hasManySeeds()) {
            assertThat(stale).isPositive();
            assertThat(leaderTransfers).isGreaterThan(SEEDS.size() / 10);
        }
    }

    @Test
    @Tag("slow")
    void sameSeedProducesTheSameHistory() {
        assertThat(historyOf(1)).isEqualTo(historyOf(1)).isNotEqualTo(historyOf(2));
    }

    private static long historyOf(long seed) {
        ClusterSimulation simulation = new ClusterSimulation(seed);
        simulation.run(ClusterSimulation.EVENTS / 2);
        return simulation.brokers().traceHash();
    }
}
