package io.millrace.coordinator.scheduler;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class SchedulerSimulationTest {
    @Test
    void everyMessageIsWrittenOnceInOrderAndNeverEarly() {
        int copies = 0;
        for (int seed = 0; seed < Integer.getInteger("sim.scheduler.seeds", 50); seed++) {
            SchedulerSimulation simulation = new SchedulerSimulation(seed, SchedulerSimulation.Bug.NONE);
            assertThatCode(simulation::run).as("seed %d", seed).doesNotThrowAnyException();
            copies += simulation.copies;
        }
        assertThat(copies).isPositive();
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
    void plantedBugIsFound(SchedulerSimulation.Bug bug) {
        boolean found = IntStream.range(0, 100)
                .mapToObj(seed -> String.valueOf(catchThrowable(new SchedulerSimulation(seed, bug)::run)))
                .anyMatch(failure -> failure.contains("[" + bug.violation + "]"));
        assertThat(found).isTrue();
    }
}
