package io.millrace.broker.listener.grpc;

import static io.millrace.broker.listener.grpc.GrpcHandler.bidirectionalStream;
import static io.millrace.broker.listener.grpc.GrpcHandler.serverStream;
import static io.millrace.broker.listener.grpc.GrpcHandler.unary;

import akka.NotUsed;
import akka.grpc.javadsl.Metadata;
import akka.japi.Pair;
import akka.stream.KillSwitches;
import akka.stream.SharedKillSwitch;
import akka.stream.javadsl.Source;
import io.millrace.broker.listener.grpc.transport.FileResponses;
import io.millrace.errors.ClusterError;
import io.millrace.protocol.v1.FetchStreamRequest;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.ProduceStreamRequest;
import io.millrace.protocol.v1.ProduceStreamResponse;
import io.millrace.protocol.v1.QueueServiceGrpc;
import io.millrace.protocol.v1.SchedulerServiceGrpc;
import io.millrace.protocol.v1.SubscribeRequest;
import io.millrace.protocol.v1.SubscribeResponse;
import io.millrace.requests.Apis;
import io.millrace.requests.fetch.FetchApi;
import io.millrace.requests.fetch.ReadContext;
import io.millrace.requests.memory.OutboundResponse;
import io.millrace.requests.memory.RequestBudget;
import io.millrace.requests.memory.ResponseBacklog;
import io.millrace.requests.produce.ProduceApi;
import io.millrace.requests.produce.WriteContext;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.scheduler.SchedulerApi;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * The gRPC handlers of the RPCs that carry records. Each call has an account in the response memory. All other RPCs are
 * in {@code RpcTable}.
 */
final class RecordRpcs {
    /** The approximate heap size of a fetch in progress, apart from what the partition gateway charges. */
    private static final int FETCH_BYTES = 1_536;

    /** The approximate heap size of one partition of a fetch in progress. */
    private static final int FETCH_PARTITION_BYTES = 256;

    private final Apis apis;
    private final ProduceApi produceApi;
    private final FetchApi fetchApi;
    private final CallMemoryRegistry accounts;
    private final RequestBudget budget;
    private final AccessControl access;
    private final int inFlightRequestsMax;
    private final SharedKillSwitch stopping = KillSwitches.shared("streams");
    private final SharedKillSwitch stoppingReads = KillSwitches.shared("subscriptions");

    RecordRpcs(Apis apis, CallMemoryRegistry accounts, RequestBudget budget, int inFlightRequestsMax) {
        this.apis = apis;
        this.budget = budget;
        this.access = apis.access();
        this.produceApi = apis.produce();
        this.fetchApi = apis.fetch();
        this.accounts = accounts;
        this.inFlightRequestsMax = inFlightRequestsMax;
    }

    /** Returns the handlers that belong to the service with this full name. */
    List<GrpcHandler> of(String service) {
        return switch (service) {
            case MessageServiceGrpc.SERVICE_NAME -> messageService();
            case GroupServiceGrpc.SERVICE_NAME ->
                List.of(bidirectionalStream(
                        GroupServiceGrpc.getConsumeMethod(),
                        (requests, call) -> apis.consume()
                                .consume(
                                        requests,
                                        CallContexts.of(call),
                                        accounts.accountOf(call),
                                        accounts.backlogOf(call))));
            case QueueServiceGrpc.SERVICE_NAME ->
                List.of(bidirectionalStream(
                        QueueServiceGrpc.getReceiveMethod(),
                        (requests, call) -> apis.queues()
                                .streams()
                                .receive(
                                        requests,
                                        CallContexts.of(call),
                                        accounts.accountOf(call),
                                        accounts.backlogOf(call))));
            case SchedulerServiceGrpc.SERVICE_NAME -> schedulerService(apis.scheduler());
            default -> List.of();
        };
    }

    private List<GrpcHandler> messageService() {
        return List.of(
                unary(
                        MessageServiceGrpc.getProduceMethod(),
                        (request, call) -> produceApi.produce(request, writes(call))),
                unary(MessageServiceGrpc.getFetchMethod(), (request, call) -> fetchApi.fetch(request, reads(call))),
                bidirectionalStream(MessageServiceGrpc.getProduceStreamMethod(), this::produceStream),
                bidirectionalStream(MessageServiceGrpc.getFetchStreamMethod(), this::fetchStream),
                serverStream(MessageServiceGrpc.getSubscribeMethod(), this::subscribe));
    }

    private List<GrpcHandler> schedulerService(SchedulerApi api) {
        return List.of(
                unary(
                        SchedulerServiceGrpc.getScheduleMessagesMethod(),
                        (request, call) -> api.scheduleMessages(request, CallContexts.of(call))),
                unary(
                        SchedulerServiceGrpc.getPrepareMessageMethod(),
                        (request, call) -> api.prepareMessage(request, CallContexts.of(call))),
                unary(
                        SchedulerServiceGrpc.getDescribeScheduledMessageMethod(),
                        (request, call) ->
                                api.describeScheduledMessage(request, CallContexts.of(call), accounts.accountOf(call))),
                unary(
                        SchedulerServiceGrpc.getListScheduledMessagesMethod(),
                        (request, call) ->
                                api.listScheduledMessages(request, CallContexts.of(call), accounts.accountOf(call))),
                unary(
                        SchedulerServiceGrpc.getPollMessageChecksMethod(),
                        (request, call) ->
                                api.pollMessageChecks(request, CallContexts.of(call), accounts.accountOf(call))));
    }

    /**
     * Ends all streams. Produce streams complete after the responses to their requests in flight. Read streams fail at
     * once with a retriable error.
     */
    void stop() {
        stopping.shutdown();
        stoppingReads.abort(ClusterError.BrokerNotReady.STOPPING.asException());
    }

    private WriteContext writes(Metadata metadata) {
        return produceApi.open(CallContexts.of(metadata), accounts.accountOf(metadata));
    }

    private ReadContext reads(Metadata metadata) {
        return fetchApi.open(CallContexts.of(metadata), accounts.accountOf(metadata));
    }

    /** Dispatches requests sequentially. Responses are sent in completion order. */
    private Source<ProduceStreamResponse, NotUsed> produceStream(
            Source<ProduceStreamRequest, NotUsed> requests, Metadata metadata) {
        WriteContext context = writes(metadata);
        ResponseBacklog backlog = accounts.backlogOf(metadata);
        return requests.via(stopping.flow())
                .mapAsyncUnordered(
                        inFlightRequestsMax,
                        request -> produceApi.produceOne(request, context).thenApply(backlog::track))
                .via(new OutboundResponse.SendStage<>())
                .watchTermination((notUsed, done) -> OutboundResponse.onStreamEnd(done, context::close));
    }

    /** Dispatches requests sequentially. Responses are sent in completion order. */
    private Source<FetchStreamResponse, NotUsed> fetchStream(
            Source<FetchStreamRequest, NotUsed> requests, Metadata metadata) {
        ReadContext context =
                fetchApi.open(CallContexts.of(metadata), accounts.accountOf(metadata), /* zeroCopy= */ true);
        ResponseBacklog backlog = accounts.backlogOf(metadata);
        FileResponses files = accounts.filesOf(metadata);
        String account = access.owner(CallContexts.of(metadata)).account();
        return requests.mapAsyncUnordered(inFlightRequestsMax, request -> {
                    long offset = request.getRequest().getOffset();
                    return fetchCharged(request, context, account)
                            .thenApply(response -> Pair.create(backlog.track(response), offset));
                })
                .map(fetched -> FetchResponseEncoder.announce(fetched.first(), fetched.second(), files))
                .via(new OutboundResponse.SendStage<>())
                .watchTermination((notUsed, done) -> OutboundResponse.onStreamEnd(done, context::close))
                .via(stoppingReads.flow());
    }

    /** A fetch keeps its request while it waits for records, and a stream can have many fetches in flight. */
    private CompletionStage<OutboundResponse<FetchStreamResponse>> fetchCharged(
            FetchStreamRequest request, ReadContext context, String account) {
        long bytes = FETCH_BYTES
                + 2L * request.getSerializedSize()
                + (long) request.getRequest().getPartitionsCount() * FETCH_PARTITION_BYTES;
        RequestBudget.Charge charge = budget.openWaiting(account);
        if (!charge.tryStart(bytes)) {
            FetchStreamResponse refused = FetchStreamResponse.newBuilder()
                    .setCorrelationId(request.getCorrelationId())
                    .setError(charge.refusal(bytes).toProto())
                    .build();
            return CompletableFuture.completedFuture(new OutboundResponse<>(refused, () -> {}));
        }
        return fetchApi.fetchOne(request, context).whenComplete((response, thrown) -> charge.close());
    }

    private Source<SubscribeResponse, NotUsed> subscribe(SubscribeRequest request, Metadata metadata) {
        return fetchApi.subscribe(request, reads(metadata)).via(stoppingReads.flow());
    }
}
