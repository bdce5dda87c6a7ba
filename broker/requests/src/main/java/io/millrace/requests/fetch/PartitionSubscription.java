package io.millrace.requests.fetch;

import akka.NotUsed;
import akka.japi.JavaPartialFunction;
import akka.japi.Pair;
import akka.stream.javadsl.Source;
import io.millrace.common.dispatch.Tenant;
import io.millrace.common.pacing.Backoff;
import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.TopicError;
import io.millrace.node.routing.PartitionCall;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchedPartition;
import io.millrace.protocol.v1.SubscribePartition;
import io.millrace.protocol.v1.SubscribeResponse;
import io.millrace.requests.fetch.ReadFilters.ReadFilter;
import io.millrace.requests.memory.OutboundResponse;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.request.AccessControl;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * One partition of a subscription stream. It fetches the next chunk only after the client has consumed the previous
 * one, so it buffers at most one chunk however slow the client is. If the leader fails, the router retries the fetch at
 * the new leader.
 */
final class PartitionSubscription {
    /** How long a fetch waits for records before it is silently repeated. */
    private static final Duration WAIT = Duration.ofSeconds(5);
    /** How long a read keeps its place in the quota's queue before it is silently repeated. */
    private static final Duration THROTTLE_WAIT = Duration.ofSeconds(30);

    /** The state of the subscription before each step. */
    private sealed interface Position {
        record Start() implements Position {}

        record At(long offset) implements Position {}

        record Ended() implements Position {}
    }

    private final AccessControl access;
    private final SubscribePartition request;
    private final int maxBytes;
    private final FetchRequest.Format format;
    private final ReadMode mode;
    private final ReadFilter filter;
    private final TopicLookup topics;
    private final PartitionGateway gateway;
    private final Duration requestTimeout;
    private final Function<Throwable, ApiError> toApiError;
    private final Executor executor;
    /** Shared by all partitions of the stream. */
    private final ReadContext context;

    /** The id of the topic when the subscription started. A recreated topic with the same name is a different topic. */
    private volatile long topicId = -1;

    /** The time that reads have waited for the quota since the last response. Accessed by one step at a time. */
    private int unreportedThrottleMillis;

    /**
     * Creates a subscription.
     *
     * @param requestTimeout how long to look for a leader before reporting an error
     */
    PartitionSubscription(
            AccessControl access,
            SubscribePartition request,
            int maxBytes,
            FetchRequest.Format format,
            ReadMode mode,
            ReadFilter filter,
            TopicLookup topics,
            PartitionGateway gateway,
            Duration requestTimeout,
            Function<Throwable, ApiError> toApiError,
            Executor executor,
            ReadContext context) {
        this.access = access;
        this.request = request;
        this.maxBytes = maxBytes;
        this.format = format;
        this.mode = mode;
        this.filter = filter;
        this.topics = topics;
        this.gateway = gateway;
        this.requestTimeout = requestTimeout;
        this.toApiError = toApiError;
        this.executor = executor;
        this.context = context;
    }

    Source<OutboundResponse<SubscribeResponse>, NotUsed> source() {
        Position start = new Position.Start();
        // filter() would pull the next response before there is demand for it, and mapConcat() would retain the last
        // one after its memory has been released.
        return Source.unfoldAsync(start, this::step).collect(new UnlessEmpty());
    }

    /** Drops the empty response of an expired wait, so that the demand passes on to the next step. */
    private static final class UnlessEmpty
            extends JavaPartialFunction<OutboundResponse<SubscribeResponse>, OutboundResponse<SubscribeResponse>> {
        @Override
        public OutboundResponse<SubscribeResponse> apply(OutboundResponse<SubscribeResponse> result, boolean isCheck) {
            if (result.message().equals(SubscribeResponse.getDefaultInstance())) {
                throw noMatch();
            }
            return result;
        }
    }

    private CompletionStage<Optional<Pair<Position, OutboundResponse<SubscribeResponse>>>> step(Position position) {
        if (position instanceof Position.Ended) {
            return CompletableFuture.completedFuture(Optional.empty());
        }
        long waitUntil = gateway.nowMillis() + WAIT.toMillis();
        ReadMemory memory =
                context.newMemory(ThrottledRead.HEAP_BYTES, waitUntil, waitUntil + requestTimeout.toMillis());
        CompletionStage<Pair<Position, SubscribeResponse>> step;
        try {
            PartitionTarget target = target();
            step = position instanceof Position.At at
                    ? read(target, at.offset(), memory)
                    : filter.ifValid(() -> begin(target));
        } catch (ApiException e) {
            step = CompletableFuture.failedFuture(e);
        }
        return step.handle((next, thrown) -> {
                    if (thrown == null) {
                        return CompletableFuture.completedFuture(next);
                    }
                    memory.release();
                    return failed(position, toApiError.apply(thrown));
                })
                .thenCompose(next -> next)
                .thenApply(next ->
                        Optional.of(Pair.create(next.first(), new OutboundResponse<>(next.second(), memory::release))));
    }

    /** Runs before and after each read, because a stream is long-lived and the caller may lose access. */
    private void authorize() {
        access.require(context.caller(), Operation.READ, Resource.topic(request.getTopic()));
    }

    /** Looks up the partition for the next read. */
    private PartitionTarget target() {
        authorize();
        PartitionTarget target = topics.partition(topics.readableTopic(request.getTopic()), request.getPartition());
        if (topicId >= 0 && topicId != target.topicId()) {
            throw new TopicError.UnknownTopic(request.getTopic()).asException();
        }
        topicId = target.topicId();
        return target;
    }

    private CompletionStage<Pair<Position, SubscribeResponse>> begin(PartitionTarget target) {
        OptionalLong timestamp =
                request.hasTimestampMillis() ? OptionalLong.of(request.getTimestampMillis()) : OptionalLong.empty();
        // Only the leader knows the end of the log. Starting from a lagging replica's end would return old records.
        boolean atEnd = request.hasEnd() && request.getEnd() == SubscribePartition.End.LATEST;
        PartitionRequest.Offsets offsetsRequest =
                new PartitionRequest.Offsets(timestamp, atEnd ? ReadMode.leader(mode.readCommitted()) : mode);
        PartitionCall call = context.send(target, offsetsRequest, gateway.nowMillis() + requestTimeout.toMillis());
        return call.response().thenApply(reply -> {
            PartitionReply.Offsets offsets = (PartitionReply.Offsets) reply;
            long start = startOffset(offsets);
            FetchedPartition.Builder response = FetchedPartition.newBuilder()
                    .setTopic(target.topic())
                    .setPartition(target.partition())
                    .setTopicId(target.topicId())
                    .setLogStartOffset(offsets.logStartOffset())
                    .setHighWatermark(offsets.highWatermark())
                    .setLastStableOffset(offsets.lastStableOffset())
                    .setNextOffset(start);
            return Pair.create(
                    new Position.At(start),
                    SubscribeResponse.newBuilder().setFetched(response).build());
        });
    }

    private long startOffset(PartitionReply.Offsets offsets) {
        long end = mode.endOffset(offsets.highWatermark(), offsets.lastStableOffset());
        return switch (request.getStartCase()) {
            case OFFSET -> request.getOffset();
            case TIMESTAMP_MILLIS ->
                offsets.atTimestamp().map(found -> found.offset()).orElse(end);
            case END -> request.getEnd() == SubscribePartition.End.LATEST ? end : offsets.logStartOffset();
            case START_NOT_SET -> offsets.logStartOffset();
        };
    }

    private CompletionStage<Pair<Position, SubscribeResponse>> read(
            PartitionTarget target, long offset, ReadMemory memory) {
        ReadLimits limits = new ReadLimits(maxBytes, 1, (int) WAIT.toMillis());
        Step reader = new Step(target, offset, memory);
        long waitUntil = gateway.nowMillis() + THROTTLE_WAIT.toMillis();
        return new ThrottledRead<>(context, reader, limits, ThrottledRead.HEAP_BYTES, waitUntil)
                .start()
                .thenApply(next -> {
                    SubscribeResponse response = next.second();
                    if (unreportedThrottleMillis == 0 || !response.hasFetched()) {
                        return next;
                    }
                    SubscribeResponse reported = response.toBuilder()
                            .setThrottleMillis(unreportedThrottleMillis)
                            .build();
                    unreportedThrottleMillis = 0;
                    return Pair.create(next.first(), reported);
                });
    }

    /** The read of one chunk. */
    private final class Step implements ThrottledRead.Reader<Pair<Position, SubscribeResponse>> {
        private final PartitionTarget target;
        private final long offset;
        private final ReadMemory memory;

        Step(PartitionTarget target, long offset, ReadMemory memory) {
            this.target = target;
            this.offset = offset;
            this.memory = memory;
        }

        @Override
        public CompletionStage<Pair<Position, SubscribeResponse>> read(ReadLimits limits) {
            return limits.allowsRecords()
                    ? memory.run(() -> fetch(target, offset, limits, memory))
                    : CompletableFuture.completedFuture(
                            Pair.create(new Position.At(offset), SubscribeResponse.getDefaultInstance()));
        }

        @Override
        public long sizeBytes(Pair<Position, SubscribeResponse> next) {
            return next.second().getSerializedSize() + filter.takeSkippedBytes();
        }

        @Override
        public void discard() {
            memory.release();
        }

        @Override
        public Pair<Position, SubscribeResponse> withThrottleMillis(
                Pair<Position, SubscribeResponse> next, int millis) {
            unreportedThrottleMillis = (int) Math.min(Integer.MAX_VALUE, (long) unreportedThrottleMillis + millis);
            return next;
        }
    }

    private CompletionStage<Pair<Position, SubscribeResponse>> fetch(
            PartitionTarget target, long offset, ReadLimits limits, ReadMemory memory) {
        long waitUntil = gateway.nowMillis() + limits.waitMillis();
        PartitionRequest.Fetch fetch = new PartitionRequest.Fetch(offset, limits.maxBytes(), 1, waitUntil, mode);
        long deadline = waitUntil + requestTimeout.toMillis();
        return filter.apply(context.fetch(target, fetch, deadline, memory), target, offset, memory)
                .thenApplyAsync(
                        fetched -> {
                            authorize();
                            FetchResult result = FetchResult.of(fetched, format, offset, limits.maxBytes());
                            memory.complete(result.heapBytes());
                            if (fetched.batches().isEmpty()) {
                                return Pair.create(new Position.At(offset), SubscribeResponse.getDefaultInstance());
                            }
                            FetchedPartition response = result.partition(target);
                            return Pair.create(
                                    new Position.At(response.getNextOffset()),
                                    SubscribeResponse.newBuilder()
                                            .setFetched(response)
                                            .build());
                        },
                        executor);
    }

    private CompletableFuture<Pair<Position, SubscribeResponse>> failed(Position position, ApiError error) {
        boolean retriable = error.temporary();
        long offset = position instanceof Position.At at ? at.offset() : request.hasOffset() ? request.getOffset() : -1;
        SubscribeResponse response = SubscribeResponse.newBuilder()
                .setFetched(FetchResult.failed(request.getTopic(), request.getPartition(), offset, error))
                .setEnded(!retriable)
                .build();
        Pair<Position, SubscribeResponse> next = Pair.create(retriable ? position : new Position.Ended(), response);
        if (!retriable) {
            return CompletableFuture.completedFuture(next);
        }
        return CompletableFuture.supplyAsync(
                () -> next,
                CompletableFuture.delayedExecutor(
                        Backoff.UNAVAILABLE.delayMillis(),
                        TimeUnit.MILLISECONDS,
                        Tenant.current().on(executor)));
    }
}
