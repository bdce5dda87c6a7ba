package io.millrace.broker.listener.grpc;

import akka.NotUsed;
import akka.grpc.javadsl.Metadata;
import akka.stream.javadsl.Source;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.CommitOffsetsResponse;
import io.millrace.protocol.v1.ConsumeRequest;
import io.millrace.protocol.v1.ConsumeResponse;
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
import io.millrace.requests.consume.ConsumeApi;
import io.millrace.requests.group.GroupApi;
import java.util.concurrent.CompletionStage;

/** The gRPC codec for {@link GroupApi} and {@link ConsumeApi}. */
final class GroupGrpcService implements GroupServicePowerApi {
    private final GroupApi api;
    private final ConsumeApi consumeApi;
    private final CallMemoryRegistry accounts;

    GroupGrpcService(GroupApi api, ConsumeApi consumeApi, CallMemoryRegistry accounts) {
        this.api = api;
        this.consumeApi = consumeApi;
        this.accounts = accounts;
    }

    @Override
    public Source<ConsumeResponse, NotUsed> consume(Source<ConsumeRequest, NotUsed> requests, Metadata metadata) {
        return consumeApi.consume(
                requests, CallContexts.of(metadata), accounts.accountOf(metadata), accounts.backlogOf(metadata));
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
