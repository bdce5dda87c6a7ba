package io.millrace.cluster;

import io.millrace.client.MillraceClient;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.BrokerState;
import io.millrace.protocol.v1.ListBrokersRequest;
import io.millrace.protocol.v1.ListReassignmentsRequest;
import io.millrace.protocol.v1.Reassignment;
import io.millrace.protocol.v1.TransferLeaderRequest;
import java.util.List;

/** The operators' calls that many tests make. */
public final class OperatorCalls {
    private OperatorCalls() {}

    public static void transferLeader(MillraceClient client, String topic, int partition, int broker) {
        var request = TransferLeaderRequest.newBuilder()
                .setTopic(topic)
                .setPartition(partition)
                .setBrokerId(broker);
        client.call(AdminServiceGrpc.getTransferLeaderMethod(), request.build());
    }

    public static List<Reassignment> listReassignments(MillraceClient client) {
        return client.call(AdminServiceGrpc.getListReassignmentsMethod(), ListReassignmentsRequest.getDefaultInstance())
                .getReassignmentsList();
    }

    public static List<BrokerState> listBrokers(MillraceClient client) {
        return client.call(AdminServiceGrpc.getListBrokersMethod(), ListBrokersRequest.getDefaultInstance())
                .getBrokersList();
    }
}
