package io.millrace.broker.listener.grpc;

import akka.grpc.javadsl.Metadata;
import io.millrace.broker.api.group.GroupApi;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.CommitOffsetsResponse;
import io.millrace.protocol.v1.DeleteGroupRequest;
import io.millrace.protocol.v1.DeleteGroupResponse;
import io.millrace.protocol.v1.DescribeGroupRequest;
import io.millrace.protocol.v1.DescribeGroupResponse;
import io.millrace.protocol.v1.FetchOffsetsRequest;
import io.millrace.protocol.v1.FetchOffsetsResponse;
import io.millrace.protocol.v1.GroupServicePowerApi;
import io.millrace.protocol.v1.HeartbeatRequest;
import io.millrace.protocol.v1.HeartbeatResponse;
import io.millrace.protocol.v1.LeaveGroupRequest;
import io.millrace.protocol.v1.LeaveGroupResponse;
import io.millrace.protocol.v1.ListGroupsRequest;
import io.millrace.protocol.v1.ListGroupsResponse;
import io.millrace.protocol.v1.ResetOffsetsRequest;
import io.millrace.protocol.v1.ResetOffsetsResponse;
import java.util.concurrent.CompletionStage;

/** The gRPC codec for {@link GroupApi}. */
final class GroupGrpcService implements GroupServicePowerApi {
    private final GroupApi api;

    GroupGrpcService(GroupApi api) {
        this.api = api;
    }

    @Override
    public CompletionStage<HeartbeatResponse> heartbeat(HeartbeatRequest request, Metadata metadata) {
        return api.heartbeat(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<LeaveGroupResponse> leaveGroup(LeaveGroupRequest request, Metadata metadata) {
        return api.leaveGroup(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<CommitOffsetsResponse> commitOffsets(CommitOffsetsRequest request, Metadata metadata) {
        return api.commitOffsets(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<FetchOffsetsResponse> fetchOffsets(FetchOffsetsRequest request, Metadata metadata) {
        return api.fetchOffsets(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ResetOffsetsResponse> resetOffsets(ResetOffsetsRequest request, Metadata metadata) {
        return api.resetOffsets(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ListGroupsResponse> listGroups(ListGroupsRequest request, Metadata metadata) {
        return api.listGroups(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<DescribeGroupResponse> describeGroup(DescribeGroupRequest request, Metadata metadata) {
        return api.describeGroup(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<DeleteGroupResponse> deleteGroup(DeleteGroupRequest request, Metadata metadata) {
        return api.deleteGroup(request, CallContexts.of(metadata));
    }
}
