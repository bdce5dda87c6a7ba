package io.millrace.broker.listener.grpc;

import akka.Done;
import akka.NotUsed;
import akka.grpc.javadsl.Metadata;
import akka.stream.javadsl.Merge;
import akka.stream.javadsl.Source;
import io.millrace.broker.api.ApiError;
import io.millrace.broker.api.ApiException;
import io.millrace.broker.routing.PartitionCall;
import io.millrace.broker.routing.PartitionGateway;
import io.millrace.broker.routing.PartitionKey;
import io.millrace.broker.routing.PartitionRequest;
import io.millrace.broker.routing.PartitionTarget;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.protocol.v1.FetchPartition;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchStreamRequest;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.millrace.protocol.v1.FetchedPartition;
import io.millrace.protocol.v1.ListOffsetsRequest;
import io.millrace.protocol.v1.ListOffsetsResponse;
import io.millrace.protocol.v1.ReadFrom;
import io.millrace.protocol.v1.SubscribePartition;
import io.millrace.protocol.v1.SubscribeRequest;
import io.millrace.protocol.v1.SubscribeResponse;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The implementation of all reads: single-partition and multi-partition fetches, subscriptions and offset lookups. */
final class FetchApi {
    /** How long a multi-partition fetch waits for slow partitions before it continues without them. */
    private static final long SLOW_PARTITION_TIMEOUT_MILLIS = 100;

    private final TopicLookup topics;
    private final PartitionGateway gateway;
    private final LeaderHints leaders;
    private final RequestTimeouts timeouts;
    private final ExceptionMapper exceptionMapper;
    private final int bytesMax;
    private final CallMemoryRegistry accounts;
    private final HighWatermarkCache highWatermarks;
    /** The executor for work that must not block the router's thread, which serves many requests. */
    private final Executor executor;

    /**
     * Creates the API.
     *
     * @param bytesMax the limit per partition in one response
     */
    FetchApi(
            TopicLookup topics,
            PartitionGateway gateway,
            LeaderHints leaders,
            RequestTimeouts timeouts,
            ExceptionMapper exceptionMapper,
            int bytesMax,
            CallMemoryRegistry accounts,
            Executor executor) {
        this.topics = topics;
        this.gateway = gateway;
        this.leaders = leaders;
        this.timeouts = timeouts;
        this.exceptionMapper = exceptionMapper;
        this.bytesMax = bytesMax;
        this.accounts = accounts;
        this.highWatermarks = new HighWatermarkCache(gateway);
        this.executor = executor;
    }

    private ReadContext readContextFor(Metadata metadata) {
        return new ReadContext(gateway, highWatermarks, accounts.accountOf(metadata), false);
    }

    /** Creates the read context for a native connection. */
    ReadContext readContextFor(String connection) {
        return new ReadContext(gateway, highWatermarks, accounts.open(connection), true);
    }

    CompletionStage<FetchResponse> fetch(FetchRequest request, Metadata metadata) {
        ReadLimits limits = ReadLimits.of(request, bytesMax);
        ReadContext context = readContextFor(metadata);
        ResponseMemoryPool.Reservation reservation = context.newReservation();
        try {
            return fetch(request, limits, timeouts.timeoutMillis(metadata, limits.waitMillis()), context, reservation)
                    .whenComplete((response, thrown) -> {
                        if (thrown != null) {
                            reservation.release();
                        }
                    })
                    .thenApply(OutboundResponse::message);
        } catch (RuntimeException e) {
            reservation.release();
            throw e;
        }
    }

    /** Dispatches requests sequentially. Responses are sent in completion order. */
    Source<FetchStreamResponse, NotUsed> fetchStream(
            Source<FetchStreamRequest, NotUsed> requests, int parallelism, Metadata metadata) {
        ReadContext context = readContextFor(metadata);
        return requests.mapAsyncUnordered(parallelism, request -> fetchOne(request, context))
                .via(new OutboundResponse.SendStage<>())
                .watchTermination((notUsed, done) -> onStreamEnd(done, context::close));
    }

    CompletionStage<OutboundResponse<FetchStreamResponse>> fetchOne(FetchStreamRequest message, ReadContext context) {
        ResponseMemoryPool.Reservation reservation = context.newReservation();
        FetchStreamResponse.Builder result =
                FetchStreamResponse.newBuilder().setCorrelationId(message.getCorrelationId());
        try {
            FetchRequest request = message.getRequest();
            ReadLimits limits = ReadLimits.of(request, bytesMax);
            long timeoutMillis = timeouts.timeoutMillisOf(message.getTimeoutMillis(), limits.waitMillis());
            return fetch(request, limits, timeoutMillis, context, reservation)
                    .handle((response, thrown) -> thrown == null
                            ? new OutboundResponse<>(
                                    result.setResponse(response.message()).build(),
                                    response.files(),
                                    reservation::release)
                            : failed(result, thrown, reservation));
        } catch (RuntimeException e) {
            return CompletableFuture.completedFuture(failed(result, e, reservation));
        }
    }

    private OutboundResponse<FetchStreamResponse> failed(
            FetchStreamResponse.Builder result, Throwable thrown, ResponseMemoryPool.Reservation reservation) {
        reservation.release();
        return new OutboundResponse<>(
                result.setError(GrpcErrors.toErrorMessage(exceptionMapper.toApiError(thrown)))
                        .build(),
                () -> {});
    }

    /** Runs the action when a client's stream ends or the client disconnects. */
    static NotUsed onStreamEnd(CompletionStage<Done> done, Runnable action) {
        CompletionStage<Done> unused = done.whenComplete((end, thrown) -> action.run());
        return NotUsed.getInstance();
    }

    private CompletionStage<OutboundResponse<FetchResponse>> fetch(
            FetchRequest request,
            ReadLimits limits,
            long timeoutMillis,
            ReadContext context,
            ResponseMemoryPool.Reservation reservation) {
        FetchRequest.Format format = ReadLimits.requireKnown(request.getFormat());
        ReadMode mode = mode(request.getReadFrom(), request.getLinearizable());
        long now = gateway.nowMillis();
        long deadline = now + timeoutMillis;
        // End the wait before the deadline, so that the client gets an empty response instead of a timeout.
        long waitUntil = now + Math.min(limits.waitMillis(), timeoutMillis * 9 / 10);
        if (request.getPartitionsCount() > 0) {
            return fetchMany(request, limits, waitUntil, deadline, mode, context, reservation)
                    .thenApply(response -> new OutboundResponse<>(response, reservation::release));
        }
        PartitionTarget target = topics.partition(topics.topic(request.getTopic()), request.getPartition());
        int slicedBytesMax = context.zeroCopy() && format == FetchRequest.Format.RECORD_BATCHES ? limits.maxBytes() : 0;
        CompletionStage<PartitionReply.Fetched> fetched = context.fetch(
                target,
                new PartitionRequest.Fetch(
                        request.getOffset(), limits.maxBytes(), limits.minBytes(), waitUntil, mode, slicedBytesMax),
                deadline,
                reservation);
        Function<PartitionReply.Fetched, OutboundResponse<FetchResponse>> response = found -> {
            FetchResult result = FetchResult.of(found, format, request.getOffset(), limits.maxBytes());
            reservation.resize(result.heapBytes());
            return new OutboundResponse<>(
                    result.response(target, mode.anyReplica() ? OptionalInt.empty() : leaders.remoteLeader(target)),
                    found.batches().files(),
                    reservation::release);
        };
        return format == FetchRequest.Format.RECORD_BATCHES
                ? fetched.thenApply(response) // cheap, because batches are not decoded
                : fetched.thenApplyAsync(response, executor);
    }

    private CompletionStage<FetchResponse> fetchMany(
            FetchRequest request,
            ReadLimits limits,
            long waitUntil,
            long deadline,
            ReadMode mode,
            ReadContext context,
            ResponseMemoryPool.Reservation reservation) {
        if (!request.getTopic().isEmpty()) {
            throw ReadLimits.invalid("partitions", "cannot be combined with topic, partition and offset");
        }
        ReadLimits.checkPartitions(request.getPartitionsCount());
        Map<PartitionKey, Integer> granted = new ConcurrentHashMap<>();
        MultiPartitionFetch multiFetch = new MultiPartitionFetch(
                request.getPartitionsList().stream()
                        .map(requested -> fetchSpec(
                                requested, limits.ofPartition(requested.getMaxBytes(), request.getPartitionsCount())))
                        .toList(),
                limits.minBytes(),
                limits.waitMillis() > 0,
                (target, offset, maxBytes, minBytes, waits) -> {
                    PartitionRequest.Fetch fetch =
                            new PartitionRequest.Fetch(offset, maxBytes, minBytes, waits ? waitUntil : 0, mode);
                    try {
                        // A delayed fetch reuses the memory that was reserved for the first attempt.
                        PartitionCall call = waits
                                ? context.send(
                                        target,
                                        fetch.withMaxBytes(granted.getOrDefault(target.key(), maxBytes)),
                                        deadline)
                                : context.send(target, fetch, deadline, reservation);
                        granted.put(target.key(), ((PartitionRequest.Fetch) call.request()).maxBytes());
                        return new MultiPartitionFetch.PendingFetch(call.response(), call::cancel);
                    } catch (ApiException e) {
                        return new MultiPartitionFetch.PendingFetch(CompletableFuture.failedFuture(e), () -> {});
                    }
                },
                exceptionMapper::toApiError);
        CompletionStage<List<MultiPartitionFetch.Outcome>> outcomes = multiFetch.start();
        CompletableFuture.delayedExecutor(SLOW_PARTITION_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS, executor)
                .execute(multiFetch::skipSlowPartitions);
        return outcomes.thenApplyAsync(
                all -> response(all, request.getFormat(), limits.maxBytes(), reservation), executor);
    }

    private MultiPartitionFetch.FetchSpec fetchSpec(FetchPartition requested, int maxBytes) {
        try {
            PartitionTarget target = topics.partition(topics.topic(requested.getTopic()), requested.getPartition());
            return new MultiPartitionFetch.FetchSpec(
                    requested.getTopic(), requested.getPartition(), requested.getOffset(), maxBytes, target, null);
        } catch (ApiException e) {
            return new MultiPartitionFetch.FetchSpec(
                    requested.getTopic(), requested.getPartition(), requested.getOffset(), maxBytes, null, e.error());
        }
    }

    /** Builds the response in request order. Partitions that no longer fit get only their offsets. */
    private static FetchResponse response(
            List<MultiPartitionFetch.Outcome> outcomes,
            FetchRequest.Format format,
            int maxBytes,
            ResponseMemoryPool.Reservation reservation) {
        FetchResponse.Builder response = FetchResponse.newBuilder();
        long heapBytes = 0;
        long remaining = maxBytes;
        for (MultiPartitionFetch.Outcome outcome : outcomes) {
            MultiPartitionFetch.FetchSpec spec = outcome.spec();
            PartitionReply.Fetched fetched = outcome.fetched();
            ApiError error = outcome.error();
            PartitionTarget target = spec.target();
            if (error != null || fetched == null || target == null) {
                response.addPartitions(failed(spec, error));
                continue;
            }
            int size = fetched.batches().sizeBytes();
            boolean fits = size <= remaining || remaining == maxBytes;
            FetchResult result =
                    FetchResult.of(fits ? fetched : fetched.withoutBatches(), format, spec.offset(), spec.maxBytes());
            remaining -= fits ? Math.max(size, result.sizeBytes()) : 0; // compressed batches may grow a thousandfold
            heapBytes += result.heapBytes();
            response.addPartitions(result.partition(target));
        }
        reservation.resize(heapBytes);
        return response.build();
    }

    private static FetchedPartition failed(MultiPartitionFetch.FetchSpec spec, @Nullable ApiError error) {
        ApiError reported = error == null ? new ApiError.UnknownTopic(spec.topic()) : error;
        return FetchResult.failed(spec.topic(), spec.partition(), spec.offset(), reported);
    }

    Source<SubscribeResponse, NotUsed> subscribe(SubscribeRequest request, Metadata metadata) {
        topics.metadata(); // throws if this broker is not ready
        ReadLimits.checkPartitions(request.getPartitionsCount());
        FetchRequest.Format format = ReadLimits.requireKnown(request.getFormat());
        ReadMode mode = mode(request.getReadFrom(), false);
        Set<List<Object>> names = new HashSet<>();
        for (SubscribePartition spec : request.getPartitionsList()) {
            if (!names.add(List.of(spec.getTopic(), spec.getPartition()))) {
                throw ReadLimits.invalid(
                        "partitions", spec.getTopic() + "-" + spec.getPartition() + " is listed more than once");
            }
        }
        int total = ReadLimits.bytes(request.getMaxBytes(), bytesMax, Integer.MAX_VALUE);
        int share = Math.min(bytesMax, ReadLimits.share(total, request.getPartitionsCount()));
        ReadContext context = readContextFor(metadata);
        List<Source<OutboundResponse<SubscribeResponse>, NotUsed>> partitions = request.getPartitionsList().stream()
                .map(spec -> new PartitionSubscription(
                                spec,
                                share,
                                format,
                                mode,
                                topics,
                                gateway,
                                timeouts.defaultTimeout(),
                                exceptionMapper::toApiError,
                                executor,
                                context)
                        .source())
                .toList();
        return merged(partitions)
                .via(new OutboundResponse.SendStage<>())
                .watchTermination((notUsed, done) -> onStreamEnd(done, context::close));
    }

    private static <T> Source<T, NotUsed> merged(List<Source<T, NotUsed>> sources) {
        return switch (sources.size()) {
            case 1 -> sources.get(0);
            case 2 -> Source.combine(sources.get(0), sources.get(1), List.of(), Merge::create);
            default ->
                Source.combine(
                        sources.get(0), sources.get(1), List.copyOf(sources.subList(2, sources.size())), Merge::create);
        };
    }

    CompletionStage<ListOffsetsResponse> offsets(ListOffsetsRequest request, Metadata metadata) {
        PartitionTarget target = topics.partition(topics.topic(request.getTopic()), request.getPartition());
        OptionalLong timestamp =
                request.hasTimestampMillis() ? OptionalLong.of(request.getTimestampMillis()) : OptionalLong.empty();
        ReadMode mode = mode(request.getReadFrom(), request.getLinearizable());
        long deadline = gateway.nowMillis() + timeouts.timeoutMillis(metadata);
        return gateway.send(target, new PartitionRequest.Offsets(timestamp, mode), deadline)
                .response()
                .thenApply(reply -> response((PartitionReply.Offsets) reply));
    }

    private static ListOffsetsResponse response(PartitionReply.Offsets offsets) {
        ListOffsetsResponse.Builder response = ListOffsetsResponse.newBuilder()
                .setEarliest(offsets.logStartOffset())
                .setLatest(offsets.highWatermark());
        offsets.atTimestamp().ifPresent(found -> response.setOffsetAtTimestamp(found.offset())
                .setTimestampMillis(found.timestampMillis()));
        return response.build();
    }

    private static ReadMode mode(ReadFrom from, boolean linearizable) {
        return switch (from) {
            case LEADER -> new ReadMode(false, linearizable);
            case ANY_REPLICA -> new ReadMode(true, linearizable);
            case UNRECOGNIZED -> throw ReadLimits.invalid("read_from", "unknown value");
        };
    }
}
