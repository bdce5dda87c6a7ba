package io.millrace.cli.mirror;

import org.junit.jupiter.params.provider.FieldSource;
import io.millrace.cli.mirror.Lineage;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import io.millrace.partition.producer.Seal;
import io.millrace.cli.mirror.Switchover;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import io.millrace.client.admin.BackupAdmin.LogBounds;
import io.millrace.client.admin.StandbyAdmin.SealTarget;
import io.millrace.client.admin.StandbyAdmin.Status;
import io.millrace.client.admin.StandbyAdmin.TopicIdentity;
import io.millrace.protocol.standby.ClusterRole.Kind;
import io.millrace.protocol.standby.ClusterRole.Peer;
import io.millrace.raft.sim.mutation.MutatedSources;
import io.millrace.raft.sim.mutation.MutatedSources.Patch;
/** Runs the simulation of the switches, and checks that it finds bugs that are planted in their real sources. */
class StandbySimulationTest {
    private static final long SEEDS = Long.getLong("sim.standby.seeds", 1_500);
    private static final String SWITCHOVER = Switchover.class.getName();

    static final List<Patch> BUGS = List.of(
        new Patch(Seal.class.getName(), "known.version() >= roleVersion &&", ""),
        new Patch(SWITCHOVER, "endsOf(primary.sealAndEndTransactions(demoted.version(), plainSeals(topics)))", "Map.of()"),
        new Patch(SWITCHOVER, "endsOf(here.seal(role.version(), plainSeals(topics)))", "currentEnds(here.describe())"),
        new Patch(SWITCHOVER, "standby.get().changeRole(other.role().next(Kind.STANDBY, process));", ""),
        new Patch(SWITCHOVER, "!recorded.containsKey(topic.uuid())", "true"),
        new Patch(SWITCHOVER, "here.seal(role.version(), gaps);", ""),
        new Patch(SWITCHOVER, "end > from ? from : from + gap", "from + gap"),
        new Patch(SWITCHOVER, "&& end - from <= tailMax", ""),
        new Patch(SWITCHOVER, "&& old.role().epoch() < own.role().epoch()", ""),
        new Patch(Lineage.class.getName(), "+ standby.epoch()", ""));

    @Test
    void noSequenceOfKilledAndConcurrentCommandsLosesARecord() {
        assertThat(StandbySimulation.findViolation(Long.getLong("sim.standby.from", 0), SEEDS)).isEmpty();
    }

    @Tag("slow")
    @ParameterizedTest
    @FieldSource("BUGS")
    void aPlantedBugIsFound(Patch bug) throws Exception {
        Object found = MutatedSources.with(List.of(bug)).loadClass(StandbySimulation.class.getName())
                .getMethod("findViolation", long.class, long.class).invoke(null, 0, SEEDS);
        assertThat(found).asString().startsWith("seed ");
    }
}
