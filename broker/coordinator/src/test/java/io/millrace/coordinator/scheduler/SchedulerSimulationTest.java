package io.millrace.coordinator.scheduler;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.millrace.testing.Scale;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class SchedulerSimulationTest {
    @Test
    @Tag("seeds")
    void everyMessageIsWrittenOnceInOrderAndNeverEarly() {
        int copies = 0;
        for (int seed : Scale.CURRENT.seeds(300)) {
            SchedulerSimulation simulation = new SchedulerSimulation(seed, SchedulerSimulation.Bug.NONE);
            assertThatCode(simulation::run).as("seed %d", seed).doesNotThrowAnyException();
            copies += simulation.copies;
        }
        assertThat(copies).isPositive();
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
    @Tag("mutants")
    void plantedBugIsFound(SchedulerSimulation.Bug bug) {
        boolean found = IntStream.range(0, 100)
                .mapToObj(seed -> String.valueOf(catchThrowable(new SchedulerSimulation(seed, bug)::run)))
                .anyMatch(failure -> failure.contains("[" + bug.violation + "]"));
        assertThat(found).isTrue();
    }
}
