package io.millrace.controller;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.sim.mutation.MutatedSources;
import io.millrace.raft.sim.mutation.MutatedSources.Patch;
import io.millrace.testing.Scale;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/**
 * Mutation tests that check that the cluster simulation detects injected bugs within the seeds of
 * {@link ClusterSimulationTest}.
 */
@Tag("slow")
class MutatedClusterTest {
    private static final long SEEDS = 100;

    private static final String CLUSTER = "io.millrace.controller.metadata.ClusterMetadata";
    private static final String TOPIC = "io.millrace.controller.metadata.TopicMetadata";
    private static final String HARD_STATE = "io.millrace.raft.message.HardState";

    record Mutant(String name, List<Patch> patches) {
        @Override
        public String toString() {
            return name;
        }
    }

    static final List<Mutant> MUTANTS = List.of(
            new Mutant(
                    "a surplus voter is never demoted",
                    List.of(new Patch(
                            "io.millrace.raft.membership.ReassignmentPlanner",
                            "if (!hasSurplusVoter()) {",
                            "if (!hasSurplusVoter() || keepsLearners) {"))),
            new Mutant(
                    "commands from a superseded controller are applied",
                    List.of(
                            new Patch(
                                    CLUSTER,
                                    "if (command.epoch() != controllerEpoch) {",
                                    "if (command.epoch() != controllerEpoch && command instanceof MetadataCommand.ClaimController) {"))),
            new Mutant(
                    "a broker deletes its replica before the reassignment is complete in the metadata",
                    List.of(new Patch(
                            TOPIC,
                            "return replicas(partition).contains(brokerId)\n",
                            "return targetReplicas(partition).contains(brokerId)\n"))),
            new Mutant(
                    "a replica whose broker lost its disk votes immediately",
                    List.of(new Patch(
                            HARD_STATE,
                            "return new HardState(term, vote, incarnation, true, List.of());",
                            "return new HardState(term, vote, incarnation, false, List.of());"))),
            new Mutant(
                    "a completion report for an earlier reassignment completes the next one",
                    List.of(new Patch(CLUSTER, "known.index() == done.index() && ", ""))),
            new Mutant(
                    "cancelling a reassignment deletes the replicas that it created",
                    List.of(new Patch(TOPIC, "known.supersededTargets().contains(brokerId)\n", "false\n"))));

    static final List<Mutant> SELECTED_MUTANTS = Scale.CURRENT.sample(MUTANTS);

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
                .loadClass(ClusterSimulation.class.getName())
                .getMethod("findViolation", long.class)
                .invoke(null, SEEDS);
        System.out.printf("%s: %s%n", mutant, found);
        assertThat(found).as("a violated property within %s seeds", SEEDS).isNotNull();
    }
}
