package io.millrace.broker.grpc;

import akka.NotUsed;
import akka.grpc.javadsl.Metadata;
import akka.stream.KillSwitches;
import akka.stream.SharedKillSwitch;
import akka.stream.javadsl.Source;
import io.millrace.broker.Failure;
import io.millrace.broker.FailureException;
import io.millrace.broker.ProducerIds;
import io.millrace.broker.routing.PartitionGateway;
import io.millrace.broker.routing.Request;
import io.millrace.partition.replica.PartitionReply;
import io.millrace.partition.state.DuplicateRecord;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchStreamRequest;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.millrace.protocol.v1.GetNativeEndpointRequest;
import io.millrace.protocol.v1.GetNativeEndpointResponse;
import io.millrace.protocol.v1.ListOffsetsRequest;
import io.millrace.protocol.v1.ListOffsetsResponse;
import io.millrace.protocol.v1.InitProducerRequest;
import io.millrace.protocol.v1.InitProducerResponse;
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
final class MessageFrontDoor implements MessageServicePowerApi {
    private static final long NOTHING_WRITTEN = -1;
    /**
     * Smaller produce responses are not accounted for. Their number is bounded, and they must still get through when
     * consumers have filled the memory.
     */
    private static final long COUNTED_BYTES_MIN = 1 << 10;

    private final ProduceIntake intake;
    private final RecordReads reads;
    private final TopicLookup topics;
    private final PartitionGateway gateway;
    private final RequestMemory pending;
    private final CallAccounts accounts;
    private final LeaderHints leaders;
    private final ProducerIds producerIds;
    private final Deadlines deadlines;
    private final Faults faults;
    private final int streamParallelism;
    private final GetNativeEndpointResponse link;

    private final SharedKillSwitch stopping = KillSwitches.shared("streams");
    private final SharedKillSwitch stoppingReads = KillSwitches.shared("subscriptions");

    MessageFrontDoor(
            ProduceIntake intake,
            RecordReads reads,
            TopicLookup topics,
            PartitionGateway gateway,
            RequestMemory pending,
            CallAccounts accounts,
            LeaderHints leaders,
            ProducerIds producerIds,
            Deadlines deadlines,
            Faults faults,
            int streamParallelism,
            GetNativeEndpointResponse link) {
        this.intake = intake;
        this.reads = reads;
        this.topics = topics;
        this.gateway = gateway;
        this.pending = pending;
        this.accounts = accounts;
        this.leaders = leaders;
        this.producerIds = producerIds;
        this.deadlines = deadlines;
        this.faults = faults;
        this.streamParallelism = streamParallelism;
        this.link = link;
    }

    /**
     * Ends all streams. Produce streams complete after the responses to their requests in flight. Read streams fail at
     * once with a retriable error.
     */
    void stop() {
        stopping.shutdown();
        stoppingReads.abort(Failure.BrokerNotReady.STOPPING.asException());
    }

    private ClientWrites writesFor(Metadata metadata) {
        return new ClientWrites(gateway, pending, accounts.accountOf(metadata));
    }

    /** Creates the write context for a native connection. */
    ClientWrites writesFor(String connection) {
        return new ClientWrites(gateway, pending, accounts.open(connection));
    }

    @Override
    public CompletionStage<ProduceResponse> produce(ProduceRequest request, Metadata metadata) {
        ClientWrites writes = writesFor(metadata);
        AnswerMemory.Room room = writes.room();
        try {
            return produce(request, deadlines.timeoutMillis(metadata), writes, room)
                    .whenComplete((response, thrown) -> {
                        if (thrown != null) {
                            room.release();
                        }
                    });
        } catch (RuntimeException e) {
            room.release();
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
        ClientWrites writes = writesFor(metadata);
        return requests.via(stopping.flow())
                .mapAsyncUnordered(streamParallelism, request -> produceOne(request, writes))
                .via(new Answer.Sending<>())
                .watchTermination((notUsed, done) -> RecordReads.atEnd(done, writes::end));
    }

    CompletionStage<Answer<ProduceStreamResponse>> produceOne(ProduceStreamRequest request, ClientWrites writes) {
        long id = request.getCorrelationId(); // retain only the id, not the request, while waiting for the response
        AnswerMemory.Room room = writes.room();
        try {
            return produce(request.getRequest(), deadlines.timeoutMillisOf(request.getTimeoutMillis()), writes, room)
                    .handle((response, thrown) ->
                            thrown == null ? answer(id).setResponse(response).build() : failed(id, thrown))
                    .thenApply(answer -> new Answer<>(answer, room::release));
        } catch (RuntimeException e) {
            return CompletableFuture.completedFuture(new Answer<>(refusal(id, e, room), room::release));
        }
    }

    /** Reserves the response's memory before writing, because the request cannot be rejected afterwards. */
    private CompletionStage<ProduceResponse> produce(
            ProduceRequest request, long timeoutMillis, ClientWrites writes, AnswerMemory.Room room) {
        ProduceIntake.Accepted accepted = intake.accept(request);
        fillIfLarge(room, accepted.answerBytesMax());
        Request.Produce produce = accepted.produce();
        return produce == null
                ? CompletableFuture.completedFuture(nothingWritten(accepted))
                : writes.send(accepted.target(), produce, gateway.nowMillis() + timeoutMillis)
                        .thenApply(reply -> produced(accepted, reply));
    }

    /**
     * Builds the error response for a request that wrote nothing. Returns OVERLOADED instead if there is no memory for
     * its list of invalid messages.
     */
    private ProduceStreamResponse refusal(long id, RuntimeException why, AnswerMemory.Room room) {
        room.release();
        ProduceStreamResponse refusal = failed(id, why);
        try {
            fillIfLarge(
                    room,
                    CheckedMessages.ERROR_BYTES
                            * refusal.getError().getRejections().getFirstCount());
            return refusal;
        } catch (FailureException full) {
            return failed(id, full);
        }
    }

    private static void fillIfLarge(AnswerMemory.Room room, long bytes) {
        if (bytes >= COUNTED_BYTES_MIN) {
            room.fill(bytes);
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
        return reads.fetch(request, metadata);
    }

    @Override
    public Source<FetchStreamResponse, NotUsed> fetchStream(
            Source<FetchStreamRequest, NotUsed> requests, Metadata metadata) {
        return reads.fetchStream(requests, streamParallelism, metadata).via(stoppingReads.flow());
    }

    @Override
    public Source<SubscribeResponse, NotUsed> subscribe(SubscribeRequest request, Metadata metadata) {
        return reads.subscribe(request, metadata).via(stoppingReads.flow());
    }

    @Override
    public CompletionStage<GetNativeEndpointResponse> getNativeEndpoint(GetNativeEndpointRequest request, Metadata metadata) {
        return CompletableFuture.completedFuture(link);
    }

    @Override
    public CompletionStage<ListOffsetsResponse> listOffsets(ListOffsetsRequest request, Metadata metadata) {
        return reads.offsets(request, metadata);
    }

    private ProduceResponse produced(ProduceIntake.Accepted accepted, PartitionReply reply) {
        PartitionReply.Produced produced = (PartitionReply.Produced) reply;
        List<DuplicateRecord> duplicates = produced.duplicates();
        ProduceResponse.Builder response = response(accepted, produced.baseOffset(), duplicates)
                .setRecordCount(produced.recordCount() - duplicates.size())
                .setDuplicate(produced.repeated());
        duplicates.forEach(duplicate ->
                response.addDuplicatesBuilder().setRecord(duplicate.place()).setOffset(duplicate.offset()));
        leaders.elsewhere(accepted.target()).ifPresent(response::setLeader);
        return response.build();
    }

    private static ProduceResponse nothingWritten(ProduceIntake.Accepted accepted) {
        return response(accepted, NOTHING_WRITTEN, List.of()).build();
    }

    private static ProduceResponse.Builder response(
            ProduceIntake.Accepted accepted, long baseOffset, List<DuplicateRecord> duplicates) {
        ProduceResponse.Builder response = ProduceResponse.newBuilder()
                .setPartition(accepted.target().partition())
                .setBaseOffset(baseOffset)
                .setFlushPolicy(
                        Conversions.flushPolicy(accepted.settings().flush().when()));
        return accepted.tellEach()
                ? response.addAllResults(accepted.messages().results(baseOffset, duplicates))
                : response;
    }

    private ProduceStreamResponse failed(long id, Throwable thrown) {
        return answer(id).setError(Statuses.inStream(faults.failureOf(thrown))).build();
    }

    private static ProduceStreamResponse.Builder answer(long id) {
        return ProduceStreamResponse.newBuilder().setCorrelationId(id);
    }
}
