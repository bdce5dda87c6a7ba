package io.millrace.raft.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.FlushPolicy;
import io.millrace.raft.sim.environment.Fault;
import io.millrace.raft.sim.environment.FaultProfile;
import io.millrace.raft.sim.model.HashingStateMachine;
import io.millrace.raft.sim.model.Scenario;
import io.millrace.raft.sim.run.Simulation;
import io.millrace.testing.Scale;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Simulates power failures in groups that acknowledge records before the fsync (docs/dev/storage.md#flush-policies).
 * At any time, at most a minority of the voters is down or missing acknowledged records, and a member restarts only
 * after the others have elected a leader. Under these conditions, all properties must hold as they do with flushed
 * records.
 */
@Tag("slow")
class UnflushedRecordsTest {
    private static final List<Integer> SEEDS = Scale.CURRENT.seeds(300, 59);
    private static final long EVENTS = 10_000;
    private static final int THREADS = 2;

    /** Excludes slow disks, with which an election can take longer than a reboot. */
    private static final FaultProfile POWER = new FaultProfile(
            "power",
            new FaultProfile.Network(0.01, 0.01, 0, 5_000, 0, true),
            0,
            0.03,
            1_000_000,
            Map.of(
                    Fault.POWER_FAILURE,
                    4,
                    Fault.PREFIX_TRUNCATION_REQUESTED,
                    2,
                    Fault.CHANGE_REQUESTED,
                    2,
                    Fault.TRANSFER_REQUESTED,
                    1,
                    Fault.CAMPAIGN,
                    1));

    private static SimulatedCluster cluster(long seed) {
        Scenario scenario = Scenario.ofSeed(seed, seed % 7 < 2 ? 5 : 3);
        FlushPolicy policy = seed % 2 == 0 ? FlushPolicy.every(1_000) : FlushPolicy.OS;
        return new SimulatedCluster(
                scenario.onBrokers(POWER, scenario.proposeEveryMicros()).withFlush(policy),
                ModelBehavior.CORRECT,
                Set.of(),
                HashingStateMachine::new);
    }

    @Test
    @Tag("seeds")
    void groupKeepsRecordsLostByMinority() throws InterruptedException {
        Simulation simulation =
                new Simulation(UnflushedRecordsTest::cluster, SEEDS.stream().mapToLong(Integer::longValue), EVENTS);
        assertThat(simulation.run(THREADS, () -> false).map(Simulation.Failure::cause))
                .isEmpty();
        assertThat(simulation.<Long>totals(totals -> totals.faults.toMap().getOrDefault(Fault.UNFLUSHED_LOST, 0L)))
                .isGreaterThan(SEEDS.size());
    }
}
