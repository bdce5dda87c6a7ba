package io.millrace.coordinator.group.classic;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class ClassicSimulationTest {
    private static final int SEEDS = Integer.getInteger("sim.classic.seeds", 100);

    /** Guards against lost members and truncated assignments in concurrent rebalances (Kafka pitfall 18). */
    @Test
    void concurrentRebalancesAndFailoversKeepAssignmentsCompleteAndExclusive() {
        int generations = runSeeds(SEEDS, ClassicBug.NONE);
        assertTrue(generations > 5 * SEEDS, "only " + generations + " generations received an assignment");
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
    void aPlantedBugIsCaught(ClassicBug bug) {
        AssertionError caught = assertThrows(AssertionError.class, () -> runSeeds(300, bug));
        System.out.println(bug + ": " + caught.getMessage());
    }

    private static int runSeeds(int seeds, ClassicBug bug) {
        int generations = 0;
        for (int seed = 0; seed < seeds; seed++) {
            try {
                generations += new ClassicSimulation(seed, bug).run();
            } catch (AssertionError e) {
                throw new AssertionError("seed " + seed + ": " + e.getMessage(), e);
            }
        }
        return generations;
    }
}
