package io.millrace.raft.sim;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.raft.log.segment.LogSettings;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.RaftSettings;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.raft.sim.environment.Fault;
import io.millrace.raft.sim.environment.FaultProfile;
import io.millrace.raft.sim.model.HashingStateMachine;
import io.millrace.raft.sim.model.Property;
import io.millrace.raft.sim.model.Scenario;
import io.millrace.raft.sim.model.SimulationFailure;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Scripted cases around the only state in which {@link SimulatedCluster#heal} does not require a recovery. There are no
 * random faults. The seed selects only latencies and the first leader, and each case holds for any seed.
 */
class DiskLossDuringReassignmentTest {
    private static final FaultProfile QUIET =
            new FaultProfile("quiet", FaultProfile.Network.GOOD, 0, 0, 1_000_000, Map.of(Fault.NETWORK_HEALED, 1));
    private static final long NEVER_MICROS = 1L << 50;
    private static final NodeId FIRST = new NodeId(1);
    private static final NodeId SECOND = new NodeId(2);
    private static final NodeId THIRD = new NodeId(3);

    /** The planted bug: the leader never learns that a member needs the log again. */
    private boolean dropsRejections;

    /** The group starts with two voters, so a member with an empty disk falls back to a configuration of two. */
    private final SimulatedCluster cluster = new SimulatedCluster(
            new Scenario(
                    Long.getLong("sim.seed", 1),
                    2,
                    1,
                    QUIET,
                    RaftSettings.DEFAULT.withQuiesceAfterMillis(RaftSettings.NEVER),
                    LogSettings.DEFAULT,
                    1 << 20,
                    NEVER_MICROS),
            new ModelBehavior() {
                @Override
                boolean sends(Message message) {
                    return !(dropsRejections && message instanceof Message.AppendRejected);
                }
            },
            Set.of(),
            HashingStateMachine::new);

    private final RunningReplica leader = cluster.replica(cluster.runUntilServed());
    private final SimulatedMember follower = cluster.member(leader.id().equals(FIRST) ? SECOND : FIRST);

    @BeforeEach
    void growToThreeVoters() {
        reassign(FIRST, SECOND, THIRD);
        cluster.runUntil(
                "three voters",
                () -> cluster.world.replicas().stream()
                        .allMatch(replica -> replica.core().membership().isVoter(THIRD)
                                && replica.core().isMembershipCommitted()));
        cluster.runUntilAcknowledged();
    }

    /** Found by seed 77 of the reassignment simulation. */
    @Test
    void groupThatShrinksBeforeItNoticesALostDiskRevertsThatAndRecovers() {
        follower.setStaysDown(true);
        follower.loseWholeDisk();
        startShrinking();

        cluster.heal();

        assertThat(cluster.hasLostOneOfTwoVoters()).isFalse();
        assertThat(leader.core().membership().voters()).containsExactly(FIRST, SECOND);
    }

    @Test
    void groupWhoseLeaderAlsoCrashesBeforeItCanRevertStaysSafeButUnavailable() {
        follower.setStaysDown(true);
        follower.loseWholeDisk();
        startShrinking();
        RunningReplica third = cluster.replica(THIRD);
        cluster.runUntil(
                "the removal is durable",
                () -> !third.core().membership().contains(THIRD)
                        && leader.core().status().durableIndex()
                                == leader.core().lastIndex());
        leader.member.die();
        long acknowledged = cluster.acknowledgedCount();

        cluster.heal();

        assertThat(cluster.hasLostOneOfTwoVoters()).isTrue();
        assertThat(cluster.acknowledgedCount()).isEqualTo(acknowledged);
    }

    @Test
    void groupThatShrinksAfterItNoticesALostDiskRecovers() {
        follower.loseWholeDisk();
        cluster.runUntil("the demotion", () -> !leader.core().membership().isVoter(follower.id));
        reassign(leader.id(), follower.id);

        cluster.heal();

        assertThat(cluster.hasLostOneOfTwoVoters()).isFalse();
        assertThat(leader.core().membership().voters()).containsExactly(FIRST, SECOND);
    }

    @Test
    void stuckRebuildViolatesLiveness() {
        dropsRejections = true;
        follower.loseWholeDisk();

        assertThatThrownBy(cluster::heal)
                .isInstanceOfSatisfying(
                        SimulationFailure.class,
                        failure -> assertThat(failure.property()).isEqualTo(Property.LIVENESS));
    }

    /** Found by seed 3008086 of the Raft simulation, in which the new configuration was not in any log yet. */
    @Test
    void simulatorLosesNoDiskOnceTheLeaderHasStartedToShrinkTheGroup() {
        assertThat(cluster.world.membershipChanges.mayLoseDataOf(follower)).isTrue();

        startShrinking();

        assertThat(cluster.world.membershipChanges.mayLoseDataOf(follower)).isFalse();
    }

    private void startShrinking() {
        reassign(leader.id(), follower.id);
        cluster.runUntil("the removal", () -> !leader.core().membership().contains(THIRD));
    }

    private void reassign(NodeId... voters) {
        cluster.world.setTarget(new TreeSet<>(List.of(voters)));
        leader.tell(new RaftCommand.SetTarget(cluster.world.target()));
    }
}
