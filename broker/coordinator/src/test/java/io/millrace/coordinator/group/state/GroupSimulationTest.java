package io.millrace.coordinator.group.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.group.state.SimulatedMembers.Protocol;
import io.millrace.testing.Scale;
import java.util.List;
import java.util.OptionalLong;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs many random schedules. A failure reports its seed, which {@code -Dsim.seed} replays.
 */
class GroupSimulationTest {
    private static final int STEPS = 4_000;
    private static final List<Integer> SEEDS = Scale.CURRENT.seeds(200, 47, 589);

    @ParameterizedTest
    @EnumSource
    @Tag("seeds")
    void partitionsHaveOneOwnerAndOffsetsAdvanceUnderFaults(Protocol protocol) {
        int rebalances = 0;
        int failovers = 0;
        int commits = 0;
        for (int seed : SEEDS) {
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
        if (Scale.CURRENT.hasManySeeds()) { // Check that the runs exercised enough events to be meaningful.
            assertThat(rebalances).isGreaterThan(10 * SEEDS.size());
            assertThat(failovers).isGreaterThan(2 * SEEDS.size());
            assertThat(commits).isGreaterThan(50 * SEEDS.size());
        }
    }

    /** The rarest bug appears in about one of 100 seeds, so many more are tried. The search stops at the first hit. */
    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
    @Tag("mutants")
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
    @Tag("mutants")
    void injectedBugIsDetectedWithKafkaConsumers(InjectedBug bug) {
        assertDetected(bug, Protocol.KIP_848);
    }

    private static void assertDetected(InjectedBug bug, Protocol protocol) {
        OptionalLong found = LongStream.rangeClosed(1, 2_000)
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
