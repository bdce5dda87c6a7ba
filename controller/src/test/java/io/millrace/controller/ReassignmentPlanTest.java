package io.millrace.controller;

import static io.millrace.controller.Samples.apply;
import static io.millrace.controller.Samples.cluster;
import static io.millrace.controller.Samples.live;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestInbox;
import akka.actor.typed.ActorRef;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.api.ControllerResult;
import io.millrace.controller.balance.BalancerInput;
import io.millrace.controller.balance.BrokerLoad;
import io.millrace.controller.balance.LoadReport;
import io.millrace.controller.balance.PartitionLoad;
import io.millrace.controller.balance.TopicLoad;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.placement.ReplicaBalancer.Share;
import io.millrace.controller.placement.ReplicaWeights;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/** Tests the plan that is returned before a reassignment starts. */
class ReassignmentPlanTest {
    private static final ActorRef<ControllerReply> REPLY_TO =
            TestInbox.<ControllerReply>create().getRef();
    private static final long BYTES_IN_PER_SECOND = 20 << 20;
    private static final long SIZE_BYTES = 20L << 30;

    private final ControllerDecisions decisions = new ControllerDecisions(
            100, () -> Samples.TOPIC_UUID, Samples.configuration(() -> ControllerSettings.DEFAULT));
    /** Topic orders has partition 0, with all the load, on brokers 1 and 2, and partition 1 on brokers 2 and 3. */
    private final ClusterMetadata metadata =
            apply(cluster(1, 2, 3), Samples.createTopic(1, "orders", 2, List.of(List.of(1, 2), List.of(2, 3))));

    private ControllerReply.ReassignmentsPlanned planned(ControllerCommand.Request request, ClusterMetadata known) {
        ControllerResult.Respond response =
                (ControllerResult.Respond) decisions.decide(request, known, live(1, 2, 3), this::weights);
        return (ControllerReply.ReassignmentsPlanned) response.reply();
    }

    private ReplicaWeights weights() {
        TopicLoad orders = new TopicLoad(
                metadata.topic("orders").orElseThrow().id(),
                List.of(new PartitionLoad(0, SIZE_BYTES, 0, BYTES_IN_PER_SECOND, 0, 0)));
        LoadReport report = new LoadReport(new BrokerLoad(1, false, List.of(orders)), 0);
        return ReplicaWeights.of(new BalancerInput(
                metadata, new TreeSet<>(Set.of(1, 2, 3)), Set.of(), new TreeMap<>(Map.of(1, report)), 0));
    }

    private static ControllerCommand.SetBrokerState drain(int broker) {
        return new ControllerCommand.SetBrokerState(broker, BrokerState.DRAINING, true, 1, REPLY_TO);
    }

    private static void assertMovesTheLoadFrom1To3(ControllerReply.ReassignmentsPlanned plan) {
        assertThat(plan.moves()).hasSize(1);
        assertThat(plan.before())
                .isEqualTo(Map.of(
                        1, new Share(1, 1, BYTES_IN_PER_SECOND, SIZE_BYTES, 1.125),
                        2, new Share(2, 1, BYTES_IN_PER_SECOND, SIZE_BYTES, 1.5),
                        3, new Share(1, 0, 0, 0, 0.375)));
        assertThat(plan.after())
                .isEqualTo(Map.of(
                        1, new Share(0, 0, 0, 0, 0),
                        2, new Share(2, 1, BYTES_IN_PER_SECOND, SIZE_BYTES, 1.5),
                        3, new Share(2, 1, BYTES_IN_PER_SECOND, SIZE_BYTES, 1.5)));
    }

    @Test
    void reassignmentPlanShowsTheLoadBeforeAndAfter() {
        ControllerCommand.Destination to = new ControllerCommand.Destination("orders", 0, List.of(3, 2));
        assertMovesTheLoadFrom1To3(
                planned(new ControllerCommand.ReassignPartitions(List.of(to), false, true, 1, REPLY_TO), metadata));
    }

    @Test
    void drainPlanShowsTheLoadEvenWhileTheDrainIsRunning() {
        assertMovesTheLoadFrom1To3(planned(drain(1), metadata));
        ClusterMetadata draining = apply(metadata, new MetadataCommand.SetBrokerState(1, 1, BrokerState.DRAINING));
        assertMovesTheLoadFrom1To3(planned(drain(1), draining));
    }
}
