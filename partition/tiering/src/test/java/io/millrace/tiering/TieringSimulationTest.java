package io.millrace.tiering;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.producer.ProducerState;
import io.millrace.partition.replica.remote.TieringPolicy;
import io.millrace.partition.replica.remote.UploadScheduler;
import io.millrace.partition.replica.replay.PartitionStateMachine;
import io.millrace.raft.sim.mutation.MutatedSources;
import io.millrace.raft.sim.mutation.MutatedSources.Patch;
import io.millrace.testing.Scale;
import java.io.IOException;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

class TieringSimulationTest {
    private static final List<Integer> SEEDS = Scale.CURRENT.seeds(200);

    static final List<Named<Patch>> MUTANTS = List.of(
            mutant(
                    "a partly uploaded segment is deleted",
                    TieringPolicy.class,
                    "segment.nextOffset() <= committed.endOffset()",
                    "segment.baseOffset() < committed.endOffset()"),
            mutant("keys do not contain the term", UploadScheduler.class, "this.term = term;", "this.term = 1;"),
            mutant(
                    "a retry reuses the keys of the failed attempt",
                    UploadScheduler.class,
                    "isManifestStale |=",
                    "sequence -= outcome == Outcome.NOT_PREPARED ? 1 : 0; isManifestStale |="),
            mutant(
                    "a deposed leader sweeps the objects of its successor",
                    Archiver.class,
                    ".generation()) < 0",
                    ".generation()) != 0"),
            mutant(
                    "the cleanup of a range that was uploaded twice deletes the live object",
                    Archiver.class,
                    "&& !isReachable(manifest, key, name)) {",
                    "&& !isReachable(manifest, key, name)) {"
                            + "for (var ref : reader.pathTo(manifest, name.baseOffset().orElse(-1)))"
                            + "store.delete(ref.key());"),
            mutant("a second upload of a range is never collected", Archiver.class, "ref.key().equals(key)", "true"),
            mutant(
                    "garbage is deleted before the commit",
                    Archiver.class,
                    "return new RemoteLog.Prepared(",
                    "for (String old : garbage) store.delete(old); return new RemoteLog.Prepared("),
            mutant(
                    "a pointer counts before its commit",
                    ProducerState.class,
                    "logStart.onManifestAppended(manifest.index(),",
                    "logStart.advanceManifest("),
            mutant(
                    "a snapshot lacks the pointer that allowed it",
                    PartitionStateMachine.class,
                    "state.advanceManifest(manifestMin);",
                    ""),
            mutant(
                    "records of open transactions are uploaded",
                    DataObjectWriter.class,
                    "if (hasRoom(limitOffset))",
                    "if (hasRoom(Long.MAX_VALUE))"),
            mutant(
                    "retention counts a partly uploaded segment twice",
                    UploadScheduler.class,
                    "segment.baseOffset() >= pendingOffset()",
                    "segment.nextOffset() > pendingOffset()"),
            mutant(
                    "a page has the timestamp of its oldest object",
                    ManifestEditor.class,
                    ".max().orElseThrow()",
                    ".min().orElseThrow()"),
            mutant(
                    "a recreated topic uses the directory of the deleted one",
                    ObjectKeys.class,
                    "topicId + \"-\" + uuid",
                    "0"),
            mutant(
                    "the collection of a deleted topic includes its successor",
                    Archiver.class,
                    "store.forEachKey(directory, key",
                    "store.forEachKey(directory.replaceAll(\"[^/]+/$\", \"\"), key"));

    static final List<Named<Patch>> SELECTED_MUTANTS = Scale.CURRENT.sample(MUTANTS);

    private static Named<Patch> mutant(String name, Class<?> type, String original, String replacement) {
        return Named.of(name, new Patch(type.getName(), original, replacement));
    }

    @Test
    @Tag("seeds")
    void nothingIsLostAndNoOrphanRemains() {
        Map<TieringSimulation.Event, Integer> counts = new EnumMap<>(TieringSimulation.Event.class);
        for (int seed : SEEDS) {
            run(seed).forEach(event -> counts.merge(event, 1, Integer::sum));
        }
        System.out.println(SEEDS.size() + " seeds: " + counts);
        if (Scale.CURRENT.hasManySeeds()) {
            assertThat(counts).containsKeys(TieringSimulation.Event.values());
        }
    }

    @Test
    @Tag("slow")
    void aSeedAlwaysProducesTheSameRun() {
        List<TieringSimulation.Event> first = run(7);
        assertThat(run(7)).isEqualTo(first);
    }

    private static List<TieringSimulation.Event> run(int seed) {
        TieringSimulation simulation = new TieringSimulation(seed);
        try {
            simulation.run();
        } catch (IOException | RuntimeException e) {
            throw new AssertionError("Replay with -Dsim.seed=" + seed, e);
        }
        return simulation.events;
    }

    @ParameterizedTest(name = "{0}")
    @FieldSource("MUTANTS")
    void mutantMatchesTheSource(Patch patch) throws IOException {
        assertThat(MutatedSources.patchedSources(List.of(patch))).hasSize(1);
    }

    @ParameterizedTest(name = "{0}")
    @FieldSource("SELECTED_MUTANTS")
    @Tag("mutants")
    void mutantIsDetected(Patch patch) throws IOException, ReflectiveOperationException {
        Object found = MutatedSources.with(List.of(patch))
                .loadClass(TieringSimulation.class.getName())
                .getMethod("findViolation", long.class)
                .invoke(null, 100L);
        System.out.println(found);
        assertThat(found).isNotNull();
    }
}
