package io.millrace.controller;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.testing.Rotation;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Simulates controllers, the metadata group and partitions on failing brokers. Set {@code sim.cluster.seeds}
 * for a longer run.
 */
class ClusterSimulationTest {
    private static final int ALL_SEEDS = Integer.getInteger("sim.cluster.seeds", 100);
    private static final long FIRST = Long.getLong("sim.cluster.from", 1) + Rotation.CURRENT.offset(ALL_SEEDS);
    private static final long SEEDS = Rotation.CURRENT.count(ALL_SEEDS);

    @Test
    @Tag("rotated")
    void noDataIsLostAndTheClusterConverges() {
        long startNanos = System.nanoTime();
        long events = 0;
        double virtualHours = 0;
        long commands = 0;
        long stale = 0;
        long acknowledged = 0;
        long leaderTransfers = 0;
        long voterChanges = 0;
        for (long seed = FIRST; seed < FIRST + SEEDS; seed++) {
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
                SEEDS, events, virtualHours, commands, stale, leaderTransfers, voterChanges, acknowledged, seconds);
        assertThat(commands).isGreaterThan(20 * SEEDS);
        assertThat(voterChanges).isGreaterThan(2 * SEEDS);
        assertThat(acknowledged).isGreaterThan(100 * SEEDS);
        if (SEEDS == ALL_SEEDS) { // These are so rare that one part of a rotation may have none.
            assertThat(stale).isPositive();
            assertThat(leaderTransfers).isGreaterThan(SEEDS / 10);
        }
    }

    @Test
    void sameSeedProducesTheSameHistory() {
        assertThat(historyOf(1)).isEqualTo(historyOf(1)).isNotEqualTo(historyOf(2));
    }

    private static long historyOf(long seed) {
        ClusterSimulation simulation = new ClusterSimulation(seed);
        simulation.run(ClusterSimulation.EVENTS / 2);
        return simulation.brokers().traceHash();
    }
}
