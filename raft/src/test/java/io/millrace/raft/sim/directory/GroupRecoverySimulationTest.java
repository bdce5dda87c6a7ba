package io.millrace.raft.sim.directory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.millrace.raft.sim.mutation.Mutant;
import io.millrace.raft.sim.mutation.MutatedSources;
import io.millrace.testing.Scale;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/** Runs {@link GroupRecoverySimulation}, with and without planted bugs. */
class GroupRecoverySimulationTest {
    private static final String LOCATION = "io.millrace.raft.runtime.DiskLogLocation";

    static final List<Mutant> MUTANTS = List.of(
            Mutant.of(
                    "generations share an address",
                    "io.millrace.raft.runtime.RaftGroup",
                    ".inGeneration(recovery.generation())",
                    ""),
            Mutant.of("the other logs are kept", LOCATION, "!recovery.isPrefixOfSource(last)", "false"),
            Mutant.of("an interrupted takeover is not undone", LOCATION, "log.truncateFrom(kept.index() + 1);", ""),
            Mutant.of(
                    "the source keeps its loss mark", LOCATION, "clearLossMark(); // The operator", "// The operator"),
            Mutant.of(
                    "the journal of the old generation applies",
                    "io.millrace.raft.runtime.DataLossDetector",
                    "found.journal.term() < recovery.term() &&",
                    "false &&"));

    static final List<Mutant> SELECTED_MUTANTS = Scale.CURRENT.sample(MUTANTS);

    @Test
    @Tag("seeds")
    void recoveredGroupKeepsTheSourcesLogAndRegainsItsVoters() {
        for (int seed : Scale.CURRENT.seeds(500)) {
            assertThatCode(new GroupRecoverySimulation(seed)::run)
                    .as("seed %d", seed)
                    .doesNotThrowAnyException();
        }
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
                .loadClass(GroupRecoverySimulation.class.getName())
                .getMethod("findViolation", long.class, long.class)
                .invoke(null, mutant.likelySeed(), 200);
        System.out.printf("%s: %s%n", mutant, found);
        assertThat(found).isNotNull();
    }
}
