package io.millrace.broker.listener.http;

import akka.NotUsed;
import akka.http.javadsl.model.ContentTypes;
import akka.http.javadsl.model.HttpEntities;
import akka.http.javadsl.model.HttpResponse;
import akka.stream.javadsl.Source;
import akka.util.ByteString;
import io.millrace.errors.RequestError;
import io.millrace.protocol.v1.DescribeScheduledMessageRequest;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.Record;
import io.millrace.protocol.v1.ScheduledMessage;
import io.millrace.protocol.v1.SchedulerServiceGrpc;
import io.millrace.requests.Apis;
import io.millrace.requests.fetch.FetchApi;
import io.millrace.requests.memory.OutboundResponse;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.produce.ProduceApi;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.scheduler.SchedulerApi;
import io.millrace.requests.schema.PayloadDecoder;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * The endpoints that produce and fetch a few plain records, for the console and for scripts. JSON is many times larger
 * than the records, so each response is charged to the response memory until it has been sent.
 */
final class RecordEndpoints {
    private static final int RECORDS_MAX = 500;
    private static final int FETCH_BYTES_MAX = 256 << 10;
    /** The estimated memory for converting one record or header to JSON, without its content. */
    private static final long ELEMENT_BYTES = 600;

    private static final int CHUNK_BYTES = 64 << 10;
    private static final Duration SEND_TIMEOUT = Duration.ofSeconds(30);

    private record Produced(int partition, List<Long> offsets) {}

    private record Fetched(List<Record> records, long nextOffset, long logStartOffset, long highWatermark) {}

    private RecordEndpoints() {}

    static List<HttpEndpoint> endpoints(Apis apis) {
        Stream<HttpEndpoint> scheduled = Transcoder.endpoints(
                SchedulerServiceGrpc.getDescribeScheduledMessageMethod(),
                ScheduledMessage.class,
                (request, caller) ->
                        charged(apis, caller, account -> describe(apis.scheduler(), request, caller, account)));
        Stream<HttpEndpoint> others = Stream.of(
                Transcoder.endpoint(
                        MessageServiceGrpc.getProduceMethod(),
                        Produced.class,
                        (request, caller) ->
                                charged(apis, caller, account -> produce(apis.produce(), request, caller, account))),
                Transcoder.endpoint(
                        MessageServiceGrpc.getFetchMethod(),
                        Fetched.class,
                        (request, caller) -> charged(
                                apis, caller, account -> fetch(apis.fetch(), request.toBuilder(), caller, account))),
                HttpEndpoint.query(
                                "/api/v1/actions/decode-payloads",
                                request -> apis.schemas()
                                        .decodePayloads(
                                                Json.read(request.body(), PayloadDecoder.Request.class),
                                                request.caller())
                                        .thenApply(Json::ok))
                        .returning(PayloadDecoder.Response.class));
        return Stream.concat(others, scheduled).toList();
    }

    private static CompletionStage<Object> describe(
            SchedulerApi api,
            DescribeScheduledMessageRequest request,
            RequestContext caller,
            ResponseMemoryPool.Account account) {
        return api.describeScheduledMessage(request, caller, account).thenApply(message -> {
            if (message.hasRecord()) {
                account.newReservation().resize(jsonBytes(message.getRecord()));
            }
            return message;
        });
    }

    /** Returns the estimated memory for converting a record to JSON. */
    private static long jsonBytes(Record record) {
        return 4L * record.getSerializedSize() + ELEMENT_BYTES * (1 + record.getHeadersCount());
    }

    private static CompletionStage<Object> produce(
            ProduceApi api, ProduceRequest request, RequestContext caller, ResponseMemoryPool.Account account) {
        if (request.hasRecordBatches() || request.getMode() != ProduceRequest.Mode.ATOMIC) {
            throw new RequestError.InvalidRequest("body", "recordBatches and mode are available only in gRPC")
                    .asException();
        }
        return api.produce(request, api.open(caller, account))
                .thenApply(response -> new Produced(
                        response.getPartition(),
                        response.getResultsList().stream()
                                .map(result -> result.getWritten().getOffset())
                                .toList()));
    }

    private static CompletionStage<Object> fetch(
            FetchApi api, FetchRequest.Builder request, RequestContext caller, ResponseMemoryPool.Account account) {
        if (request.getPartitionsCount() > 0 || request.getFormat() != FetchRequest.Format.RECORDS) {
            throw new RequestError.InvalidRequest("body", "partitions and format are available only in gRPC")
                    .asException();
        }
        if (request.getMaxBytes() <= 0 || request.getMaxBytes() > FETCH_BYTES_MAX) {
            request.setMaxBytes(FETCH_BYTES_MAX);
        }
        return api.fetchReserved(request.build(), api.open(caller, account)).thenApply(reserved -> {
            FetchResponse response = reserved.message();
            boolean truncated = response.getRecordsCount() > RECORDS_MAX;
            List<Record> records =
                    response.getRecordsList().stream().limit(RECORDS_MAX).toList();
            reserved.onSent().run(); // the next reservation replaces this one
            account.newReservation()
                    .resize(records.stream()
                            .mapToLong(RecordEndpoints::jsonBytes)
                            .sum());
            return new Fetched(
                    records,
                    truncated ? response.getRecords(RECORDS_MAX).getOffset() : response.getNextOffset(),
                    response.getLogStartOffset(),
                    response.getHighWatermark());
        });
    }

    private static CompletionStage<HttpResponse> charged(
            Apis apis, RequestContext caller, Function<ResponseMemoryPool.Account, CompletionStage<Object>> operation) {
        ResponseMemoryPool.Account account = apis.responseMemory().open(caller);
        return CompletableFuture.completedFuture(account)
                .thenCompose(operation)
                .thenApply(content -> stream(Json.bytes(content), account::close))
                .whenComplete((response, thrown) -> {
                    if (thrown != null) {
                        account.close();
                    }
                });
    }

    private static HttpResponse stream(byte[] json, Runnable onEnd) {
        // The stream never runs if the client has disconnected, so the future has its own timeout.
        var ended =
                new CompletableFuture<Boolean>().completeOnTimeout(false, SEND_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        var _ = ended.thenRun(onEnd);
        Source<ByteString, NotUsed> chunks = Source.range(0, json.length - 1, CHUNK_BYTES)
                .map(start -> ByteString.fromArray(json, start, Math.min(CHUNK_BYTES, json.length - start)))
                .completionTimeout(SEND_TIMEOUT)
                .watchTermination((notUsed, done) -> OutboundResponse.onStreamEnd(done, () -> ended.complete(true)));
        return HttpResponse.create()
                .withEntity(HttpEntities.create(ContentTypes.APPLICATION_JSON, json.length, chunks));
    }
}
