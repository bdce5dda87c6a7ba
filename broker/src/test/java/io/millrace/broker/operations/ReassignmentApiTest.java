package io.millrace.broker.operations;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status;
import io.millrace.broker.SingleBrokerTestBase;
import io.millrace.protocol.v1.BrokerState;
import io.millrace.protocol.v1.DrainBrokerRequest;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.ListBrokersRequest;
import io.millrace.protocol.v1.ListReassignmentsRequest;
import io.millrace.protocol.v1.PartitionDestination;
import io.millrace.protocol.v1.ReassignPartitionsRequest;
import io.millrace.protocol.v1.TopicReplication;
import io.millrace.protocol.v1.UndrainBrokerRequest;
import io.millrace.protocol.v1.UnregisterBrokerRequest;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests for the errors of reassignment requests, on a single broker. */
@Tag("slow")
class ReassignmentApiTest extends SingleBrokerTestBase {
    private static int self() {
        return listed().getBroker().getId();
    }

    private static BrokerState listed() {
        return admin.listBrokers(ListBrokersRequest.getDefaultInstance())
                .getBrokersList()
                .get(0);
    }

    private static ReassignPartitionsRequest to(String topic, int partition, Integer... brokers) {
        return ReassignPartitionsRequest.newBuilder()
                .addPartitions(PartitionDestination.newBuilder()
                        .setTopic(topic)
                        .setPartition(partition)
                        .addAllBrokers(List.of(brokers)))
                .build();
    }

    @Test
    void unknownTopicPartitionOrBrokerIsRejected() {
        String topic = newTopicWith(Map.of());
        assertThat(failure(() -> admin.reassignPartitions(to("nothing", 0, self())))
                        .reason())
                .isEqualTo(ErrorReason.UNKNOWN_TOPIC);
        assertThat(failure(() -> admin.reassignPartitions(to(topic, 99, self())))
                        .reason())
                .isEqualTo(ErrorReason.UNKNOWN_PARTITION);
        GrpcError error = failure(() -> admin.reassignPartitions(to(topic, 0, self() + 1)));
        assertThat(error.reason()).isEqualTo(ErrorReason.UNKNOWN_BROKER);
        assertThat(error.data()).containsEntry("broker", "" + (self() + 1));
        assertThat(error.code()).isEqualTo(Status.Code.NOT_FOUND);
    }

    @Test
    void impossibleReassignmentIsRejectedWithReason() {
        String topic = newTopicWith(Map.of());
        GrpcError twice = failure(() -> admin.reassignPartitions(to(topic, 0, self(), self())));
        assertThat(twice.reason()).isEqualTo(ErrorReason.REASSIGNMENT_REFUSED);
        assertThat(twice.code()).isEqualTo(Status.Code.FAILED_PRECONDITION);
        assertThat(twice.data().get("problem")).contains("two replicas on broker");
        assertThat(failure(() -> admin.reassignPartitions(to(topic, 0))).data().get("problem"))
                .contains("not being reassigned");
        GrpcError drain = failure(() -> admin.drainBroker(
                DrainBrokerRequest.newBuilder().setBrokerId(self()).build()));
        assertThat(drain.reason()).isEqualTo(ErrorReason.REASSIGNMENT_REFUSED);
        assertThat(drain.data().get("problem")).contains("cannot be drained", "no broker can replace");
        assertThat(failure(() -> admin.unregisterBroker(UnregisterBrokerRequest.newBuilder()
                                .setBrokerId(self())
                                .build()))
                        .data()
                        .get("problem"))
                .contains("is a metadata voter");
        assertThat(failure(() -> admin.undrainBroker(UndrainBrokerRequest.newBuilder()
                                .setBrokerId(self() + 1)
                                .build()))
                        .reason())
                .isEqualTo(ErrorReason.UNKNOWN_BROKER);
    }

    @Test
    void replicationFactorAboveBrokerCountIsRejected() {
        String topic = newTopicWith(Map.of());
        GrpcError error = failure(() -> admin.reassignPartitions(replicas(topic, 2)));
        assertThat(error.reason()).isEqualTo(ErrorReason.INVALID_REPLICATION_FACTOR);
        assertThat(error.code()).isEqualTo(Status.Code.FAILED_PRECONDITION);
        assertThat(error.data()).containsEntry("replication_factor", "2").containsEntry("brokers", "1");
        assertThat(admin.reassignPartitions(replicas(topic, 1)).getMovesList()).isEmpty();
        assertThat(failure(() -> admin.reassignPartitions(replicas(topic, 1).toBuilder()
                                .addPartitions(PartitionDestination.getDefaultInstance())
                                .build()))
                        .reason())
                .isEqualTo(ErrorReason.INVALID_REQUEST);
    }

    private static ReassignPartitionsRequest replicas(String topic, int replicationFactor) {
        return ReassignPartitionsRequest.newBuilder()
                .setTopic(TopicReplication.newBuilder().setTopic(topic).setReplicationFactor(replicationFactor))
                .build();
    }

    @Test
    void reassignmentToCurrentReplicasDoesNothing() {
        String topic = newTopicWith(Map.of());
        assertThat(admin.reassignPartitions(to(topic, 0, self())).getMovesList())
                .isEmpty();
        assertThat(admin.listReassignments(ListReassignmentsRequest.getDefaultInstance())
                        .getReassignmentsList())
                .isEmpty();
        assertThat(listed().getReplicas()).isPositive();
        assertThat(listed().getDraining()).isFalse();
        assertThat(listed().getMetadataVoter()).isTrue();
    }
}
