package io.millrace.broker.listener.grpc;

import akka.grpc.javadsl.Metadata;
import io.millrace.protocol.v1.CancelScheduledMessageRequest;
import io.millrace.protocol.v1.CommitMessageRequest;
import io.millrace.protocol.v1.DescribeScheduledMessageRequest;
import io.millrace.protocol.v1.ListScheduledMessagesRequest;
import io.millrace.protocol.v1.ListScheduledMessagesResponse;
import io.millrace.protocol.v1.PollMessageChecksRequest;
import io.millrace.protocol.v1.PollMessageChecksResponse;
import io.millrace.protocol.v1.PrepareMessageRequest;
import io.millrace.protocol.v1.ScheduleMessagesRequest;
import io.millrace.protocol.v1.ScheduleMessagesResponse;
import io.millrace.protocol.v1.ScheduledMessage;
import io.millrace.protocol.v1.SchedulerServicePowerApi;
import io.millrace.requests.scheduler.SchedulerApi;
import java.util.concurrent.CompletionStage;

/** The gRPC codec for {@link SchedulerApi}. */
final class SchedulerGrpcService implements SchedulerServicePowerApi {
    private final SchedulerApi api;
    private final CallMemoryRegistry accounts;

    SchedulerGrpcService(SchedulerApi api, CallMemoryRegistry accounts) {
        this.api = api;
        this.accounts = accounts;
    }

    @Override
    public CompletionStage<ScheduleMessagesResponse> scheduleMessages(
            ScheduleMessagesRequest request, Metadata metadata) {
        return api.scheduleMessages(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ScheduledMessage> cancelScheduledMessage(
            CancelScheduledMessageRequest request, Metadata metadata) {
        return api.cancelScheduledMessage(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ScheduledMessage> describeScheduledMessage(
            DescribeScheduledMessageRequest request, Metadata metadata) {
        return api.describeScheduledMessage(request, CallContexts.of(metadata), accounts.accountOf(metadata));
    }

    @Override
    public CompletionStage<ListScheduledMessagesResponse> listScheduledMessages(
            ListScheduledMessagesRequest request, Metadata metadata) {
        return api.listScheduledMessages(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ScheduledMessage> prepareMessage(PrepareMessageRequest request, Metadata metadata) {
        return api.prepareMessage(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ScheduledMessage> commitMessage(CommitMessageRequest request, Metadata metadata) {
        return api.commitMessage(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<PollMessageChecksResponse> pollMessageChecks(
            PollMessageChecksRequest request, Metadata metadata) {
        return api.pollMessageChecks(request, CallContexts.of(metadata), accounts.accountOf(metadata));
    }
}
