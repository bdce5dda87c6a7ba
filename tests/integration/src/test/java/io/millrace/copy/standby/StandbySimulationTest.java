package io.millrace.copy.standby;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.copy.CopyException;
import io.millrace.copy.log.CopierStore;
import io.millrace.copy.log.Origin;
import io.millrace.copy.replay.FailbackExport;
import io.millrace.partition.producer.Seal;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.raft.sim.mutation.MutatedSources;
import io.millrace.raft.sim.mutation.MutatedSources.Patch;
import io.millrace.testing.Scale;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the simulation of the switches, and checks that it finds bugs that are planted in their real sources. */
class StandbySimulationTest {
    private static final List<Integer> SEEDS = Scale.CURRENT.seeds(10_000);
    private static final String SWITCHOVER = Switchover.class.getName();

    static final List<Patch> BUGS = List.of(
            new Patch(Seal.class.getName(), "known.version() >= roleVersion &&", ""),
            new Patch(SWITCHOVER, "primary.sealAndEndTransactions(demoted.version(), plainSeals(topics));", ""),
            new Patch(
                    SWITCHOVER,
                    "endsOf(here.seal(role.version(), plainSeals(own.getTopicsList())))",
                    "currentEnds(here.describe())"),
            new Patch(SWITCHOVER, "standby.get().changeRole(roleOf(other).next(Kind.STANDBY, process));", ""),
            new Patch(
                    SWITCHOVER,
                    "ends.size() < sealed.size()) {",
                    "true) { for (var it : topics)"
                            + " here.writeCopierStore(role.version(), Map.of(Lineage.END + it.getUuid(), \"\"));"),
            new Patch(SWITCHOVER, "here.seal(role.version(), seals);", ""),
            new Patch(SWITCHOVER, "end > from ? from : from + gap", "from + gap"),
            new Patch(SWITCHOVER, "&& end - from <= gap", ""),
            new Patch(SWITCHOVER, "&& roleOf(old).epoch() < roleOf(own).epoch()", ""),
            new Patch(Lineage.class.getName(), "+ standby.epoch()", ""));

    @Test
    @Tag("seeds")
    void noSequenceOfKilledAndConcurrentCommandsLosesARecord() {
        for (int seed : SEEDS) {
            assertThat(StandbySimulation.findViolation(seed, 1)).isEmpty();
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
                .loadClass(StandbySimulation.class.getName())
                .getMethod("findViolation", long.class, long.class)
                .invoke(null, 0, 1_500);
        assertThat(found).asString().startsWith("seed ");
    }

    /** The old primary loses the copied records from offset 10 on, and then acknowledges others at their offsets. */
    @ParameterizedTest
    @ValueSource(ints = {12, 20, 25})
    void recordsAtReusedOffsetsAreExported(int end) {
        var east = new ModelCluster("east", new Random(1), () -> {});
        var west = new ModelCluster("west", new Random(2), () -> {});
        var original = east.create(ModelCluster.UNFLUSHED);
        var failover = new Switchover(west, "failover");
        west.changeRole(failover.checkStart(west.describe(), new ClusterRole.Peer("east", "east"), east.role()));
        var copy = west.create(ModelCluster.UNFLUSHED);
        var origin = new Origin("east/0", Long.toString(original.uuid.getMostSignificantBits()));
        west.store.put(copy.uuid.toString(), CopierStore.encode(origin));
        west.store.put("user ops", CopierStore.COPIED);
        IntStream.range(0, 20).forEach(value -> copy.stored.put(copy.end++, value));
        IntStream.range(0, end).forEach(value -> original.stored.put(original.end++, value < 10 ? value : 100 + value));
        failover.becomePrimary(west.role(), 1_000, Switchover.Cut.KEEP_ALL);

        List<FailbackExport.Range> tails = new ArrayList<>();
        new Switchover(east, "failback").failBack(west, plan -> tails.addAll(plan.tails()), false);

        assertThat(tails).singleElement().matches(it -> it.from() > 0 && it.from() <= 10 && it.until() == end);
        assertThat(east.topics).as("the topic is copied again").isEmpty();
        assertThat(east.store).as("a shared super user is not its own").containsKey("user ops");
    }

    /** Found by seed 8334: after further switches, the paused command exported records that both clusters had. */
    @Test
    void failbackThatWasOvertakenExportsNothing() {
        var duringCall = new ArrayDeque<Runnable>();
        var east = new ModelCluster("east", new Random(1), () -> {});
        var west = new ModelCluster(
                "west",
                new Random(2),
                () -> Optional.ofNullable(duringCall.poll()).ifPresent(Runnable::run));
        var promotion = new Switchover(west, "promotion");
        west.changeRole(promotion.checkStart(west.describe(), new ClusterRole.Peer("east", "east"), east.role()));
        promotion.promote(west.role(), east, () -> {});

        // The first call describes the new primary, and the second reads its copier store for the plan.
        duringCall.add(() -> {});
        duringCall.add(() -> new Switchover(east, "second failback").failBack(west, plan -> {}, false));
        List<Switchover.FailbackPlan> exports = new ArrayList<>();

        assertThatThrownBy(() -> new Switchover(east, "paused failback").failBack(west, exports::add, false))
                .isInstanceOf(CopyException.class);
        assertThat(east.role().kind()).isEqualTo(ClusterRole.Kind.STANDBY);
        assertThat(exports).isEmpty();
    }
}
