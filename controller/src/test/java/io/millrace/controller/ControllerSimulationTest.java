package io.millrace.controller;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.metadata.BrokerState;
import io.millrace.testing.Scale;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class ControllerSimulationTest {
    private static final List<Integer> SEEDS = Scale.CURRENT.seeds(400);
    private static final int TICKS = 600;
    private static final int BROKERS = 6;

    @Test
    @Tag("seeds")
    void clusterConvergesUnderRandomFaults() {
        int commands = 0;
        int stale = 0;
        for (int seed : SEEDS) {
            ControllerSimulation simulation = new ControllerSimulation(seed, BROKERS);
            Random operator = new Random(seed);
            try {
                for (int tick = 0; tick < TICKS; tick++) {
                    if (operator.nextInt(4) == 0) {
                        simulation.sendOperatorRequest();
                    }
                    simulation.tick();
                }
                simulation.runUntilConverged();
            } catch (RuntimeException e) {
                throw new AssertionError("seed " + seed, e);
            }
            commands += simulation.commands();
            stale += simulation.stale();
        }
        assertThat(commands).isGreaterThan(20 * SEEDS.size());
        if (Scale.CURRENT.hasManySeeds()) {
            assertThat(stale).as("commands from superseded controllers").isPositive();
        }
    }

    /** The controller stops before it learns the outcome of its last command, which is either applied or lost. */
    @Test
    void drainSurvivesAControllerFailureAfterEveryStep() {
        int steps = runDrain(new ControllerSimulation(1, BROKERS), 0, false);
        assertThat(steps).isGreaterThan(5);
        for (int step = 1; step <= steps; step++) {
            runDrain(new ControllerSimulation(1, BROKERS), step, true);
            runDrain(new ControllerSimulation(1, BROKERS), step, false);
        }
    }

    /** @return the number of commands that the drain took */
    private static int runDrain(ControllerSimulation simulation, int stopAfterCommand, boolean lastIsLost) {
        simulation.withoutFaults();
        for (int i = 0; i < 3; i++) {
            simulation.create("topic-" + i, 4, 3);
            simulation.runUntilConverged();
        }
        simulation.stopControllerAfter(stopAfterCommand, lastIsLost);
        while (simulation.metadata().stateOf(2) != BrokerState.DRAINING) {
            simulation.setState(2, BrokerState.DRAINING); // retry until it takes effect, as a client would
            simulation.tick();
        }
        simulation.runUntilConverged();
        assertThat(simulation.metadata().replicasOn(2)).isZero();
        assertThat(simulation.metadata().topics()).hasSize(3);
        return simulation.commandsCounted();
    }
}
