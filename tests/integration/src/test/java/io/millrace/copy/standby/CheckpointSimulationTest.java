package io.millrace.copy.standby;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.client.common.ErrorCode;
import io.millrace.copy.standby.ModelPrimary.Application;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.StateItem;
import io.millrace.raft.sim.mutation.MutatedSources;
import io.millrace.raft.sim.mutation.MutatedSources.Patch;
import io.millrace.testing.Scale;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.FieldSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the simulation of the copier and the rollback, and checks that it finds bugs that are planted in their sources. */
class CheckpointSimulationTest {
    private static final String SESSION = StandbySession.class.getName();
    private static final String PARTIAL = PartialCheckpoint.class.getName();
    private static final String ROLLBACK = Rollback.class.getName();

    static final List<Patch> BUGS = List.of(
            new Patch(SESSION, "checkpoint.getAtomic() && missed.affects(checkpoint)", "false"),
            new Patch(SESSION, "missed.saveTails(complete.get());", ""),
            new Patch(SESSION, "&& isCopied(it, it.checkpoint().getTopicsList())", ""),
            new Patch(PARTIAL, "dependents.put(link.getSecond(), link.getFirst());", ""),
            new Patch(PARTIAL, "inputs.forEach(input -> dependents.put(input, name));", ""),
            new Patch(PARTIAL, "!next.hasLinks() ||", ""),
            new Patch(PARTIAL, "!dependents.containsKey(GROUP + it.getName()) ||", ""),
            new Patch(PARTIAL, "partition.log().getStart() > old.getTransactionsEnd()", "false"),
            new Patch(ROLLBACK, "discarded.add(later);", ""),
            new Patch(ROLLBACK, "appendTail(it.getKey(), log, copiedEnd);", ""));

    private final CheckpointSimulation simulation = new CheckpointSimulation(1);
    private final ModelPrimary primary = simulation.primary;

    @Test
    @Tag("seeds")
    void failoverKeepsTransactionsWholeAndSkipsNoWork() {
        for (int seed : Scale.CURRENT.seeds(1_000)) {
            assertThat(CheckpointSimulation.findViolation(seed, 1)).isEmpty();
        }
    }

    @ParameterizedTest
    @FieldSource("BUGS")
    void aPlantedBugStillMatchesTheSource(Patch bug) throws Exception {
        assertThat(MutatedSources.patchedSources(List.of(bug))).hasSize(1);
    }

    @Tag("mutants")
    @ParameterizedTest
    @FieldSource("BUGS")
    void aPlantedBugIsFound(Patch bug) throws Exception {
        Object found = MutatedSources.with(List.of(bug))
                .loadClass(CheckpointSimulation.class.getName())
                .getMethod("findViolation", long.class, long.class)
                .invoke(null, 0, 3_000);

        assertThat(found).asString().startsWith("seed ");
    }

    @Test
    void checkpointsCompleteAlthoughEveryJobIsTrimmedBeforeItIsCopied() {
        Application producer = primary.add(Application.NO_INPUT, List.of(0), false);
        Application worker = primary.add(0, List.of(1), false);

        for (int round = 0; round < 20; round++) {
            primary.step(producer, true);
            primary.step(worker, true);
            primary.trim(0);
            assertThat(simulation.completeRound() || round == 0).isTrue();
        }

        simulation.failOver();
        assertThat(simulation.standby.offsets).containsEntry(worker.group(), 20L);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void trimmedInputOfAHeldConsumerHoldsBackOnlyItsProducer(boolean isTransactional) {
        Application source = primary.add(Application.NO_INPUT, List.of(0), false);
        Application producer = primary.add(0, List.of(1), true);
        Application worker = primary.add(1, List.of(2), isTransactional);
        Application unrelated = primary.add(0, List.of(3), true);
        simulation.completeRound();
        simulation.standby.failing.add(2);

        for (int round = 0; round < 60; round++) {
            List.of(source, producer, producer, worker, worker, unrelated, unrelated)
                    .forEach(it -> primary.step(it, true));
            primary.trim(1);
            simulation.completeRound();
        }
        simulation.failOver();

        assertThat(simulation.standby.offsets).containsExactly(Map.entry(unrelated.group(), 60L));
    }

    @Test
    void overlappingLongTransactionsDoNotHoldGroupsBackForEver() {
        Application producer = primary.add(Application.NO_INPUT, List.of(0, 1), false);
        Application worker = primary.add(1, List.of(2), false);
        Application unrelated = primary.add(1, List.of(3), true);
        Application first = primary.add(Application.NO_INPUT, List.of(0), true);
        Application second = primary.add(Application.NO_INPUT, List.of(0), true);
        simulation.completeRound();
        primary.step(first, true);

        var highest = new AtomicLong();
        simulation.standby.beforeWrite = () -> {
            long offset = simulation.standby.offsets.getOrDefault(unrelated.group(), 0L);
            assertThat(offset).as("a position never moves back").isGreaterThanOrEqualTo(highest.getAndSet(offset));
        };

        // Each transaction lasts for 40 rounds, and begins in the middle of the other producer's.
        for (int round = 1; round < 140; round++) {
            List.of(producer, worker, unrelated, unrelated).forEach(it -> primary.step(it, true));
            if (round % 20 == 0) {
                Application next = round % 40 == 0 ? first : second;
                if (next.open != null) {
                    primary.step(next, true);
                }
                primary.step(next, true);
            }
            simulation.completeRound();
            assertThat(simulation.standby.offsets.getOrDefault(unrelated.group(), 0L))
                    .isGreaterThanOrEqualTo(round - StuckPartitions.CHECKPOINTS - 1L);
        }
        simulation.failOver();

        assertThat(simulation.standby.offsets.get(worker.group())).isGreaterThanOrEqualTo(60);
    }

    @Test
    void failoverIgnoresAPartitionThatTheStandbyHasRefusedToAdd() {
        simulation.completeRound();
        Map<String, String> store = simulation.standby.entries();
        var partial = CheckpointStore.read(0, store).orElseThrow().toBuilder();
        partial.getTopicsBuilder(0).addPartitionsBuilder();
        simulation.standby.updateStore(() -> CheckpointStore.write(0, partial.build(), store));

        assertThat(simulation.rollBack()).hasSize(CheckpointSimulation.TOPICS);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void stuckPartitionHoldsBackOnlyWhatSharesTransactionsWithIt(boolean isOpenTransaction) {
        Application producer = primary.add(Application.NO_INPUT, List.of(0), false);
        Application connected = primary.add(0, List.of(1, 2), true);
        Application unrelated = primary.add(0, List.of(3), true);
        simulation.completeRound();
        if (isOpenTransaction) {
            primary.step(primary.add(Application.NO_INPUT, List.of(1), true), true);
        } else {
            simulation.standby.failing.add(1);
        }

        for (int round = 0; round < 60; round++) {
            List.of(producer, connected, connected, unrelated, unrelated).forEach(it -> primary.step(it, true));
            simulation.completeRound();
        }
        simulation.failOver();

        assertThat(simulation.standby.logs.get(3)).hasSize(60);
        assertThat(simulation.standby.logs.get(2)).hasSizeLessThan(10);
        assertThat(simulation.warnings).anyMatch(it -> it.contains("the copy of t1-0 had stopped"));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void tailOfTheStoredCheckpointSurvivesItsDeletionInThePrimary(boolean restartsCopier) {
        Application slow = primary.add(Application.NO_INPUT, List.of(0), true);
        Application producer = primary.add(Application.NO_INPUT, List.of(0), false);
        Application worker = primary.add(0, List.of(1), true);
        primary.step(slow, true);
        primary.step(producer, true);
        assertThat(simulation.completeRound()).isTrue();
        if (restartsCopier) {
            simulation.restartCopier();
        }

        List.of(slow, worker, worker, worker, worker).forEach(it -> primary.step(it, true));
        primary.trim(0);
        simulation.standby.copy(0, 10);
        simulation.failOver();

        assertThat(simulation.standby.logs.get(0)).containsOnlyKeys(1L);
    }

    @ParameterizedTest
    @CsvSource({"true, REMOTE_STORAGE_UNAVAILABLE", "true, REMOTE_OBJECT_DAMAGED", "false, CORRUPT_BATCH"})
    void failedSearchForTheLastRecordIsOnlyAWarning(boolean isTiered, ErrorCode error) {
        primary.step(primary.add(Application.NO_INPUT, List.of(0), false), true);
        simulation.completeRound();
        simulation.standby.failReads(isTiered, error);

        assertThat(simulation.rollBack())
                .hasSize(CheckpointSimulation.TOPICS)
                .containsEntry(new TopicPartition("t0", 0), Lineage.PartitionEnd.at(1));

        assertThat(simulation.warnings)
                .singleElement()
                .asString()
                .contains("cannot find the last record of t0-0", "cannot read the segment");
    }

    @Test
    void unavailableCoordinatorDoesNotKeepOtherQueuesAtTheirOldCopies() {
        simulation.completeRound();
        ModelStandby standby = simulation.standby;
        Checkpoint stored = CheckpointStore.read(0, standby.entries()).orElseThrow().toBuilder()
                .addItems(queue("first", 9))
                .addItems(queue("second", 9))
                .build();
        standby.updateStore(() -> CheckpointStore.write(0, stored, standby.entries()));
        standby.failCoordinator(queue("first", 1));

        assertThatThrownBy(simulation::rollBack).hasMessageContaining("--keep-all");
        simulation.rollBack(/* keepsAll= */ true);

        assertThat(standby.writtenQueues).containsExactly(queue("first", 9));
        assertThat(simulation.warnings).anyMatch(it -> it.startsWith("queue second is unavailable"));
    }

    @Test
    void failoverWithoutACheckpointWarnsThatQueuesMayBeOld() {
        simulation.rollBack(/* keepsAll= */ true);

        assertThat(simulation.warnings).singleElement().asString().contains("may be minutes old");
    }

    private static StateItem queue(String name, long position) {
        var item = StateItem.newBuilder().setKind(StateItem.Kind.SHARE_GROUP).setName(name);
        item.addEntriesBuilder()
                .getShareGroupBuilder()
                .addCursorsBuilder()
                .setTopic("t0")
                .setPosition(position);
        return item.build();
    }
}
