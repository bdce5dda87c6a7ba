package io.millrace.controller;

import static io.millrace.controller.Samples.apply;
import static io.millrace.controller.Samples.live;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.ControllerCommand.RebalanceReplicas.Mode;
import io.millrace.controller.balance.SimulatedLeaders;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.placement.ReplicaMove;
import io.millrace.controller.placement.ReplicaWeights;
import java.util.List;
import org.junit.jupiter.api.Test;

class ReplicaBalanceTest {
    private static final LiveBrokers ALL = live(1, 2, 3, 4);

    private final SimulatedLeaders cluster = new SimulatedLeaders(4, 8, 1);
    private final ClusterMetadata idle = cluster.metadata;
    private final ClusterMetadata going = apply(idle, new MetadataCommand.SetRebalancing(1, true));
    private final ReplicaBalance balance = new ReplicaBalance(() -> ControllerSettings.DEFAULT.moves());

    private ReplicaWeights withBusy(int broker) {
        return ReplicaWeights.of(
                cluster.situation(id -> cluster.leaders.getOrDefault(id, 0) == broker ? 50_000_000 : 1_000_000));
    }

    private void begin(ReplicaWeights weights) {
        assertThat(balance.decide(Mode.BEGIN, idle, ALL, weights))
                .isInstanceOfSatisfying(
                        ControllerResult.Submit.class,
                        submit -> assertThat(apply(idle, submit.command())).isEqualTo(going));
    }

    private static ClusterMetadata begun(ClusterMetadata metadata, List<ReplicaMove> moves) {
        return apply(
                metadata,
                new MetadataCommand.ReassignPartitions(
                        1, moves.stream().map(ReplicaMove::toTarget).toList()));
    }

    @Test
    void rebalanceIsRejectedAsNonRetriableWhileABrokerIsDown() {
        ControllerReply refused = new ControllerReply.Refused(
                "replicas cannot be rebalanced while broker 4 cannot be reached");
        LiveBrokers without4 = live(1, 2, 3);
        assertThat(balance.planned(idle, without4, withBusy(1))).isEqualTo(refused);
        assertThat(balance.decide(Mode.BEGIN, idle, without4, withBusy(1)))
                .isEqualTo(new ControllerResult.Respond(refused));
        assertThat(balance.decide(Mode.STOP, going, without4, withBusy(1)))
                .isInstanceOf(ControllerResult.Submit.class);
    }

    /** Otherwise a broker that just received a replica would look nearly idle and be given more. */
    @Test
    void weightsAreFrozenForTheWholeRebalance() {
        begin(withBusy(1));
        List<ReplicaMove> first = balance.next(going, ALL);
        assertThat(first.get(0).from()).containsExactly(1);
        balance.cycle(going, ALL, withBusy(2));
        assertThat(balance.next(going, ALL)).isEqualTo(first);

        begin(withBusy(2));
        assertThat(balance.next(going, ALL).get(0).from()).containsExactly(2);
    }

    @Test
    void newControllerResumesOnceItHasWeights() {
        assertThat(balance.next(going, ALL)).isEmpty();
        assertThat(balance.isToChange(going)).as("no weights are known yet").isFalse();
        assertThat(balance.state(going)).startsWith("rebalancing");

        balance.cycle(going, ALL, withBusy(1));
        assertThat(balance.next(going, ALL).get(0).from()).containsExactly(1);
        assertThat(balance.isToChange(going)).isFalse();
    }

    @Test
    void rebalanceEndsWhenNothingIsPlannedOrInProgress() {
        begin(withBusy(1));
        List<ReplicaMove> last = balance.next(going, ALL);
        ClusterMetadata moving = begun(going, last);
        assertThat(balance.next(moving, ALL)).isEmpty();
        assertThat(balance.isToChange(moving)).isFalse();

        ClusterMetadata moved = apply(
                moving,
                new MetadataCommand.CompleteReassignments(
                        1,
                        last.stream()
                                .map(move -> new MetadataCommand.PartitionReassigned(
                                        move.topic(), move.topicId(), move.partition(), moving.appliedIndex()))
                                .toList()));
        assertThat(balance.next(moved, ALL)).isEmpty();
        assertThat(balance.isToChange(moved)).isTrue();
        assertThat(balance.next(moved, live(1, 2, 3))).isEmpty();
        assertThat(balance.isToChange(moved))
                .as("the rebalance waits for broker 4 to return")
                .isFalse();
    }

    @Test
    void stopRevertsReassignmentsStartedByAnyController() {
        begin(withBusy(1));
        List<ReplicaMove> moves = balance.next(going, ALL);
        ClusterMetadata moving = begun(going, moves);
        ReplicaBalance next = new ReplicaBalance(() -> ControllerSettings.DEFAULT.moves());
        var stop = (ControllerResult.Submit) next.decide(Mode.STOP, moving, ALL, withBusy(1));
        ClusterMetadata stopped = apply(moving, stop.command());

        assertThat(new ReplicaBalance(() -> ControllerSettings.DEFAULT.moves()).next(stopped, ALL))
                .hasSameSizeAs(moves)
                .allMatch(back ->
                        back.to().equals(idle.topic(back.topic()).orElseThrow().replicas(back.partition())));
        assertThat(next.decide(Mode.STOP, stopped, ALL, withBusy(1)))
                .as("a repeated request is a no-op")
                .isInstanceOf(ControllerResult.Respond.class);
    }
}
