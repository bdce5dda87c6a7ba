package io.millrace.coordinator.share;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.coordinator.format.StoredLaneChunk.Kind;
import io.millrace.coordinator.share.ShareSimulation.Scenario;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class ShareSimulationTest {
    private static final int FROM = Integer.getInteger("sim.shares.from", 0);
    private static final int SEEDS = Integer.getInteger("sim.shares.seeds", 100);

    @Test
    void everyMessageIsAcknowledgedOrDeadLetteredOnceAndInKeyOrder() {
        for (int seed = FROM; seed < FROM + SEEDS; seed++) {
            ShareSimulation simulation = new ShareSimulation(seed, Scenario.PLAIN, ShareSimulation.Bug.NONE);
            try {
                simulation.run(/* withResets= */ false);
            } catch (RuntimeException e) {
                simulation.network.lastEvents().forEach(System.out::println);
                throw new AssertionError("replay with -Dsim.shares.from=" + seed + " -Dsim.shares.seeds=1", e);
            }
            assertThat(List.of(
                            simulation.acknowledged / 50, simulation.deadLetters / 5, simulation.coordinator.failovers))
                    .as("seed %d has enough events", seed)
                    .allMatch(count -> count > 0);
        }
    }

    @Test
    void resetsLoseNeitherLaterMessagesNorDeadLetters() {
        int resets = 0;
        for (int seed = FROM; seed < FROM + SEEDS; seed++) {
            ShareSimulation simulation = new ShareSimulation(seed, Scenario.PLAIN, ShareSimulation.Bug.NONE);
            assertThatCode(() -> simulation.run(/* withResets= */ true))
                    .as("seed %d", seed)
                    .doesNotThrowAnyException();
            resets += simulation.resets;
        }
        assertThat(resets).isGreaterThan(SEEDS);
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
    void aPlantedBugIsCaught(ShareSimulation.Bug bug) {
        assertThatThrownBy(() -> IntStream.range(0, 500).forEach(seed -> new ShareSimulation(seed, bug.scenario, bug)
                        .run(bug == ShareSimulation.Bug.DOES_NOT_STORE_RESETS)))
                .isInstanceOf(ShareSimulation.Violation.class);
    }

    @ParameterizedTest
    @CsvSource({"LANES,false", "LANES,true", "BLOCKED_KEY,false", "FAILING_TENANTS,false"})
    void lanesFinishEveryMessageOnceAndLetEveryKeyProgress(Scenario scenario, boolean withResets) {
        Set<Kind> kinds = new HashSet<>();
        int seeds = scenario == Scenario.FAILING_TENANTS ? SEEDS / 4 + 1 : SEEDS; // Its runs are far longer.
        for (int seed = FROM; seed < FROM + seeds; seed++) {
            ShareSimulation simulation = new ShareSimulation(seed, scenario, ShareSimulation.Bug.NONE);
            assertThatCode(() -> simulation.run(withResets)).as("seed %d", seed).doesNotThrowAnyException();
            kinds.addAll(simulation.laneKinds);
        }
        if (SEEDS >= 20 && scenario == Scenario.LANES) {
            assertThat(kinds).contains(Kind.LEVEL, Kind.FLOW, Kind.KEY);
        }
    }
}
