package io.millrace.broker.listener.grpc;

import akka.NotUsed;
import akka.grpc.javadsl.Metadata;
import akka.stream.KillSwitches;
import akka.stream.SharedKillSwitch;
import akka.stream.javadsl.Source;
import io.millrace.broker.api.ApiError;
import io.millrace.broker.api.ApiException;
import io.millrace.broker.cluster.controller.ProducerIdManager;
import io.millrace.broker.routing.PartitionGateway;
import io.millrace.broker.routing.PartitionRequest;
import io.millrace.partition.producer.DuplicateRecord;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchStreamRequest;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.millrace.protocol.v1.GetNativeEndpointRequest;
import io.millrace.protocol.v1.GetNativeEndpointResponse;
import io.millrace.protocol.v1.InitProducerRequest;
import io.millrace.protocol.v1.InitProducerResponse;
import io.millrace.protocol.v1.ListOffsetsRequest;
import io.millrace.protocol.v1.ListOffsetsResponse;
import io.millrace.protocol.v1.MessageServicePowerApi;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.ProduceResponse;
import io.millrace.protocol.v1.ProduceStreamRequest;
import io.millrace.protocol.v1.ProduceStreamResponse;
import io.millrace.protocol.v1.SubscribeRequest;
import io.millrace.protocol.v1.SubscribeResponse;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** The gRPC service for producing and fetching records. */
final class MessageGrpcService implements MessageServicePowerApi {
    private static final long NOTHING_WRITTEN = -1;
    /**
     * Smaller produce responses are not accounted for. Their number is bounded, and they must still get through when
     * consumers have filled the memory.
     */
    private static final long ACCOUNTED_BYTES_MIN = 1 << 10;

    private final ProduceValidator validator;
    private final FetchApi fetchApi;
    private final TopicLookup topics;
    private final PartitionGateway gateway;
    private final RequestMemoryPool pending;
    private final CallMemoryRegistry accounts;
    private final LeaderHints leaders;
    private final ProducerIdManager producerIds;
    private final RequestTimeouts timeouts;
    private final ExceptionMapper exceptionMapper;
    private final int inFlightRequestsMax;
    private final GetNativeEndpointResponse nativeEndpoint;

    private final SharedKillSwitch stopping = KillSwitches.shared("streams");
    private final SharedKillSwitch stoppingReads = KillSwitches.shared("subscriptions");

    MessageGrpcService(
            ProduceValidator validator,
            FetchApi fetchApi,
            TopicLookup topics,
            PartitionGateway gateway,
            RequestMemoryPool pending,
            CallMemoryRegistry accounts,
            LeaderHints leaders,
            ProducerIdManager producerIds,
            RequestTimeouts timeouts,
            ExceptionMapper exceptionMapper,
            int inFlightRequestsMax,
            GetNativeEndpointResponse nativeEndpoint) {
        this.validator = validator;
        this.fetchApi = fetchApi;
        this.topics = topics;
        this.gateway = gateway;
        this.pending = pending;
        this.accounts = accounts;
        this.leaders = leaders;
        this.producerIds = producerIds;
        this.timeouts = timeouts;
        this.exceptionMapper = exceptionMapper;
        this.inFlightRequestsMax = inFlightRequestsMax;
        this.nativeEndpoint = nativeEndpoint;
    }

    /**
     * Ends all streams. Produce streams complete after the responses to their requests in flight. Read streams fail at
     * once with a retriable error.
     */
    void stop() {
        stopping.shutdown();
        stoppingReads.abort(ApiError.BrokerNotReady.STOPPING.asException());
    }

    private WriteContext writeContextFor(Metadata metadata) {
        return new WriteContext(gateway, pending, accounts.accountOf(metadata));
    }

    /** Creates the write context for a native connection. */
    WriteContext writeContextFor(String connection) {
        return new WriteContext(gateway, pending, accounts.open(connection));
    }

    @Override
    public CompletionStage<ProduceResponse> produce(ProduceRequest request, Metadata metadata) {
        WriteContext context = writeContextFor(metadata);
        ResponseMemoryPool.Reservation reservation = context.newReservation();
        try {
            return produce(request, timeouts.timeoutMillis(metadata), context, reservation)
                    .whenComplete((response, thrown) -> {
                        if (thrown != null) {
                            reservation.release();
                        }
                    });
        } catch (RuntimeException e) {
            reservation.release();
            throw e;
        }
    }

    /**
     * Dispatches requests sequentially, so that each partition's requests reach its router in order. Responses are sent
     * in completion order.
     */
    @Override
    public Source<ProduceStreamResponse, NotUsed> produceStream(
            Source<ProduceStreamRequest, NotUsed> requests, Metadata metadata) {
        WriteContext context = writeContextFor(metadata);
        return requests.via(stopping.flow())
                .mapAsyncUnordered(inFlightRequestsMax, request -> produceOne(request, context))
                .via(new OutboundResponse.SendStage<>())
                .watchTermination((notUsed, done) -> FetchApi.onStreamEnd(done, context::close));
    }

    CompletionStage<OutboundResponse<ProduceStreamResponse>> produceOne(
            ProduceStreamRequest request, WriteContext context) {
        long id = request.getCorrelationId(); // retain only the id, not the request, while waiting for the response
        ResponseMemoryPool.Reservation reservation = context.newReservation();
        try {
            return produce(
                            request.getRequest(),
                            timeouts.timeoutMillisOf(request.getTimeoutMillis()),
                            context,
                            reservation)
                    .handle((response, thrown) -> thrown == null
                            ? streamResponse(id).setResponse(response).build()
                            : failed(id, thrown))
                    .thenApply(streamResponse -> new OutboundResponse<>(streamResponse, reservation::release));
        } catch (RuntimeException e) {
            return CompletableFuture.completedFuture(
                    new OutboundResponse<>(rejection(id, e, reservation), reservation::release));
        }
    }

    /** Reserves the response's memory before writing, because the request cannot be rejected afterwards. */
    private CompletionStage<ProduceResponse> produce(
            ProduceRequest request,
            long timeoutMillis,
            WriteContext context,
            ResponseMemoryPool.Reservation reservation) {
        ProduceValidator.ValidatedProduce accepted = validator.validate(request);
        reserveIfLarge(reservation, accepted.responseBytesMax());
        PartitionRequest.Produce produce = accepted.produce();
        return produce == null
                ? CompletableFuture.completedFuture(nothingWritten(accepted))
                : context.send(accepted.target(), produce, gateway.nowMillis() + timeoutMillis)
                        .thenApply(reply -> produced(accepted, reply));
    }

    /**
     * Builds the error response for a request that wrote nothing. Returns OVERLOADED instead if there is no memory for
     * its list of invalid messages.
     */
    private ProduceStreamResponse rejection(
            long id, RuntimeException cause, ResponseMemoryPool.Reservation reservation) {
        reservation.release();
        ProduceStreamResponse rejection = failed(id, cause);
        try {
            reserveIfLarge(
                    reservation,
                    ValidationResults.ERROR_BYTES
                            * rejection.getError().getRejections().getFirstCount());
            return rejection;
        } catch (ApiException full) {
            return failed(id, full);
        }
    }

    private static void reserveIfLarge(ResponseMemoryPool.Reservation reservation, long bytes) {
        if (bytes >= ACCOUNTED_BYTES_MIN) {
            reservation.resize(bytes);
        }
    }

    @Override
    public CompletionStage<InitProducerResponse> initProducer(InitProducerRequest request, Metadata metadata) {
        topics.metadata(); // throws if this broker is not ready
        return producerIds.next().thenApply(id -> InitProducerResponse.newBuilder()
                .setProducerId(id)
                .build());
    }

    @Override
    public CompletionStage<FetchResponse> fetch(FetchRequest request, Metadata metadata) {
        return fetchApi.fetch(request, metadata);
    }

    @Override
    public Source<FetchStreamResponse, NotUsed> fetchStream(
            Source<FetchStreamRequest, NotUsed> requests, Metadata metadata) {
        return fetchApi.fetchStream(requests, inFlightRequestsMax, metadata).via(stoppingReads.flow());
    }

    @Override
    public Source<SubscribeResponse, NotUsed> subscribe(SubscribeRequest request, Metadata metadata) {
        return fetchApi.subscribe(request, metadata).via(stoppingReads.flow());
    }

    @Override
    public CompletionStage<GetNativeEndpointResponse> getNativeEndpoint(
            GetNativeEndpointRequest request, Metadata metadata) {
        return CompletableFuture.completedFuture(nativeEndpoint);
    }

    @Override
    public CompletionStage<ListOffsetsResponse> listOffsets(ListOffsetsRequest request, Metadata metadata) {
        return fetchApi.offsets(request, metadata);
    }

    private ProduceResponse produced(ProduceValidator.ValidatedProduce accepted, PartitionReply reply) {
        PartitionReply.Produced produced = (PartitionReply.Produced) reply;
        List<DuplicateRecord> duplicates = produced.duplicates();
        ProduceResponse.Builder response = response(accepted, produced.baseOffset(), duplicates)
                .setRecordCount(produced.recordCount() - duplicates.size())
                .setDuplicate(produced.repeated());
        duplicates.forEach(duplicate -> response.addDuplicatesBuilder()
                .setRecord(duplicate.recordIndex())
                .setOffset(duplicate.offset()));
        leaders.remoteLeader(accepted.target()).ifPresent(response::setLeader);
        return response.build();
    }

    private static ProduceResponse nothingWritten(ProduceValidator.ValidatedProduce accepted) {
        return response(accepted, NOTHING_WRITTEN, List.of()).build();
    }

    private static ProduceResponse.Builder response(
            ProduceValidator.ValidatedProduce accepted, long baseOffset, List<DuplicateRecord> duplicates) {
        ProduceResponse.Builder response = ProduceResponse.newBuilder()
                .setPartition(accepted.target().partition())
                .setBaseOffset(baseOffset)
                .setFlushPolicy(MetadataConversions.flushPolicy(
                        accepted.settings().flush().when()));
        return accepted.resultPerMessage()
                ? response.addAllResults(accepted.messages().results(baseOffset, duplicates))
                : response;
    }

    private ProduceStreamResponse failed(long id, Throwable thrown) {
        return streamResponse(id)
                .setError(GrpcErrors.toErrorMessage(exceptionMapper.toApiError(thrown)))
                .build();
    }

    private static ProduceStreamResponse.Builder streamResponse(long id) {
        return ProduceStreamResponse.newBuilder().setCorrelationId(id);
    }
}
