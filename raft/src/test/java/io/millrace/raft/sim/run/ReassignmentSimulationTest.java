package io.millrace.raft.sim.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.message.Input;
import io.millrace.raft.sim.ModelBehavior;
import io.millrace.raft.sim.SimulatedCluster;
import io.millrace.raft.sim.environment.Fault;
import io.millrace.raft.sim.model.HashingStateMachine;
import io.millrace.raft.sim.model.Scenario;
import io.millrace.testing.Scale;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Simulates repeated reassignments ({@link Input.TargetVoters}) under network and process faults. All properties must hold,
 * and each group must finally reach its target members.
 */
class ReassignmentSimulationTest {
    private static final List<Integer> SEEDS = Scale.CURRENT.seeds(400, 25, 77);
    private static final long EVENTS = 6_000;
    private static final int THREADS = 2;

    @Test
    @Tag("seeds")
    void groupsReachTheirTargetMembers() throws InterruptedException {
        Simulation simulation = new Simulation(
                seed -> new SimulatedCluster(
                        Scenario.ofSeed(seed).withReassignments(),
                        ModelBehavior.CORRECT,
                        Set.of(),
                        HashingStateMachine::new),
                SEEDS.stream().mapToLong(Integer::longValue),
                EVENTS);
        assertThat(simulation.run(THREADS, () -> false).map(Simulation.Failure::cause))
                .isEmpty();
        System.out.println(
                simulation.<String>totals(totals -> totals.faults.toMap().toString()));
        assertThat(simulation.<Long>totals(totals -> totals.faults.toMap().getOrDefault(Fault.MEMBERSHIP_CHANGED, 0L)))
                .isGreaterThan(SEEDS.size());
    }
}
