package io.millrace.raft.sim.directory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.millrace.raft.sim.mutation.Mutant;
import io.millrace.raft.sim.mutation.MutatedSources;
import io.millrace.testing.Scale;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/** Runs {@link WrongDiskSimulation}, with and without planted bugs. */
class WrongDiskSimulationTest {
    private static final List<Integer> SEEDS = Scale.CURRENT.seeds(300);
    private static final String AGE = "io.millrace.raft.log.table.DirectoryAge";
    private static final String TABLE = "io.millrace.raft.log.table.ReplicaTable";

    static final List<Mutant> MUTANTS = List.of(
            Mutant.of("a peer's report is ignored", AGE, "!isInHistory(report.stored())", "false"),
            Mutant.of("only the run of a position is compared", AGE, "&& reached.position() >= seen.count()", ""),
            Mutant.of(
                    "an old copy can run past the stored position",
                    AGE,
                    "seen.run() < firstRun",
                    "seen.run() < table.durablePosition().run() || seen.run() < firstRun"),
            Mutant.of("a position is announced before the check", AGE, "checkedPeers.contains(peer) &&", ""),
            Mutant.of("an unregistered directory announces its position", AGE, "&& isRegistered.getAsBoolean()", ""),
            Mutant.of(
                    "a restart forgets that the directory is outdated",
                    AGE,
                    "savedFinding.ifPresent(outdated::complete);",
                    ""),
            Mutant.of("a reset keeps the directory's id", AGE, "identity.run();", ""),
            Mutant.of(
                    "a reset does not mark the replicas",
                    AGE,
                    "LossMark.suspect(log.getValue());",
                    "",
                    "new LowerBound(0, Long.MAX_VALUE)",
                    "LowerBound.ZERO"),
            Mutant.of(
                    "a position is announced before it is durable",
                    TABLE,
                    "position = stagePositions();",
                    "position = stagePositions(); durablePosition = position;"),
            Mutant.of(
                    "the positions of peers are not stored",
                    TABLE,
                    "for (String peer : names(RowKind.PEER))",
                    "for (String peer : List.<String>of())"),
            Mutant.of(
                    "the identity of a log is not checked",
                    "io.millrace.raft.runtime.DiskLogLocation",
                    "new ClosedLog(storage).checkIdentity(identity(), bound());",
                    ""),
            Mutant.of(
                            "a read does not check the term",
                            "io.millrace.raft.log.LogReader",
                            "frames.term() != expected",
                            "false")
                    .lastFoundIn(95));

    static final List<Mutant> SELECTED_MUTANTS = Scale.CURRENT.sample(MUTANTS);

    @Test
    @Tag("seeds")
    void wrongDisksLoseNoRecordAndCrashesRaiseNoAlarm() {
        for (int seed : SEEDS) {
            WrongDiskSimulation simulation = new WrongDiskSimulation(seed);
            Throwable violation = catchThrowable(simulation::run);
            if (violation != null) {
                throw new AssertionError("seed " + seed + " failed after " + simulation.history(), violation);
            }
        }
    }

    @Test
    @Tag("slow")
    void sameSeedGivesSameHistory() {
        WrongDiskSimulation first = new WrongDiskSimulation(SEEDS.get(0));
        WrongDiskSimulation second = new WrongDiskSimulation(SEEDS.get(0));
        first.run();
        second.run();
        assertThat(second.history()).isEqualTo(first.history());
    }

    @ParameterizedTest(name = "{0}")
    @FieldSource("MUTANTS")
    void patchMatchesItsSource(Mutant mutant) throws IOException {
        assertThat(MutatedSources.patchedSources(mutant.patches())).isNotEmpty();
    }

    @ParameterizedTest(name = "{0}")
    @FieldSource("SELECTED_MUTANTS")
    @Tag("mutants")
    void mutantIsDetected(Mutant mutant) throws IOException, ReflectiveOperationException {
        Object found = MutatedSources.with(mutant.patches())
                .loadClass(WrongDiskSimulation.class.getName())
                .getMethod("findViolation", long.class, long.class)
                .invoke(null, mutant.likelySeed(), 500);
        System.out.printf("%s: %s%n", mutant, found);
        assertThat(found).isNotNull();
    }
}
