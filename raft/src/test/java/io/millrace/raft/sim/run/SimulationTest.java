package io.millrace.raft.sim.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.sim.SimulatedCluster;
import io.millrace.testing.Scale;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checks that a Raft group satisfies all properties under random faults. */
class SimulationTest {
    private static final long STEPS = 10_000;
    private static final List<Integer> SEEDS =
            Scale.CURRENT.seeds(800, 304, 452, 573, 658, 927, 3008086, 11003185, 13014138, 14012240, 20002644);
    private static final int THREADS = Math.min(2, Runtime.getRuntime().availableProcessors());

    @Test
    @Tag("seeds")
    void everySeedSatisfiesAllPropertiesAndRecovers() throws InterruptedException {
        long startNanos = System.nanoTime();
        Simulation simulation =
                new Simulation(SimulatedCluster::new, SEEDS.stream().mapToLong(Integer::longValue), STEPS);
        simulation.run(THREADS, () -> false).ifPresent(failure -> {
            throw new AssertionError("seed " + failure.seed(), failure.cause());
        });
        double seconds = (System.nanoTime() - startNanos) / 1e9;
        simulation.totals(totals -> {
            System.out.printf(
                    "%d seeds, %d events, %.1f h of virtual time, %d requests acknowledged, %d reads, "
                            + "%d times quiesced, %.1f s, %.0f events/s%n%s%n",
                    totals.seeds,
                    totals.events,
                    totals.virtualHours(),
                    totals.acknowledged,
                    totals.reads,
                    totals.quiesceCount,
                    seconds,
                    totals.events / seconds,
                    totals.faults.toMap());
            assertThat(totals.acknowledged).isPositive();
            assertThat(totals.reads).isPositive();
            assertThat(totals.quiesceCount).isPositive();
            return totals;
        });
    }

    @Test
    @Tag("seeds")
    @Tag("slow")
    void sameSeedGivesSameHistory() {
        for (int seed : Scale.CURRENT.seeds(120)) {
            assertThat(historyOf(seed)).as("seed %s", seed).isEqualTo(historyOf(seed));
        }
        assertThat(historyOf(1)).isNotEqualTo(historyOf(2));
    }

    private static long historyOf(long seed) {
        SimulatedCluster cluster = new SimulatedCluster(seed);
        cluster.run(4_000);
        return cluster.traceHash();
    }
}
