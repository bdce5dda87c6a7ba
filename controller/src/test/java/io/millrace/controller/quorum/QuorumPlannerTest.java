package io.millrace.controller.quorum;

import static io.millrace.controller.Samples.apply;
import static io.millrace.controller.Samples.cluster;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.Failures;
import io.millrace.controller.Samples;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.api.ControllerResult;
import io.millrace.controller.api.ControllerResult.Respond;
import io.millrace.controller.api.ControllerResult.Submit;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.errors.ClusterError;
import java.util.Set;
import org.junit.jupiter.api.Test;

class QuorumPlannerTest {
    private ClusterMetadata metadata = cluster(Set.of(1, 2, 3), 1, 2, 3, 4);
    private Set<Integer> live = Set.of(1, 2, 3, 4);
    private Set<Integer> lost = Set.of();
    private int size = 3;

    private QuorumPlanner planner() {
        return new QuorumPlanner(metadata, live, size);
    }

    /** Applies the controller's automatic change, checks that it is stable, and returns the target. */
    private Set<Integer> target() {
        planner().automaticChange(lost).ifPresent(command -> metadata = apply(metadata, command));
        assertThat(planner().automaticChange(lost)).isEmpty();
        return metadata.quorum().target();
    }

    private void submit(ControllerResult decision) {
        metadata = apply(metadata, ((Submit) decision).command());
    }

    private void raftReachesTarget() {
        metadata = metadata.applyConfiguration(
                metadata.appliedIndex() + 1, metadata.quorum().target(), Set.of());
    }

    private void drain(int broker) {
        metadata = apply(metadata, new MetadataCommand.SetBrokerState(1, broker, BrokerState.DRAINING));
    }

    private static String rejectionOf(ControllerResult decision) {
        return Failures.errorOf(((Respond) decision).reply(), ClusterError.VoterChangeRefused.class)
                .problem();
    }

    @Test
    void quorumGrowsOnlyToOddSizesUpToTheConfiguredOne() {
        metadata = cluster(Set.of(1), 1, 2, 3, 4, 5);
        live = Set.of(1, 2);
        assertThat(target()).containsExactly(1);
        live = Set.of(1, 2, 3, 4, 5);
        assertThat(target()).containsExactly(1, 2, 3);
        raftReachesTarget();
        size = 5;
        live = Set.of(1, 2, 3, 4);
        assertThat(target()).containsExactly(1, 2, 3);
        live = Set.of(1, 2, 3, 4, 5);
        assertThat(target()).containsExactly(1, 2, 3, 4, 5);
    }

    @Test
    void smallerSettingNeverShrinksTheQuorum() {
        size = 1;
        assertThat(target()).containsExactly(1, 2, 3);
    }

    @Test
    void growthIsCancelledIfANewVoterFailsBeforeItsPromotion() {
        metadata = cluster(Set.of(1), 1, 2, 3);
        assertThat(target()).containsExactly(1, 2, 3);
        live = Set.of(1, 2);
        assertThat(target()).containsExactly(1);
    }

    @Test
    void unreachableVoterIsReplacedOnlyWhenItIsLost() {
        live = Set.of(1, 2, 4);
        assertThat(target()).containsExactly(1, 2, 3);
        lost = Set.of(3);
        assertThat(target()).containsExactly(1, 2, 4);
    }

    @Test
    void drainingVoterStaysUnlessAnotherBrokerReplacesIt() {
        drain(2);
        assertThat(target()).containsExactly(1, 3, 4);
        live = Set.of(1, 2, 3);
        assertThat(target()).as("the replacement failed before its promotion").containsExactly(1, 2, 3);
    }

    @Test
    void quorumKeepsADrainingVoterIfEnoughBrokersRemainButOneIsExcluded() {
        submit(planner().remove(1));
        raftReachesTarget();
        drain(3);
        assertThat(target()).containsExactly(2, 3, 4);
    }

    @Test
    void quorumShrinksWhenDrainsLeaveTooFewBrokersAndGrowsAgainAfterwards() {
        metadata = cluster(Set.of(1, 2, 3), 1, 2, 3);
        live = Set.of(1, 2, 3);
        drain(1);
        assertThat(planner().drainProblem(1)).isEmpty();
        assertThat(target()).containsExactly(2);
        drain(2);
        assertThat(planner().drainProblem(2)).isEmpty();
        assertThat(target()).containsExactly(3);
        raftReachesTarget();
        drain(3);
        assertThat(planner().drainProblem(3)).as("the last broker").isPresent();

        for (int broker : live) {
            metadata = apply(metadata, new MetadataCommand.SetBrokerState(1, broker, BrokerState.ACTIVE));
        }
        assertThat(target()).containsExactly(1, 2, 3);
    }

    @Test
    void newVotersComeFromOtherRacks() {
        metadata = Samples.withRacks(cluster(Set.of(1)), "aabc");
        assertThat(target()).containsExactly(1, 3, 4);
    }

    @Test
    void votersOfOneRackAreSpreadOnceThreeRacksAreReachable() {
        metadata = Samples.withRacks(cluster(Set.of(1, 2, 3)), "aaabbcc");
        live = Set.of(1, 2, 3, 4, 5);
        assertThat(target()).as("one of two racks always has the majority").containsExactly(1, 2, 3);
        live = Set.of(1, 2, 4, 5, 6, 7);
        assertThat(target()).as("a voter is unreachable").containsExactly(1, 2, 3);

        live = Set.of(1, 2, 3, 4, 5, 6, 7);
        assertThat(target()).containsExactly(1, 4, 6);
        raftReachesTarget();
        assertThat(target()).containsExactly(1, 4, 6);
    }

    @Test
    void voterReturnsToARackThatWasLostUnlessItsBrokersAreExcluded() {
        metadata = Samples.withRacks(cluster(Set.of(1, 2, 3)), "abca");
        live = Set.of(1, 2, 4);
        lost = Set.of(3);
        assertThat(target()).containsExactly(1, 2, 4);
        raftReachesTarget();

        live = Set.of(1, 2, 3, 4);
        lost = Set.of();
        assertThat(target()).containsExactly(1, 2, 3);
        raftReachesTarget();

        submit(planner().remove(3));
        raftReachesTarget();
        assertThat(target()).containsExactly(1, 2, 4);
    }

    @Test
    void fiveVotersKeepAtMostTwoInEachRack() {
        metadata = Samples.withRacks(cluster(Set.of(1, 2, 3, 4, 5)), "aaabbcc");
        live = Set.of(1, 2, 3, 4, 5, 6, 7);
        assertThat(target()).containsExactly(1, 2, 4, 5, 6);
    }

    @Test
    void controllerDoesNotUndoAnOperatorsChanges() {
        submit(planner().add(4));
        raftReachesTarget();
        assertThat(target()).containsExactly(1, 2, 3, 4);
        submit(planner().remove(1));
        raftReachesTarget();
        submit(planner().remove(2));
        raftReachesTarget();
        assertThat(target()).containsExactly(3, 4);
        submit(planner().add(1));
        assertThat(target()).containsExactly(1, 3, 4);
        assertThat(metadata.quorum().excluded()).containsExactly(2);
    }

    @Test
    void removedVoterIsReplacedInTheSameChange() {
        submit(planner().remove(1));
        assertThat(metadata.quorum().target()).containsExactly(2, 3, 4);
    }

    @Test
    void removalThatWouldLoseTheQuorumIsRejected() {
        live = Set.of(1, 2);
        assertThat(rejectionOf(planner().remove(2)))
                .contains("the quorum would be lost", "only [1] of the new voters [1, 3]");
        assertThat(planner().remove(3)).as("the unreachable voter").isInstanceOf(Submit.class);

        live = Set.of(1, 2, 3);
        metadata = metadata.applyConfiguration(metadata.appliedIndex() + 1, Set.of(1, 2, 3), Set.of(3));
        assertThat(rejectionOf(planner().remove(2)))
                .as("broker 3 is recovering")
                .contains("the quorum would be lost");

        metadata = cluster(Set.of(1), 1);
        assertThat(rejectionOf(planner().remove(1))).contains("the only voter");
    }

    @Test
    void onlyARunningActiveRegisteredBrokerIsAdded() {
        assertThat(planner().add(9))
                .isEqualTo(new Respond(new ControllerReply.Failed(new ClusterError.UnknownBroker(9))));
        assertThat(planner().add(1)).isEqualTo(new Respond(new ControllerReply.Changed(0, metadata.appliedIndex())));
        drain(4);
        assertThat(rejectionOf(planner().add(4))).contains("draining");
        live = Set.of(1, 2, 3);
        assertThat(rejectionOf(planner().add(4))).contains("unreachable");
    }
}
