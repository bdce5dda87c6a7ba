package io.millrace.broker.listener.grpc;

import akka.NotUsed;
import akka.grpc.javadsl.Metadata;
import akka.stream.javadsl.Source;
import io.millrace.protocol.v1.AlterShareGroupRequest;
import io.millrace.protocol.v1.AlterShareGroupResponse;
import io.millrace.protocol.v1.DeadLetter;
import io.millrace.protocol.v1.DeleteShareGroupRequest;
import io.millrace.protocol.v1.DeleteShareGroupResponse;
import io.millrace.protocol.v1.DescribeShareGroupRequest;
import io.millrace.protocol.v1.GetDeadLetterRequest;
import io.millrace.protocol.v1.ListDeadLettersRequest;
import io.millrace.protocol.v1.ListDeadLettersResponse;
import io.millrace.protocol.v1.ListShareGroupsRequest;
import io.millrace.protocol.v1.ListShareGroupsResponse;
import io.millrace.protocol.v1.PurgeDeadLettersRequest;
import io.millrace.protocol.v1.PurgeDeadLettersResponse;
import io.millrace.protocol.v1.QueueServicePowerApi;
import io.millrace.protocol.v1.ReceiveRequest;
import io.millrace.protocol.v1.ReceiveResponse;
import io.millrace.protocol.v1.RedriveDeadLetterRequest;
import io.millrace.protocol.v1.RedriveDeadLetterResponse;
import io.millrace.protocol.v1.RedriveDeadLettersRequest;
import io.millrace.protocol.v1.RedriveDeadLettersResponse;
import io.millrace.protocol.v1.ResetOffsetsRequest;
import io.millrace.protocol.v1.ResetOffsetsResponse;
import io.millrace.protocol.v1.ShareGroupDescription;
import io.millrace.requests.share.QueueApis;
import java.util.concurrent.CompletionStage;

/** The gRPC codec for {@link QueueApis}. */
final class QueueGrpcService implements QueueServicePowerApi {
    private final QueueApis apis;
    private final CallMemoryRegistry accounts;

    QueueGrpcService(QueueApis apis, CallMemoryRegistry accounts) {
        this.apis = apis;
        this.accounts = accounts;
    }

    @Override
    public Source<ReceiveResponse, NotUsed> receive(Source<ReceiveRequest, NotUsed> requests, Metadata metadata) {
        return apis.streams()
                .receive(
                        requests,
                        CallContexts.of(metadata),
                        accounts.accountOf(metadata),
                        accounts.backlogOf(metadata));
    }

    @Override
    public CompletionStage<ListShareGroupsResponse> listShareGroups(ListShareGroupsRequest request, Metadata metadata) {
        return apis.admin().listShareGroups(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ShareGroupDescription> describeShareGroup(
            DescribeShareGroupRequest request, Metadata metadata) {
        return apis.admin().describeShareGroup(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<AlterShareGroupResponse> alterShareGroup(AlterShareGroupRequest request, Metadata metadata) {
        return apis.admin().alterShareGroup(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<DeleteShareGroupResponse> deleteShareGroup(
            DeleteShareGroupRequest request, Metadata metadata) {
        return apis.admin().deleteShareGroup(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ListDeadLettersResponse> listDeadLetters(ListDeadLettersRequest request, Metadata metadata) {
        return apis.deadLetters().listDeadLetters(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<DeadLetter> getDeadLetter(GetDeadLetterRequest request, Metadata metadata) {
        return apis.deadLetters().getDeadLetter(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<RedriveDeadLettersResponse> redriveDeadLetters(
            RedriveDeadLettersRequest request, Metadata metadata) {
        return apis.deadLetters().redriveDeadLetters(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<PurgeDeadLettersResponse> purgeDeadLetters(
            PurgeDeadLettersRequest request, Metadata metadata) {
        return apis.deadLetters().purgeDeadLetters(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<RedriveDeadLetterResponse> redriveDeadLetter(
            RedriveDeadLetterRequest request, Metadata metadata) {
        return apis.deadLetters().redriveDeadLetter(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ResetOffsetsResponse> resetShareGroup(ResetOffsetsRequest request, Metadata metadata) {
        return apis.offsets().resetShareGroup(request, CallContexts.of(metadata));
    }
}
