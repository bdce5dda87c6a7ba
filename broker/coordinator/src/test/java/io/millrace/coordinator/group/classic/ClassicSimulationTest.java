package io.millrace.coordinator.group.classic;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.millrace.testing.Scale;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class ClassicSimulationTest {
    private static final List<Integer> SEEDS = Scale.CURRENT.seeds(1_000);

    /** Guards against lost members and truncated assignments in concurrent rebalances (Kafka pitfall 18). */
    @Test
    @Tag("seeds")
    void concurrentRebalancesAndFailoversKeepAssignmentsCompleteAndExclusive() {
        int generations = runSeeds(SEEDS, ClassicBug.NONE);
        assertTrue(generations > 5 * SEEDS.size(), "only " + generations + " generations received an assignment");
    }

    @Test
    void aSeedAlwaysProducesTheSameRun() {
        ClassicSimulation first = new ClassicSimulation(7, ClassicBug.NONE);
        ClassicSimulation second = new ClassicSimulation(7, ClassicBug.NONE);
        assertEquals(first.run(), second.run());
        assertEquals(first.proposals, second.proposals);
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
    @Tag("mutants")
    void aPlantedBugIsCaught(ClassicBug bug) {
        AssertionError caught = assertThrows(
                AssertionError.class,
                () -> runSeeds(IntStream.range(0, 300).boxed().toList(), bug));
        System.out.println(bug + ": " + caught.getMessage());
    }

    private static int runSeeds(List<Integer> seeds, ClassicBug bug) {
        int generations = 0;
        for (int seed : seeds) {
            try {
                generations += new ClassicSimulation(seed, bug).run();
            } catch (AssertionError e) {
                throw new AssertionError("seed " + seed + ": " + e.getMessage(), e);
            }
        }
        return generations;
    }
}
