package io.millrace.coordinator.share;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.coordinator.format.StoredLaneChunk.Kind;
import io.millrace.coordinator.share.ShareSimulation.Scenario;
import io.millrace.testing.Scale;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class ShareSimulationTest {
    private static final List<Integer> SEEDS = Scale.CURRENT.seeds(400);

    @Test
    @Tag("seeds")
    void everyMessageIsAcknowledgedOrDeadLetteredOnceAndInKeyOrder() {
        int successors = 0;
        int postponed = 0;
        for (int seed : SEEDS) {
            ShareSimulation simulation = new ShareSimulation(seed, Scenario.PLAIN, ShareSimulation.Bug.NONE);
            try {
                simulation.run(/* withResets= */ false);
            } catch (RuntimeException e) {
                simulation.network.lastEvents().forEach(System.out::println);
                throw new AssertionError("replay with -Dsim.seed=" + seed, e);
            }
            assertThat(List.of(
                            simulation.acknowledged / 50, simulation.deadLetters / 5, simulation.coordinator.failovers))
                    .as("seed %d has enough events", seed)
                    .allMatch(count -> count > 0);
            successors += simulation.acknowledgedSuccessors;
            postponed += simulation.postponedBeyondRetries;
        }
        if (Scale.CURRENT.hasManySeeds()) {
            assertThat(successors).isGreaterThan(SEEDS.size());
            assertThat(postponed).isGreaterThan(SEEDS.size());
        }
    }

    @Test
    @Tag("seeds")
    void resetsLoseNeitherLaterMessagesNorDeadLetters() {
        int resets = 0;
        for (int seed : SEEDS) {
            ShareSimulation simulation = new ShareSimulation(seed, Scenario.PLAIN, ShareSimulation.Bug.NONE);
            assertThatCode(() -> simulation.run(/* withResets= */ true))
                    .as("seed %d", seed)
                    .doesNotThrowAnyException();
            resets += simulation.resets;
        }
        assertThat(resets).isGreaterThan(SEEDS.size());
    }

    @Test
    @Tag("seeds")
    void pollsKeepTheirKeysForTheirOwnDurationsAndMayAcknowledgeLate() {
        int late = 0;
        for (int seed : Scale.CURRENT.seeds(200)) {
            ShareSimulation simulation = new ShareSimulation(seed, Scenario.POLLS, ShareSimulation.Bug.NONE);
            assertThatCode(() -> simulation.run(/* withResets= */ seed % 4 == 0))
                    .as("seed %d", seed)
                    .doesNotThrowAnyException();
            late += simulation.lateAcknowledgements;
        }
        if (Scale.CURRENT.hasManySeeds()) {
            assertThat(late).isPositive();
        }
    }

    @Test
    @Tag("seeds")
    void pausesStopDeliveriesAndPurgesRepeatNoMessage() {
        int pauses = 0;
        int purgedLeases = 0;
        List<Integer> seeds = Scale.CURRENT.seeds(200);
        for (int seed : seeds) {
            ShareSimulation simulation = new ShareSimulation(seed, Scenario.OPERATIONS, ShareSimulation.Bug.NONE);
            assertThatCode(() -> simulation.run(/* withResets= */ false))
                    .as("seed %d", seed)
                    .doesNotThrowAnyException();
            pauses += simulation.pauses;
            purgedLeases += simulation.purgedLeases;
        }
        if (Scale.CURRENT.hasManySeeds()) {
            assertThat(List.of(pauses, purgedLeases)).allMatch(count -> count > seeds.size());
        }
    }

    @Test
    @Tag("seeds")
    void retriesAndFirstDeliveriesDoNotStarveEachOther() {
        for (int seed : Scale.CURRENT.seeds(50)) {
            ShareSimulation simulation = new ShareSimulation(seed, Scenario.ENDLESS_RETRIES, ShareSimulation.Bug.NONE);
            assertThatCode(() -> simulation.run(/* withResets= */ false))
                    .as("seed %d", seed)
                    .doesNotThrowAnyException();
        }
    }

    @Test
    @Tag("seeds")
    void givingMemoryBackLosesRepeatsAndReordersNothing() {
        int evictingRuns = 0;
        List<Integer> seeds = Scale.CURRENT.seeds(60);
        for (int seed : seeds) {
            ShareSimulation simulation = new ShareSimulation(seed, Scenario.EVICTIONS, ShareSimulation.Bug.NONE);
            assertThatCode(() -> simulation.run(/* withResets= */ false))
                    .as("seed %d", seed)
                    .doesNotThrowAnyException();
            evictingRuns += simulation.laneKinds.contains(Kind.UNSORTED) ? 1 : 0;
        }
        if (Scale.CURRENT.hasManySeeds()) {
            assertThat(evictingRuns).isGreaterThan(seeds.size() / 4);
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"KAFKA_DEFAULTS", "NAMED_LATER"})
    @Tag("seeds")
    void kafkaDefaultsLetNoUnfinishedJobBeDeleted(Scenario scenario) {
        for (int seed : Scale.CURRENT.seeds(50)) {
            ShareSimulation simulation = new ShareSimulation(seed, scenario, ShareSimulation.Bug.NONE);
            assertThatCode(() -> simulation.run(/* withResets= */ false))
                    .as("seed %d", seed)
                    .doesNotThrowAnyException();
        }
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
    @Tag("mutants")
    void aPlantedBugIsCaught(ShareSimulation.Bug bug) {
        assertThatThrownBy(() -> IntStream.range(0, 500)
                        .forEach(seed -> new ShareSimulation(seed, bug.scenario, bug)
                                .run(bug == ShareSimulation.Bug.DOES_NOT_STORE_RESETS)))
                .isInstanceOf(ShareSimulation.Violation.class);
    }

    @ParameterizedTest
    @CsvSource({"LANES,false", "LANES,true", "BLOCKED_KEY,false", "FAILING_TENANTS,false"})
    @Tag("seeds")
    void lanesFinishEveryMessageOnceAndLetEveryKeyProgress(Scenario scenario, boolean withResets) {
        Set<Kind> kinds = new HashSet<>();
        // The runs with failing tenants are far longer.
        for (int seed : scenario == Scenario.FAILING_TENANTS ? Scale.CURRENT.seeds(100) : SEEDS) {
            ShareSimulation simulation = new ShareSimulation(seed, scenario, ShareSimulation.Bug.NONE);
            assertThatCode(() -> simulation.run(withResets)).as("seed %d", seed).doesNotThrowAnyException();
            kinds.addAll(simulation.laneKinds);
        }
        if (Scale.CURRENT.hasManySeeds() && scenario == Scenario.LANES) {
            assertThat(kinds).contains(Kind.LEVEL, Kind.FLOW, Kind.KEY);
        }
    }
}
