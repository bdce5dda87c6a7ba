package io.millrace.coordinator.share;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.coordinator.share.RedriveSimulation.Bug;
import io.millrace.testing.Scale;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class RedriveSimulationTest {
    @Test
    @Tag("seeds")
    void everyLetterIsMovedOnceOrDeletedByAWorker() {
        for (int seed : Scale.CURRENT.seeds(100)) {
            RedriveSimulation simulation = new RedriveSimulation(seed, Bug.NONE);
            try {
                simulation.run();
            } catch (RuntimeException e) {
                simulation.network.lastEvents().forEach(System.out::println);
                throw new AssertionError("replay with -Dsim.seed=" + seed, e);
            }
            assertThat(simulation.movedCount()).isGreaterThan(100);
            assertThat(simulation.coordinator.failovers).isPositive();
        }
    }

    @Test
    void taskKeepsItsRateAndFinishesThroughFailovers() {
        RedriveSimulation simulation = new RedriveSimulation(1, Bug.NONE);

        List<Long> arrivals = simulation.moveAtRate(40, 4);

        assertThat(simulation.coordinator.failovers).isPositive();
        assertThat(simulation.movedCount()).isEqualTo(40);
        List<Long> sorted = arrivals.stream().sorted().toList();
        for (int i = 0; i < sorted.size(); i++) {
            assertThat(sorted.get(i)).isGreaterThanOrEqualTo(1_000L * (i + 1 - 4) / 4);
        }
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
    @Tag("mutants")
    void aPlantedBugIsCaught(Bug bug) {
        assertThatThrownBy(() -> IntStream.range(0, 200).forEach(seed -> new RedriveSimulation(seed, bug).run()))
                .isInstanceOf(ShareSimulation.Violation.class);
    }
}
