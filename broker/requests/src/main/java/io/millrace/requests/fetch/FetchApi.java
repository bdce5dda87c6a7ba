package io.millrace.requests.fetch;

import akka.NotUsed;
import akka.stream.javadsl.Merge;
import akka.stream.javadsl.Source;
import io.millrace.common.dispatch.Tenant;
import io.millrace.coordinator.schema.SchemaResolver;
import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.TopicError;
import io.millrace.node.capacity.CapacityUsage;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.node.security.quota.RateQuota;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.FetchPartition;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchStreamRequest;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.millrace.protocol.v1.FetchedPartition;
import io.millrace.protocol.v1.Isolation;
import io.millrace.protocol.v1.ListOffsetsRequest;
import io.millrace.protocol.v1.ListOffsetsResponse;
import io.millrace.protocol.v1.ReadFrom;
import io.millrace.protocol.v1.SubscribePartition;
import io.millrace.protocol.v1.SubscribeRequest;
import io.millrace.protocol.v1.SubscribeResponse;
import io.millrace.requests.fetch.ReadFilters.ReadFilter;
import io.millrace.requests.memory.OutboundResponse;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.memory.StateAllowance;
import io.millrace.requests.metadata.LeaderHints;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.ExceptionMapper;
import io.millrace.requests.request.NamedPartition;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.request.RequestTimeouts;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The implementation of all reads: single-partition and multi-partition fetches, subscriptions and offset lookups.
 *
 * <p>Reading records requires {@code READ} on the topic. The caller's fetch quota causes no error. It delays a read,
 * which may then return no records.
 *
 * <p>Any method can fail with {@code NOT_AUTHORIZED}, {@code SESSION_EXPIRED} or {@code BROKER_NOT_READY}. A malformed
 * field or an invalid filter causes {@code INVALID_REQUEST}. A partition can fail with {@code UNKNOWN_TOPIC},
 * {@code UNKNOWN_PARTITION}, {@code OFFSET_OUT_OF_RANGE}, {@code NO_LEADER}, {@code REPLICA_FAILED}, {@code OVERLOADED}
 * or {@code REQUEST_TIMED_OUT}. If its records are in the object store, it can also fail with
 * {@code REMOTE_STORAGE_UNAVAILABLE} or {@code REMOTE_OBJECT_DAMAGED}. In a multi-partition fetch or a subscription, a
 * partition's error or denial becomes part of the response.
 */
public final class FetchApi {
    /** How long a multi-partition fetch waits for slow partitions before it continues without them. */
    private static final long SLOW_PARTITION_TIMEOUT_MILLIS = 100;

    /** The approximate heap size of one partition in a response, without its records or error. */
    private static final int PARTITION_OVERHEAD_BYTES = 128;

    /** After this much allocation for decoding, the remaining partitions of a fetch get no records. */
    private static final int DECODING_BYTES_MAX = 16 << 20;

    /** The approximate heap size of a subscribed partition. */
    private static final int SUBSCRIPTION_BYTES = 4 << 10;

    private final AccessControl access;
    private final RateQuota quota;
    private final TopicLookup topics;
    private final PartitionGateway gateway;
    private final LeaderHints leaders;
    private final LocalLeaders localLeaders;
    private final RequestTimeouts timeouts;
    private final ExceptionMapper exceptionMapper;
    private final int bytesMax;
    private final ReadableEnds ends;
    private final ReadFilters filters;
    /** The executor for work that must not block the router's thread, which serves many requests. */
    private final Executor executor;

    /**
     * Creates the API.
     *
     * @param bytesMax the limit per partition in one response
     */
    public FetchApi(
            AccessControl access,
            RateQuota quota,
            TopicLookup topics,
            PartitionGateway gateway,
            LeaderHints leaders,
            LedPartitions ledPartitions,
            RequestTimeouts timeouts,
            ExceptionMapper exceptionMapper,
            int bytesMax,
            SchemaResolver schemas,
            Executor executor) {
        this.access = access;
        this.quota = quota;
        this.topics = topics;
        this.gateway = gateway;
        this.leaders = leaders;
        this.localLeaders = new LocalLeaders(ledPartitions, leaders.broker());
        this.timeouts = timeouts;
        this.exceptionMapper = exceptionMapper;
        this.bytesMax = bytesMax;
        this.ends = new ReadableEnds(gateway);
        this.filters = new ReadFilters(schemas, access);
        this.executor = executor;
    }

    /** Starts a sequence of reads whose responses are charged to an account that the listener has opened. */
    public ReadContext open(RequestContext caller, ResponseMemoryPool.Account account) {
        return open(caller, account, false);
    }

    /**
     * Starts a sequence of reads with such an account.
     *
     * @param zeroCopy whether batches may stay in files until they are sent; see {@link OutboundResponse#files}
     */
    public ReadContext open(RequestContext caller, ResponseMemoryPool.Account account, boolean zeroCopy) {
        return new ReadContext(
                caller,
                gateway.as(access.owner(caller), caller.listener()),
                ends,
                localLeaders,
                quota,
                account,
                zeroCopy,
                executor);
    }

    /** Returns how many times a filter has failed on a record. */
    public long filterFailures() {
        return filters.failures();
    }

    /** Returns the reads that wait for their filters. */
    public CapacityUsage filterBacklog() {
        return filters.usage();
    }

    /** Like {@link #fetchReserved}, but the response is charged to the context's account until that is closed. */
    public CompletionStage<FetchResponse> fetch(FetchRequest request, ReadContext context) {
        return fetchReserved(request, context).thenApply(OutboundResponse::message);
    }

    /**
     * Fetches from one or several partitions, and waits for up to {@code max_wait_millis} if there are too few records.
     * The response is charged to the context's account until its {@code onSent} is called.
     */
    public CompletionStage<OutboundResponse<FetchResponse>> fetchReserved(FetchRequest request, ReadContext context) {
        Map<String, ApiError> denied = authorize(request, context.caller());
        ReadLimits limits = ReadLimits.of(request, bytesMax);
        return fetch(request, denied, limits, timeouts.timeoutMillis(context.caller(), limits.waitMillis()), context);
    }

    /** Handles one request of a stream. The stage never fails: an error becomes part of the response. */
    public CompletionStage<OutboundResponse<FetchStreamResponse>> fetchOne(
            FetchStreamRequest message, ReadContext context) {
        FetchStreamResponse.Builder result =
                FetchStreamResponse.newBuilder().setCorrelationId(message.getCorrelationId());
        try {
            FetchRequest request = message.getRequest();
            Map<String, ApiError> denied = authorize(request, context.caller());
            ReadLimits limits = ReadLimits.of(request, bytesMax);
            long timeoutMillis = timeouts.timeoutMillisOf(message.getTimeoutMillis(), limits.waitMillis());
            return fetch(request, denied, limits, timeoutMillis, context)
                    .handle((response, thrown) -> thrown == null
                            ? new OutboundResponse<>(
                                    result.setResponse(response.message()).build(), response.files(), response.onSent())
                            : failed(result, thrown));
        } catch (RuntimeException e) {
            return CompletableFuture.completedFuture(failed(result, e));
        }
    }

    /**
     * Authorizes a fetch. In a multi-partition fetch, a denial affects only the partitions of that topic.
     *
     * @return the denials by topic
     */
    private Map<String, ApiError> authorize(FetchRequest request, RequestContext caller) {
        if (request.getUnthrottled()) {
            access.requireSuperUser(caller);
        }
        if (request.getPartitionsCount() > 0) {
            return access.deniedTopics(
                    caller, Operation.READ, request.getPartitionsList().stream().map(FetchPartition::getTopic));
        }
        access.require(caller, Operation.READ, Resource.topic(request.getTopic()));
        return Map.of();
    }

    private OutboundResponse<FetchStreamResponse> failed(FetchStreamResponse.Builder result, Throwable thrown) {
        return new OutboundResponse<>(
                result.setError(exceptionMapper.toApiError(thrown).toProto()).build(), () -> {});
    }

    private CompletionStage<OutboundResponse<FetchResponse>> fetch(
            FetchRequest request,
            Map<String, ApiError> denied,
            ReadLimits limits,
            long timeoutMillis,
            ReadContext context) {
        long now = gateway.nowMillis();
        long deadline = now + timeoutMillis;
        // End the wait before the deadline, so that the client gets an empty response instead of a timeout.
        long waitUntil = now + Math.min(limits.waitMillis(), timeoutMillis * 9 / 10);
        ReadFilter filter = filters.open(request.getFilter(), context);
        long heapBytes = ThrottledRead.HEAP_BYTES
                + request.getSerializedSize()
                + (long) request.getPartitionsCount() * PARTITION_OVERHEAD_BYTES;
        ReadMemory memory = context.newMemory(heapBytes, waitUntil, deadline);
        FetchResponseReader reader = new FetchResponseReader(
                allowed -> read(
                        request,
                        denied,
                        allowed,
                        allowed.waitMillis() > 0 ? waitUntil : 0,
                        deadline,
                        filter,
                        context,
                        memory),
                filter,
                memory);
        return memory.releaseOnFailure(() -> filter.ifValid(() -> request.getUnthrottled()
                ? reader.read(limits)
                : new ThrottledRead<>(context, reader, limits, heapBytes, now + timeoutMillis / 2).start()));
    }

    private CompletionStage<OutboundResponse<FetchResponse>> read(
            FetchRequest request,
            Map<String, ApiError> denied,
            ReadLimits limits,
            long waitUntil,
            long deadline,
            ReadFilter filter,
            ReadContext context,
            ReadMemory memory) {
        FetchRequest.Format format = ReadLimits.requireKnown(request.getFormat());
        ReadMode mode = mode(request.getReadFrom(), request.getLinearizable(), request.getIsolation());
        if (request.getPartitionsCount() > 0) {
            return fetchMany(request, denied, limits, waitUntil, deadline, mode, context, memory)
                    .thenApply(response -> new OutboundResponse<>(response, memory::release));
        }
        PartitionTarget target = topics.partition(topics.readableTopic(request.getTopic()), request.getPartition());
        boolean zeroCopy = context.zeroCopy() && request.getFilter().isEmpty();
        int slicedBytesMax = zeroCopy && format == FetchRequest.Format.RECORD_BATCHES ? limits.maxBytes() : 0;
        CompletionStage<PartitionReply.Fetched> fetched = limits.allowsRecords()
                ? context.fetch(
                        target,
                        new PartitionRequest.Fetch(
                                request.getOffset(),
                                limits.maxBytes(),
                                limits.minBytes(),
                                waitUntil,
                                mode,
                                slicedBytesMax),
                        deadline,
                        memory)
                : context.fetchOffsetsOnly(target, mode, deadline);
        fetched = filter.apply(fetched, target, request.getOffset(), memory);
        Function<PartitionReply.Fetched, OutboundResponse<FetchResponse>> response = found -> {
            access.require(context.caller(), Operation.READ, Resource.topic(target.topic())); // again, after the wait
            FetchResult result = FetchResult.of(found, format, request.getOffset(), limits.maxBytes());
            memory.complete(result.heapBytes());
            OptionalInt leader =
                    mode.anyReplica() ? OptionalInt.empty() : leaders.remoteLeader(target, context.caller());
            return new OutboundResponse<>(
                    filter.withSkipReason(result.response(target, leader)),
                    found.batches().files(),
                    memory::release);
        };
        return format == FetchRequest.Format.RECORD_BATCHES
                ? fetched.thenApply(response) // cheap, because batches are not decoded
                : fetched.thenApplyAsync(response, executor);
    }

    private CompletionStage<FetchResponse> fetchMany(
            FetchRequest request,
            Map<String, ApiError> denied,
            ReadLimits limits,
            long waitUntil,
            long deadline,
            ReadMode mode,
            ReadContext context,
            ReadMemory memory) {
        if (!request.getTopic().isEmpty() || !request.getFilter().isEmpty()) {
            throw ReadLimits.invalid("partitions", "cannot be combined with topic, partition, offset and filter");
        }
        ReadLimits.checkPartitions(request.getPartitionsCount());
        int budget = memory.reserve(limits.maxBytes(), 0);
        Set<PartitionKey> seen = new HashSet<>();
        MultiPartitionFetch multiFetch = new MultiPartitionFetch(
                request.getPartitionsList().stream()
                        .map(requested -> fetchSpec(
                                requested,
                                denied,
                                seen,
                                limits.ofPartition(requested.getMaxBytes(), request.getPartitionsCount())))
                        .toList(),
                Math.min(limits.minBytes(), budget),
                limits.waitMillis() > 0,
                new PartitionReads(context, localLeaders, memory, budget, mode, waitUntil, deadline),
                exceptionMapper::toApiError);
        CompletionStage<List<MultiPartitionFetch.Outcome>> outcomes = multiFetch.start();
        CompletableFuture.delayedExecutor(
                        SLOW_PARTITION_TIMEOUT_MILLIS,
                        TimeUnit.MILLISECONDS,
                        Tenant.current().on(executor))
                .execute(multiFetch::skipSlowPartitions);
        return outcomes.thenApplyAsync(
                all -> response(reauthorized(all, context.caller()), request.getFormat(), limits.maxBytes(), memory),
                executor);
    }

    /** Replaces the results of topics to which the caller has lost access while the fetch was waiting. */
    private List<MultiPartitionFetch.Outcome> reauthorized(
            List<MultiPartitionFetch.Outcome> outcomes, RequestContext caller) {
        Map<String, ApiError> denied = access.deniedTopics(
                caller,
                Operation.READ,
                outcomes.stream()
                        .filter(outcome -> outcome.fetched() != null)
                        .map(outcome -> outcome.spec().topic()));
        return outcomes.stream()
                .map(outcome -> denied.containsKey(outcome.spec().topic())
                        ? new MultiPartitionFetch.Outcome(
                                outcome.spec(), null, denied.get(outcome.spec().topic()))
                        : outcome)
                .toList();
    }

    private MultiPartitionFetch.FetchSpec fetchSpec(
            FetchPartition requested, Map<String, ApiError> denied, Set<PartitionKey> seen, int maxBytes) {
        try {
            ApiError denial = denied.get(requested.getTopic());
            if (denial != null) {
                throw denial.asException();
            }
            PartitionTarget target =
                    topics.partition(topics.readableTopic(requested.getTopic()), requested.getPartition());
            if (!seen.add(target.key())) { // Each repetition would read a whole batch.
                throw ReadLimits.invalid("partitions", target + " is listed more than once");
            }
            return new MultiPartitionFetch.FetchSpec(
                    requested.getTopic(), requested.getPartition(), requested.getOffset(), maxBytes, target, null);
        } catch (ApiException e) {
            return new MultiPartitionFetch.FetchSpec(
                    requested.getTopic(), requested.getPartition(), requested.getOffset(), maxBytes, null, e.error());
        }
    }

    /** Builds the response in request order. Partitions that no longer fit get only their offsets. */
    private static FetchResponse response(
            List<MultiPartitionFetch.Outcome> outcomes, FetchRequest.Format format, int maxBytes, ReadMemory memory) {
        FetchResponse.Builder response = FetchResponse.newBuilder();
        long heapBytes = (long) outcomes.size() * PARTITION_OVERHEAD_BYTES;
        long remaining = maxBytes;
        long decodingBytes = 0;
        for (MultiPartitionFetch.Outcome outcome : outcomes) {
            MultiPartitionFetch.FetchSpec spec = outcome.spec();
            PartitionReply.Fetched fetched = outcome.fetched();
            ApiError error = outcome.error();
            PartitionTarget target = spec.target();
            if (error != null || fetched == null || target == null) {
                FetchedPartition failure = failed(spec, error);
                heapBytes += failure.getSerializedSize();
                response.addPartitions(failure);
                continue;
            }
            int size = fetched.batches().sizeBytes();
            boolean fits = (size <= remaining || remaining == maxBytes) && decodingBytes < DECODING_BYTES_MAX;
            FetchResult result =
                    FetchResult.of(fits ? fetched : fetched.withoutBatches(), format, spec.offset(), spec.maxBytes());
            remaining -= fits ? Math.max(size, result.sizeBytes()) : 0; // compressed batches may grow a thousandfold
            heapBytes += result.heapBytes();
            decodingBytes += result.decodingBytes();
            response.addPartitions(result.partition(target));
        }
        memory.complete(heapBytes);
        return response.build();
    }

    private static FetchedPartition failed(MultiPartitionFetch.FetchSpec spec, @Nullable ApiError error) {
        ApiError reported = error == null ? new TopicError.UnknownTopic(spec.topic()) : error;
        return FetchResult.failed(spec.topic(), spec.partition(), spec.offset(), reported);
    }

    /**
     * Streams the records of partitions. Each read is authorized. A partition reports a temporary error and retries,
     * and ends after any other error. Throws {@code OVERLOADED} if too many partitions are subscribed. The caller must
     * run the source once. The context is closed when the stream ends.
     */
    public Source<SubscribeResponse, NotUsed> subscribe(SubscribeRequest request, ReadContext context) {
        topics.metadata(); // throws if this broker is not ready
        ReadLimits.checkPartitions(request.getPartitionsCount());
        FetchRequest.Format format = ReadLimits.requireKnown(request.getFormat());
        ReadMode mode = mode(request.getReadFrom(), false, request.getIsolation());
        Set<NamedPartition> names = new HashSet<>();
        for (SubscribePartition spec : request.getPartitionsList()) {
            if (spec.getTopic().length() > TopicName.LENGTH_MAX) { // the stream would retain the name
                throw ReadLimits.invalid("topic", "must have at most " + TopicName.LENGTH_MAX + " characters");
            }
            if (!names.add(new NamedPartition(spec.getTopic(), spec.getPartition()))) {
                throw ReadLimits.invalid(
                        "partitions", spec.getTopic() + "-" + spec.getPartition() + " is listed more than once");
            }
        }
        int total = ReadLimits.bytes(request.getMaxBytes(), bytesMax, Integer.MAX_VALUE);
        int share = Math.min(bytesMax, ReadLimits.share(total, request.getPartitionsCount()));
        List<Source<OutboundResponse<SubscribeResponse>, NotUsed>> partitions = request.getPartitionsList().stream()
                .map(spec -> new PartitionSubscription(
                                access,
                                spec,
                                share,
                                format,
                                mode,
                                filters.open(request.getFilter(), context),
                                topics,
                                gateway,
                                timeouts.defaultTimeout(),
                                exceptionMapper::toApiError,
                                executor,
                                context)
                        .source())
                .toList();
        StateAllowance allowance = context.newAllowance();
        allowance.resize((long) partitions.size() * SUBSCRIPTION_BYTES + 2L * request.getSerializedSize());
        return merged(partitions)
                .via(new OutboundResponse.SendStage<>())
                .watchTermination((notUsed, done) -> OutboundResponse.onStreamEnd(done, () -> {
                    allowance.close();
                    context.close();
                }));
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

    /**
     * Returns a partition's log start offset, high watermark and last stable offset. With a timestamp in milliseconds
     * since the epoch, it also returns the first record at or after that time. Requires {@code DESCRIBE} on the topic.
     */
    public CompletionStage<ListOffsetsResponse> listOffsets(ListOffsetsRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.topic(request.getTopic()));
        PartitionTarget target = topics.partition(topics.topic(request.getTopic()), request.getPartition());
        OptionalLong timestamp =
                request.hasTimestampMillis() ? OptionalLong.of(request.getTimestampMillis()) : OptionalLong.empty();
        ReadMode mode = mode(request.getReadFrom(), request.getLinearizable(), request.getIsolation());
        long deadline = gateway.nowMillis() + timeouts.timeoutMillis(context);
        return gateway.as(access.owner(context), context.listener())
                .send(target, new PartitionRequest.Offsets(timestamp, mode), deadline)
                .response()
                .thenApply(reply -> response((PartitionReply.Offsets) reply));
    }

    private static ListOffsetsResponse response(PartitionReply.Offsets offsets) {
        ListOffsetsResponse.Builder response = ListOffsetsResponse.newBuilder()
                .setEarliest(offsets.logStartOffset())
                .setLatest(offsets.highWatermark())
                .setLastStableOffset(offsets.lastStableOffset());
        offsets.atTimestamp()
                .ifPresent(found ->
                        response.setOffsetAtTimestamp(found.offset()).setTimestampMillis(found.timestampMillis()));
        return response.build();
    }

    private static ReadMode mode(ReadFrom from, boolean linearizable, Isolation isolation) {
        if (isolation == Isolation.UNRECOGNIZED) {
            throw ReadLimits.invalid("isolation", "must be READ_COMMITTED or READ_UNCOMMITTED");
        }
        boolean readCommitted = isolation == Isolation.READ_COMMITTED;
        return switch (from) {
            case LEADER -> new ReadMode(false, linearizable, readCommitted);
            case ANY_REPLICA -> new ReadMode(true, linearizable, readCommitted);
            case UNRECOGNIZED -> throw ReadLimits.invalid("read_from", "unknown value");
        };
    }
}
