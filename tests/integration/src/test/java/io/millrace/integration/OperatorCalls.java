package io.millrace.integration;

import io.millrace.client.MillraceClient;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.AlterBrokerConfigRequest;
import io.millrace.protocol.v1.ListReassignmentsRequest;
import io.millrace.protocol.v1.MessageTrace;
import io.millrace.protocol.v1.Reassignment;
import io.millrace.protocol.v1.TraceMessageRequest;
import io.millrace.protocol.v1.TraceServiceGrpc;
import io.millrace.protocol.v1.TransferLeaderRequest;
import java.util.List;
import java.util.Map;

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

    /** Overrides broker settings for the whole cluster. */
    public static void setBrokerConfig(MillraceClient client, Map<String, String> settings) {
        client.call(
                AdminServiceGrpc.getAlterBrokerConfigMethod(),
                AlterBrokerConfigRequest.newBuilder().putAllSettings(settings).build());
    }

    public static MessageTrace trace(MillraceClient client, String topic, int partition, long offset) {
        var request = TraceMessageRequest.newBuilder()
                .setTopic(topic)
                .setPartition(partition)
                .setOffset(offset);
        return client.call(TraceServiceGrpc.getTraceMessageMethod(), request.build());
    }
}
