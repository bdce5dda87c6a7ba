package io.millrace.controller.reassignment;

import static io.millrace.controller.Samples.apply;
import static io.millrace.controller.Samples.live;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.api.ControllerCommand.RebalanceReplicas.Mode;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.api.ControllerResult;
import io.millrace.controller.balance.SimulatedLeaders;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.controller.liveness.LiveBrokers;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.placement.PlannedReassignment;
import io.millrace.controller.placement.ReplicaWeights;
import io.millrace.errors.ClusterError;
import java.util.List;
import org.junit.jupiter.api.Test;

class ReplicaBalanceManagerTest {
    private static final LiveBrokers ALL = live(1, 2, 3, 4);

    private final SimulatedLeaders cluster = new SimulatedLeaders(4, 8, 1);
    private final ClusterMetadata idle = cluster.metadata;
    private final ClusterMetadata rebalancing = apply(idle, new MetadataCommand.SetRebalancing(1, true));
    private final ReplicaBalanceManager balance =
            new ReplicaBalanceManager(() -> ControllerSettings.DEFAULT.reassignments());

    private ReplicaWeights withBusy(int broker) {
        return ReplicaWeights.of(
                cluster.balancerInput(id -> cluster.leaders.getOrDefault(id, 0) == broker ? 50_000_000 : 1_000_000));
    }

    private void begin(ReplicaWeights weights) {
        assertThat(balance.decide(Mode.START, idle, ALL, weights))
                .isInstanceOfSatisfying(
                        ControllerResult.Submit.class,
                        submit -> assertThat(apply(idle, submit.command())).isEqualTo(rebalancing));
    }

    private static ClusterMetadata withReassignments(ClusterMetadata metadata, List<PlannedReassignment> moves) {
        return apply(
                metadata,
                new MetadataCommand.ReassignPartitions(
                        1, moves.stream().map(PlannedReassignment::toTarget).toList()));
    }

    @Test
    void rebalanceIsRejectedAsNonRetriableWhileABrokerMayBeRestarting() {
        ControllerReply rejected = new ControllerReply.Failed(new ClusterError.ReassignmentRefused(
                "replicas cannot be rebalanced while broker 4 cannot be reached and may only be restarting"));
        LiveBrokers without4 = live(1, 2, 3);
        assertThat(balance.dryRun(idle, without4, withBusy(1))).isEqualTo(rejected);
        assertThat(balance.decide(Mode.START, idle, without4, withBusy(1)))
                .isEqualTo(new ControllerResult.Respond(rejected));
        assertThat(balance.decide(Mode.STOP, rebalancing, without4, withBusy(1)))
                .isInstanceOf(ControllerResult.Submit.class);
    }

    /** Otherwise a broker that just received a replica would look nearly idle and be given more. */
    @Test
    void weightsAreFrozenForTheWholeRebalance() {
        begin(withBusy(1));
        List<PlannedReassignment> first = balance.next(rebalancing, ALL);
        assertThat(first.get(0).from()).containsExactly(1);
        balance.cycle(rebalancing, ALL, withBusy(2));
        assertThat(balance.next(rebalancing, ALL)).isEqualTo(first);

        begin(withBusy(2));
        assertThat(balance.next(rebalancing, ALL).get(0).from()).containsExactly(2);
    }

    @Test
    void newControllerResumesOnceItHasWeights() {
        assertThat(balance.next(rebalancing, ALL)).isEmpty();
        assertThat(balance.shouldToggleRebalancing(rebalancing))
                .as("no weights are known yet")
                .isFalse();
        assertThat(balance.status(rebalancing)).startsWith("rebalancing");

        balance.cycle(rebalancing, ALL, withBusy(1));
        assertThat(balance.next(rebalancing, ALL).get(0).from()).containsExactly(1);
        assertThat(balance.shouldToggleRebalancing(rebalancing)).isFalse();
    }

    @Test
    void rebalanceEndsWhenNothingIsPlannedOrInProgress() {
        begin(withBusy(1));
        List<PlannedReassignment> last = balance.next(rebalancing, ALL);
        ClusterMetadata reassigning = withReassignments(rebalancing, last);
        assertThat(balance.next(reassigning, ALL)).isEmpty();
        assertThat(balance.shouldToggleRebalancing(reassigning)).isFalse();

        ClusterMetadata reassigned = apply(
                reassigning,
                new MetadataCommand.CompleteReassignments(
                        1,
                        last.stream()
                                .map(move -> new MetadataCommand.PartitionReassigned(
                                        move.topic(), move.topicId(), move.partition(), reassigning.appliedIndex()))
                                .toList()));
        assertThat(balance.next(reassigned, ALL)).isEmpty();
        assertThat(balance.shouldToggleRebalancing(reassigned)).isTrue();
        assertThat(balance.next(reassigned, live(1, 2, 3))).isEmpty();
        assertThat(balance.shouldToggleRebalancing(reassigned))
                .as("the rebalance waits for broker 4 to return")
                .isFalse();
    }

    @Test
    void stopRevertsReassignmentsStartedByAnyController() {
        begin(withBusy(1));
        List<PlannedReassignment> moves = balance.next(rebalancing, ALL);
        ClusterMetadata reassigning = withReassignments(rebalancing, moves);
        ReplicaBalanceManager next = new ReplicaBalanceManager(() -> ControllerSettings.DEFAULT.reassignments());
        var stop = (ControllerResult.Submit) next.decide(Mode.STOP, reassigning, ALL, withBusy(1));
        ClusterMetadata stopped = apply(reassigning, stop.command());

        assertThat(new ReplicaBalanceManager(() -> ControllerSettings.DEFAULT.reassignments()).next(stopped, ALL))
                .hasSameSizeAs(moves)
                .allMatch(rollback -> rollback.to()
                        .equals(idle.topic(rollback.topic()).orElseThrow().replicas(rollback.partition())));
        assertThat(next.decide(Mode.STOP, stopped, ALL, withBusy(1)))
                .as("a repeated request is a no-op")
                .isInstanceOf(ControllerResult.Respond.class);
    }
}
