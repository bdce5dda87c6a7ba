package io.millrace.requests.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.Endpoint;
import io.millrace.controller.metadata.ListenerEndpoint;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.placement.ReplicaBalancer.Share;
import io.millrace.node.routing.LeaderView;
import io.millrace.protocol.v1.BrokerState;
import io.millrace.protocol.v1.Reassignment;
import io.millrace.protocol.v1.ReassignmentPlan;
import io.millrace.protocol.v1.ReplicaLoad;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class ReassignmentConversionsTest {
    private static final long TOPIC = 17;

    @Test
    void leaderlessReassignmentReportsBlockedReason() {
        ClusterMetadata moving = metadata()
                .apply(
                        101,
                        new MetadataCommand.ReassignPartitions(
                                1,
                                List.of(new MetadataCommand.PartitionTarget(
                                        "orders", TOPIC, 0, List.of(1, 3), ReassignmentCause.REQUESTED))))
                .next();

        assertThat(ReassignmentConversions.reassignments(moving, new LeaderView(), topic -> false)
                        .getReassignmentsList())
                .isEmpty();
        assertThat(ReassignmentConversions.reassignments(moving, new LeaderView(), topic -> true)
                        .getReassignmentsList())
                .extracting(Reassignment::getBlockedReason)
                .containsExactly("orders-0 has no leader: it cannot be reassigned until a majority of its replicas,"
                        + " on brokers [1, 2], elects one");
    }

    @Test
    void planShowsEachBrokersLoadBeforeAndAfter() {
        ReassignmentPlan plan = ReassignmentConversions.plan(new ControllerReply.ReassignmentsPlanned(
                List.of(),
                new TreeMap<>(Map.of(1, new Share(2, 1, 30, 400, 1.5), 2, new Share(0, 0, 0, 0, 0.5))),
                new TreeMap<>(Map.of(1, new Share(1, 1, 20, 300, 1), 2, new Share(1, 0, 10, 100, 1))),
                9));

        assertThat(plan.getBrokersList())
                .containsExactly(
                        share(1, totals(2, 1, 30, 400, 1.5), totals(1, 1, 20, 300, 1)),
                        share(2, totals(0, 0, 0, 0, 0.5), totals(1, 0, 10, 100, 1)));
        assertThat(plan.getReplicasBeforeMap()).isEqualTo(Map.of(1, 2, 2, 0));
        assertThat(plan.getReplicasAfterMap()).isEqualTo(Map.of(1, 1, 2, 1));
    }

    private static ReplicaLoad share(int broker, ReplicaLoad.Totals before, ReplicaLoad.Totals after) {
        return ReplicaLoad.newBuilder()
                .setBrokerId(broker)
                .setBefore(before)
                .setAfter(after)
                .build();
    }

    private static ReplicaLoad.Totals totals(int replicas, int preferred, long in, long size, double relativeLoad) {
        return ReplicaLoad.Totals.newBuilder()
                .setReplicas(replicas)
                .setPreferredLeaders(preferred)
                .setBytesInPerSecond(in)
                .setSizeBytes(size)
                .setRelativeLoad(relativeLoad)
                .build();
    }

    @Test
    void drainReportsBlockedReason() {
        var response = ReassignmentConversions.brokers(
                metadata(2), new LeaderView(), broker -> true, ListenerEndpoint.DEFAULT);
        ReassignmentConversions.addBlockedReasons(
                response, metadata(2), new LeaderView(), broker -> true, topic -> true);

        assertThat(response.getBrokersList())
                .extracting(BrokerState::getDraining, BrokerState::getBlockedReason)
                .containsExactly(
                        tuple(false, ""),
                        tuple(
                                true,
                                "orders-0 has no leader: it cannot be reassigned until a majority of its replicas,"
                                        + " on brokers [1, 2], elects one"),
                        tuple(false, ""));
    }

    /** Returns metadata with three brokers and the topic "orders", whose only partition is on brokers 1 and 2. */
    private static ClusterMetadata metadata(Integer... drained) {
        TreeMap<Integer, BrokerRegistration> brokers = new TreeMap<>();
        for (int broker = 1; broker <= 3; broker++) {
            brokers.put(
                    broker,
                    new BrokerRegistration(
                            broker, "d" + broker, new Endpoint("h", 1), new Endpoint("h", 2), Optional.empty()));
        }
        TreeMap<String, TopicMetadata> topics = new TreeMap<>();
        topics.put("orders", new TopicMetadata("orders", TOPIC, new UUID(0, 1), 2, List.of(List.of(1, 2))));
        return new ClusterMetadata(
                Optional.of("c"), 1, OptionalInt.of(1), brokers, new TreeSet<>(List.of(drained)), topics, 100);
    }
}
