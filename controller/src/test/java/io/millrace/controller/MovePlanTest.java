package io.millrace.controller;

import static io.millrace.controller.Samples.apply;
import static io.millrace.controller.Samples.cluster;
import static io.millrace.controller.Samples.live;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestInbox;
import akka.actor.typed.ActorRef;
import io.millrace.controller.balance.BrokerLoad;
import io.millrace.controller.balance.LoadReport;
import io.millrace.controller.balance.PartitionLoad;
import io.millrace.controller.balance.Situation;
import io.millrace.controller.balance.TopicLoad;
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
class MovePlanTest {
    private static final ActorRef<ControllerReply> ANYONE =
            TestInbox.<ControllerReply>create().getRef();
    private static final long WRITTEN = 20 << 20;
    private static final long KEPT = 20L << 30;

    private final ControllerDecisions decisions = new ControllerDecisions(
            100, () -> Samples.TOPIC_UUID, Samples.configuration(() -> ControllerSettings.DEFAULT));
    /** Topic orders has partition 0, with all the load, on brokers 1 and 2, and partition 1 on brokers 2 and 3. */
    private final ClusterMetadata metadata =
            apply(cluster(1, 2, 3), Samples.createTopic(1, "orders", 2, List.of(List.of(1, 2), List.of(2, 3))));

    private ControllerReply.MovePlan planned(ControllerCommand.Request request, ClusterMetadata known) {
        ControllerResult.Respond answer =
                (ControllerResult.Respond) decisions.decide(request, known, live(1, 2, 3), this::weights);
        return (ControllerReply.MovePlan) answer.reply();
    }

    private ReplicaWeights weights() {
        TopicLoad orders = new TopicLoad(
                metadata.topic("orders").orElseThrow().id(), List.of(new PartitionLoad(0, KEPT, 0, WRITTEN, 0, 0)));
        LoadReport report = new LoadReport(new BrokerLoad(1, false, List.of(orders)), 0);
        return ReplicaWeights.of(
                new Situation(metadata, new TreeSet<>(Set.of(1, 2, 3)), Set.of(), new TreeMap<>(Map.of(1, report)), 0));
    }

    private static ControllerCommand.SetBrokerState drain(int broker) {
        return new ControllerCommand.SetBrokerState(broker, BrokerState.DRAINING, true, 1, ANYONE);
    }

    private static void assertMovesTheLoadFrom1To3(ControllerReply.MovePlan plan) {
        assertThat(plan.moves()).hasSize(1);
        assertThat(plan.before())
                .isEqualTo(Map.of(
                        1, new Share(1, 1, WRITTEN, KEPT, 1.125),
                        2, new Share(2, 1, WRITTEN, KEPT, 1.5),
                        3, new Share(1, 0, 0, 0, 0.375)));
        assertThat(plan.after())
                .isEqualTo(Map.of(
                        1, new Share(0, 0, 0, 0, 0),
                        2, new Share(2, 1, WRITTEN, KEPT, 1.5),
                        3, new Share(2, 1, WRITTEN, KEPT, 1.5)));
    }

    @Test
    void reassignmentPlanShowsTheLoadBeforeAndAfter() {
        ControllerCommand.Destination to = new ControllerCommand.Destination("orders", 0, List.of(3, 2));
        assertMovesTheLoadFrom1To3(
                planned(new ControllerCommand.ReassignPartitions(List.of(to), false, true, 1, ANYONE), metadata));
    }

    @Test
    void drainPlanShowsTheLoadEvenWhileTheDrainIsRunning() {
        assertMovesTheLoadFrom1To3(planned(drain(1), metadata));
        ClusterMetadata draining = apply(metadata, new MetadataCommand.SetBrokerState(1, 1, BrokerState.DRAINING));
        assertMovesTheLoadFrom1To3(planned(drain(1), draining));
    }
}
