package io.millrace.partition.replica.compaction;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.replica.replay.PartitionStateMachine;
import io.millrace.raft.sim.ModelBehavior;
import io.millrace.raft.sim.SimulatedCluster;
import io.millrace.raft.sim.ViolationSearch;
import io.millrace.raft.sim.environment.Fault;
import io.millrace.raft.sim.environment.FaultCounts;
import io.millrace.raft.sim.model.Compaction;
import io.millrace.raft.sim.model.HashingStateMachine;
import io.millrace.raft.sim.model.Scenario;
import io.millrace.raft.sim.model.SimulationFailure;
import io.millrace.raft.sim.mutation.Mutant;
import io.millrace.raft.sim.mutation.MutatedSources;
import io.millrace.testing.Scale;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/**
 * Simulates a compacted partition (docs/dev/partitions.md#log-compaction), and checks that the simulation detects
 * planted bugs.
 */
public class CompactionSimulationTest {
    private static final List<Integer> SEEDS = Scale.CURRENT.seeds(60);
    private static final long SEARCH_SEEDS = 300;
    private static final long STEPS = 10_000;

    private static final String CLEANER = "io.millrace.partition.replica.compaction.LogCleaner";
    private static final String STORE = "io.millrace.raft.log.CompactedLogStore";
    private static final String INCOMING = "io.millrace.raft.log.IncomingCompactedLog";
    private static final String OUTGOING = "io.millrace.raft.log.OutgoingSnapshot";
    private static final String SNAPSHOTS = "io.millrace.raft.core.SnapshotReplication";

    static final List<Mutant> MUTANTS = List.of(
            Mutant.of(
                            "the snapshot is installed before the compacted log is durable",
                            STORE,
                            "void complete(CompactedLogSummary contents) throws IOException { file.flush();",
                            "void complete(CompactedLogSummary contents) throws IOException { if (!verified) { file.flush(); }",
                            "public CompactedLogSummary verify() throws IOException {",
                            "boolean verified; public CompactedLogSummary verify() throws IOException { verified = true;")
                    .lastFoundIn(4),
            Mutant.of(
                    "a follower merges its own records into the leader's compacted log",
                    INCOMING,
                    "var _ = store.install(pending);",
                    """
                    try (CompactedLog own = store.open(); var merged = store.createPending()) {
                        if (store.install(pending) && own != null && own.summary().endOffset() < summary.endOffset()) {
                            var writer = new CompactedLogWriter(merged, summary.startOffset());
                            try (CompactedLog received = store.open()) {
                                for (var cursor : java.util.List.of(
                                        own.cursor(0), received.cursor(own.summary().endOffset()))) {
                                    for (var frame = cursor.next(); frame != null; frame = cursor.next()) {
                                        writer.append(frame.batch(), frame.tombstoneMillis());
                                    }
                                }
                            }
                            writer.finish(summary.cleanOffset(), summary.createdMillis());
                            store.install(merged);
                        }
                    }
                    """),
            Mutant.of(
                            "a tombstone is dropped in the round that first sees it with a full table",
                            CLEANER,
                            "keptTombstone |= !expired;",
                            "expired |= record.offset() >= cleanOffset; keptTombstone |= !expired;")
                    .lastFoundIn(2));

    static final List<Mutant> MORE_MUTANTS = List.of(
            Mutant.of("the leader sends the snapshot alone", OUTGOING, "if (file == null) {", "if (offset >= 0) {"),
            Mutant.of(
                    "a follower acknowledges the compacted log without storing it",
                    SNAPSHOTS,
                    "if (fileBytes > 0 && !hasCompactedLogOf(request.snapshot())) {",
                    "storedEndOffset = OptionalLong.of(Long.MAX_VALUE); if (fileBytes < 0) {"),
            Mutant.of(
                            "a tombstone's retention starts although its key did not fit into the table",
                            CLEANER,
                            "|| frame.batch().nextOffset() > cleanOffset",
                            "")
                    .lastFoundIn(15));

    private static class Compacting extends ModelBehavior {
        @Override
        protected Optional<Compaction> compaction() {
            return Optional.of(new ProductionCompaction());
        }
    }

    @Test
    @Tag("seeds")
    void everyReplicaKeepsTheStateOfTheCommittedRecords() {
        FaultCounts counts = new FaultCounts();
        for (int seed : SEEDS) {
            counts.add(run(new Compacting(), seed).faults());
        }
        System.out.println(counts.toMap());
        if (Scale.CURRENT.hasManySeeds()) {
            assertThat(counts.toMap())
                    .containsKeys(
                            Fault.LOG_CLEANED, Fault.CLEANING_ABANDONED, Fault.COMPACTED_LOG_RECEIVED, Fault.REBUILT);
        }
    }

    @Test
    @Tag("slow")
    void sameSeedGivesSameHistory() {
        assertThat(run(new Compacting(), 2).traceHash())
                .isEqualTo(run(new Compacting(), 2).traceHash());
    }

    @Test
    @Tag("mutants")
    void cleaningUncommittedRecordsIsDetected() {
        ModelBehavior bug = new Compacting() {
            @Override
            protected long cleanUpTo(long stableIndex, long lastIndex) {
                return lastIndex;
            }
        };
        assertThat(findViolation(bug, 1)).startsWith("READ_INTEGRITY");
    }

    @Test
    @Tag("mutants")
    void truncatingBeforeTheCompactedLogIsInstalledIsDetected() {
        ModelBehavior bug = new Compacting() {
            @Override
            protected boolean truncatesBeforeCleaning() {
                return true;
            }
        };
        assertThat(findViolation(bug, 1)).startsWith("COMPACTION_PRESERVES_STATE");
    }

    @Tag("mutants")
    @ParameterizedTest(name = "{0}")
    @FieldSource("MUTANTS")
    void mutantIsDetected(Mutant mutant) throws IOException, ReflectiveOperationException {
        Object found = MutatedSources.with(mutant.patches())
                .loadClass(CompactionSimulationTest.class.getName())
                .getMethod("findViolation", long.class)
                .invoke(null, mutant.likelySeed());
        System.out.printf("%s: %s%n", mutant, found);
        assertThat((String) found).isNotNull().doesNotStartWith("INTERNAL_INVARIANTS");
    }

    static final List<Mutant> SELECTED_MUTANTS = Scale.CURRENT.sample(MORE_MUTANTS);

    @ParameterizedTest(name = "{0}")
    @FieldSource("SELECTED_MUTANTS")
    @Tag("mutants")
    void furtherMutantIsDetected(Mutant mutant) throws IOException, ReflectiveOperationException {
        mutantIsDetected(mutant);
    }

    @ParameterizedTest(name = "{0}")
    @FieldSource({"MUTANTS", "MORE_MUTANTS"})
    void patchMatchesItsSource(Mutant mutant) throws IOException {
        assertThat(MutatedSources.patchedSources(mutant.patches())).isNotEmpty();
    }

    /** Returns {@code PROPERTY in seed N}, or null if no seed finds a bug in the classes of this class's loader. */
    public static @Nullable String findViolation(long likelySeed) {
        return findViolation(new Compacting(), likelySeed);
    }

    private static @Nullable String findViolation(ModelBehavior behavior, long likelySeed) {
        for (long seed : ViolationSearch.seeds(likelySeed, SEARCH_SEEDS)) {
            try {
                run(behavior, seed);
            } catch (SimulationFailure e) {
                return e.property() + " in seed " + seed;
            }
        }
        return null;
    }

    private static SimulatedCluster run(ModelBehavior behavior, long seed) {
        Scenario scenario = seed % 4 == 0 ? Scenario.ofSeed(seed).withReassignments() : Scenario.ofSeed(seed);
        SimulatedCluster cluster = new SimulatedCluster(
                scenario, behavior, Set.of(), () -> new HashingStateMachine(new PartitionStateMachine()));
        cluster.run(STEPS);
        cluster.heal();
        return cluster;
    }
}
