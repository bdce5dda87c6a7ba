package io.millrace.node.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.sim.mutation.Mutant;
import io.millrace.raft.sim.mutation.MutatedSources;
import io.millrace.testing.Scale;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/**
 * Runs {@link LifecycleSimulation}, with and without planted bugs. {@code -Dsim.lifecycle.events=N}
 * reports more events of the failed topic.
 */
class LifecycleSimulationTest {
    private static final List<Integer> SEEDS = Scale.CURRENT.seeds(200, 204, 876);

    private static final String REPORTS = GroupReports.class.getName();
    private static final String REPLICA = ReplicaLifecycle.class.getName();

    /** These need a fault within a very short state. A replica is also never reassigned to a broker that it has left. */
    private static final Set<String> RARE_TRANSITIONS = Set.of(
            "Deleting to Closed",
            "Failed to Suspended",
            "Suspended to Deleting",
            "Draining to Failed",
            "Idle to Failed",
            "Idle to Stopping",
            "Passivating to Draining");

    static final List<Mutant> MUTANTS = List.of(
            Mutant.of("a member without a majority is advertised", REPORTS, "&& isInEqualMajority(log)", ""),
            Mutant.of("old reports confirm a read", REPORTS, "&& peer.round() > round", "")
                    .lastFoundIn(9),
            Mutant.of("different logs count as equal", REPORTS, "&& report.last().equals(log.last())", ""),
            Mutant.of("a passive member that is behind is not repaired", REPORTS, "&& hasUnequalPeer(log)", "&& false"),
            Mutant.of("all equal members are advertised", REPORTS, "order.compare(peer.broker(), self) < 0", "false"),
            Mutant.of(
                    "followers do not wait for their idle leader",
                    REPORTS,
                    "!peer.is(MemberReport.Kind.PASSIVE)",
                    "peer.is(MemberReport.Kind.ACTIVE)"),
            Mutant.of(
                            "a member stops with uncommitted entries",
                            "io.millrace.raft.runtime.RaftMember",
                            "status.commitIndex() == last.index() &&",
                            "",
                            "state.last().index() == check.index()",
                            "true")
                    .lastFoundIn(102),
            Mutant.of(
                    "the removal of a summary is not flushed",
                    "io.millrace.raft.log.table.ReplicaTable",
                    "flush(); } catch (IOException e) { setSummary",
                    "if (closed) flush(); } catch (IOException e) { setSummary"),
            Mutant.of("no replica is evicted", Slots.class.getName(), "|| !allowsLeaving()", "|| true"),
            Mutant.of(
                    "a replica in use is never evicted",
                    Slots.class.getName(),
                    "ReplicaLifecycle::hasHadItsTurn",
                    "any -> false"),
            Mutant.of("initiated starts may take all slots", AdmissionQueue.class.getName(), "slots / 2", "slots"),
            Mutant.of(
                    "an evicted replica ignores its deadline",
                    REPLICA,
                    "|| isDueOrSchedule(draining.deadlineMillis())",
                    ""),
            Mutant.of("the fitness of brokers is ignored", REPORTS, "usesFitness ?", "false ?"),
            Mutant.of(
                    "a leader waits for a full follower", REPORTS, "|| fitnessOf(broker) == Fitness.CANNOT_APPEND", ""),
            Mutant.of(
                    "files are deleted during a run",
                    REPLICA,
                    "!(state instanceof Stopping)) {",
                    "!(state instanceof Stopping)) { context.effects.add(new LifecycleEffect.DeleteFiles(id));"),
            Mutant.of(
                    "held requests lose their order",
                    RequestGate.class.getName(),
                    "List.copyOf(held.values())",
                    "held.values().stream().sorted(java.util.Comparator.comparingLong(Held::waitedMillis)).toList()"));

    static final List<Mutant> SELECTED_MUTANTS = Scale.CURRENT.sample(MUTANTS);

    @Test
    @Tag("seeds")
    void partitionsServeAndComeToRestUnderFaults() {
        Set<String> missing = new TreeSet<>();
        LifecycleState.TRANSITIONS.forEach(
                (from, successors) -> successors.forEach(to -> missing.add(LifecycleSimulation.nameOf(from, to))));
        long summaryReads = 0;
        for (int seed : SEEDS) {
            LifecycleSimulation simulation = new LifecycleSimulation(seed);
            simulation.run();
            missing.removeAll(simulation.transitions());
            summaryReads += simulation.summaryReads();
        }
        if (Scale.CURRENT.hasManySeeds()) {
            assertThat(missing)
                    .isSubsetOf(
                            Scale.CURRENT.isFull() && SEEDS.get(0) == 1
                                    ? Set.of("Deleting to Closed")
                                    : RARE_TRANSITIONS);
            assertThat(summaryReads).isGreaterThan(10L * SEEDS.size());
        }
    }

    @Test
    @Tag("slow")
    void sameSeedGivesSameTrace() {
        LifecycleSimulation first = new LifecycleSimulation(SEEDS.get(0));
        LifecycleSimulation second = new LifecycleSimulation(SEEDS.get(0));
        first.run();
        second.run();
        assertThat(second.traceHash()).isEqualTo(first.traceHash());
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
                .loadClass(LifecycleSimulation.class.getName())
                .getMethod("findViolation", long.class, long.class)
                .invoke(null, mutant.likelySeed(), 200);
        System.out.printf("%s: %s%n", mutant, found);
        assertThat(found).isNotNull();
    }
}
