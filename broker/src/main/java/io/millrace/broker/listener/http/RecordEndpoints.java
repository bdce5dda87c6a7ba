package io.millrace.broker.listener.http;

import io.millrace.broker.listener.net.http1.Http1Response;
import io.millrace.errors.RequestError;
import io.millrace.protocol.v1.DescribeScheduledMessageRequest;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.ListScheduledMessagesRequest;
import io.millrace.protocol.v1.ListScheduledMessagesResponse;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.Record;
import io.millrace.protocol.v1.ScheduledMessage;
import io.millrace.protocol.v1.SchedulerServiceGrpc;
import io.millrace.requests.Apis;
import io.millrace.requests.fetch.FetchApi;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.produce.ProduceApi;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.scheduler.SchedulerApi;
import io.millrace.requests.schema.PayloadDecoder;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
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

    private static final Duration SEND_TIMEOUT = Duration.ofSeconds(30);

    private record Produced(int partition, List<Long> offsets) {}

    private record Fetched(
            List<Record> records, long nextOffset, long logStartOffset, long highWatermark, String filterSkipReason) {}

    private RecordEndpoints() {}

    static List<HttpEndpoint> endpoints(Apis apis) {
        Stream<HttpEndpoint> scheduled = Transcoder.endpoints(
                SchedulerServiceGrpc.getDescribeScheduledMessageMethod(),
                ScheduledMessage.class,
                (request, http) ->
                        charged(apis, http, account -> describe(apis.scheduler(), request, http.caller(), account)));
        Stream<HttpEndpoint> lists = Transcoder.endpoints(
                SchedulerServiceGrpc.getListScheduledMessagesMethod(),
                ListScheduledMessagesResponse.class,
                (request, http) ->
                        charged(apis, http, account -> list(apis.scheduler(), request, http.caller(), account)));
        Stream<HttpEndpoint> others = Stream.of(
                Transcoder.endpoint(
                        MessageServiceGrpc.getProduceMethod(),
                        Produced.class,
                        (request, http) -> charged(
                                apis, http, account -> produce(apis.produce(), request, http.caller(), account))),
                Transcoder.endpoint(
                        MessageServiceGrpc.getFetchMethod(),
                        Fetched.class,
                        (request, http) -> charged(
                                apis,
                                http,
                                account -> fetch(apis.fetch(), request.toBuilder(), http.caller(), account))),
                HttpEndpoint.query(
                                "/api/v1/actions/decode-payloads",
                                request -> apis.schemas()
                                        .decodePayloads(
                                                Json.read(request.body(), PayloadDecoder.Request.class),
                                                request.caller()))
                        .returning(PayloadDecoder.Response.class));
        return Stream.of(others, scheduled, lists).flatMap(Function.identity()).toList();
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

    private static CompletionStage<Object> list(
            SchedulerApi api,
            ListScheduledMessagesRequest request,
            RequestContext caller,
            ResponseMemoryPool.Account account) {
        return api.listScheduledMessages(request, caller, account).thenApply(page -> {
            account.newReservation()
                    .resize(page.getMessagesList().stream()
                            .mapToLong(message -> jsonBytes(message.getRecord()))
                            .sum());
            return page;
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
                    response.getHighWatermark(),
                    response.getFilterSkipReason());
        });
    }

    private static CompletionStage<Http1Response> charged(
            Apis apis,
            HttpEndpoint.Request http,
            Function<ResponseMemoryPool.Account, CompletionStage<Object>> operation) {
        ResponseMemoryPool.Account account = apis.responseMemory().open(http.caller());
        return CompletableFuture.completedFuture(account)
                .thenCompose(operation)
                .thenApplyAsync(content -> ByteBuffer.wrap(Json.bytes(content)), http.executor())
                .thenApply(json ->
                        Http1Response.ok(Json.TYPE, new Http1Response.Reserved(json, account::close, SEND_TIMEOUT)))
                .whenComplete((response, thrown) -> {
                    if (thrown != null) {
                        account.close();
                    }
                });
    }
}
