package io.millrace.coordinator.group.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.group.state.SimulatedMembers.Protocol;
import io.millrace.testing.Rotation;
import java.util.OptionalLong;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs many random schedules. A failure reports its seed, which {@code new GroupSimulation(seed,
 * InjectedBug.NONE, protocol).run(STEPS)} replays.
 */
class GroupSimulationTest {
    private static final int STEPS = 4_000;
    private static final int ALL_SEEDS = Integer.getInteger("sim.groups.seeds", 200);
    private static final long FIRST = 1L + Rotation.CURRENT.offset(ALL_SEEDS);
    private static final int SEEDS = Rotation.CURRENT.count(ALL_SEEDS);

    @ParameterizedTest
    @EnumSource
    @Tag("rotated")
    void partitionsHaveOneOwnerAndOffsetsAdvanceUnderFaults(Protocol protocol) {
        int rebalances = 0;
        int failovers = 0;
        int commits = 0;
        for (long seed = FIRST; seed < FIRST + SEEDS; seed++) {
            GroupSimulation simulation = new GroupSimulation(seed, InjectedBug.NONE, protocol);
            try {
                // Kafka consumers send more messages, so they need more steps for as many rebalances.
                simulation.run(protocol == Protocol.MILLRACE ? STEPS : STEPS * 3 / 2);
            } catch (AssertionError | RuntimeException e) {
                throw new AssertionError("seed " + seed, e);
            }
            rebalances += simulation.members.rebalances;
            failovers += simulation.failovers;
            commits += simulation.members.commits;
        }
        // Check that the runs exercised enough events to be meaningful.
        assertThat(rebalances).isGreaterThan(10 * SEEDS);
        assertThat(failovers).isGreaterThan(2 * SEEDS);
        assertThat(commits).isGreaterThan(50 * SEEDS);
    }

    /** The rarest bug appears in about one of 100 seeds, so many more are tried. The search stops at the first hit. */
    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
    void everyInjectedBugIsDetected(InjectedBug bug) {
        assertDetected(bug, Protocol.MILLRACE);
    }

    @ParameterizedTest
    @EnumSource(
            names = {
                "IGNORES_EPOCHS",
                "DOES_NOT_WAIT_FOR_OWNERS",
                "RESPONDS_BEFORE_COMMIT",
                "APPLIES_STALE_COMMITS",
                "WRITES_WHEN_DEPOSED"
            })
    void injectedBugIsDetectedWithKafkaConsumers(InjectedBug bug) {
        assertDetected(bug, Protocol.KIP_848);
    }

    private static void assertDetected(InjectedBug bug, Protocol protocol) {
        OptionalLong found = LongStream.rangeClosed(1, 10L * ALL_SEEDS)
                .filter(seed -> violatesInvariant(seed, bug, protocol))
                .findFirst();

        System.out.printf("%s: %s%n", bug, found);
        assertThat(found).as("a seed that exposes %s", bug).isPresent();
    }

    private static boolean violatesInvariant(long seed, InjectedBug bug, Protocol protocol) {
        try {
            new GroupSimulation(seed, bug, protocol).run(STEPS);
            return false;
        } catch (SimulatedMembers.InvariantViolation expected) {
            return true;
        }
    }
}
