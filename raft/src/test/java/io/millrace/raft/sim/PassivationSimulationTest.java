package io.millrace.raft.sim;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.sim.mutation.Mutant;
import io.millrace.raft.sim.mutation.MutatedSources;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/**
 * Runs {@link PassivationSimulation}, with and without planted bugs. {@code -Dsim.passivation.seeds=N} runs more seeds.
 */
class PassivationSimulationTest {
    private static final long SEEDS = Long.getLong("sim.passivation.seeds", 30);
    private static final String RULES = "io.millrace.raft.passivation.Passivation";

    static final List<Mutant> MUTANTS = List.of(
            Mutant.of(
                    "a member without a majority is advertised",
                    RULES,
                    "speaksForEqualMembers() && isMajority(count(this::isEqual))",
                    "speaksForEqualMembers()"),
            Mutant.of("old reports confirm a read", RULES, "&& peer.round() > round", "")
                    .lastFoundIn(186),
            Mutant.of(
                    "different logs count as equal",
                    RULES,
                    "&& peer.report().last().equals(Objects.requireNonNull(idle).last())",
                    ""),
            Mutant.of(
                    "a passive member that is behind is not repaired",
                    RULES,
                    "|| count(peer -> !isEqual(peer)) == 0",
                    "|| count(Passivation::isRunning) == 0"),
            Mutant.of("all equal members are advertised", RULES, "rank(peer.broker()) < rank(self)", "false"),
            Mutant.of(
                    "followers do not wait for their idle leader",
                    RULES,
                    "&& count(peer -> reports(peer, Kind.IDLE_LEADER)) == 0",
                    ""),
            Mutant.of(
                    "a member stops with uncommitted entries",
                    "io.millrace.raft.runtime.RaftMember",
                    "quiesced && status.commitIndex() == last.index() &&",
                    ""),
            Mutant.of(
                    "the removal of a summary is not flushed",
                    "io.millrace.raft.log.table.ReplicaTable",
                    "flush(); } catch (IOException e) { setSummary",
                    "if (closed) flush(); } catch (IOException e) { setSummary"));

    @Test
    void groupsPassivateAndWakeUnderFaults() {
        long wakeUps = 0;
        long reads = 0;
        for (long seed = 1; seed <= SEEDS; seed++) {
            PassivationSimulation simulation = new PassivationSimulation(seed);
            simulation.run();
            wakeUps += simulation.count(proxy -> proxy.wakeUps);
            reads += simulation.count(proxy -> proxy.confirmedReads);
        }
        assertThat(wakeUps).isGreaterThan(10 * SEEDS);
        assertThat(reads).isGreaterThan(10 * SEEDS);
    }

    @ParameterizedTest(name = "{0}")
    @FieldSource("MUTANTS")
    @Tag("slow")
    void mutantIsDetected(Mutant mutant) throws IOException, ReflectiveOperationException {
        Object found = MutatedSources.with(mutant.patches())
                .loadClass(PassivationSimulation.class.getName())
                .getMethod("findViolation", long.class, long.class)
                .invoke(null, mutant.likelySeed(), 500);
        System.out.printf("%s: %s%n", mutant, found);
        assertThat(found).isNotNull();
    }
}
