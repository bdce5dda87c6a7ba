package io.millrace.broker.grpc;

import akka.Done;
import akka.NotUsed;
import akka.grpc.javadsl.Metadata;
import akka.stream.javadsl.Merge;
import akka.stream.javadsl.Source;
import io.millrace.broker.Failure;
import io.millrace.broker.FailureException;
import io.millrace.broker.routing.Call;
import io.millrace.broker.routing.PartitionGateway;
import io.millrace.broker.routing.PartitionKey;
import io.millrace.broker.routing.PartitionTarget;
import io.millrace.broker.routing.Request;
import io.millrace.partition.replica.PartitionReply;
import io.millrace.partition.replica.ReadMode;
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
final class RecordReads {
    /** How long a multi-partition fetch waits for slow partitions before it continues without them. */
    private static final long PATIENCE_MILLIS = 100;

    private final TopicLookup topics;
    private final PartitionGateway gateway;
    private final LeaderHints leaders;
    private final Deadlines deadlines;
    private final Faults faults;
    private final int bytesMax;
    private final CallAccounts calls;
    private final LogEnds ends;
    /** The executor for work that must not block the router's thread, which serves many requests. */
    private final Executor executor;

    /**
     * Creates the API.
     *
     * @param bytesMax the limit per partition in one response
     */
    RecordReads(
            TopicLookup topics,
            PartitionGateway gateway,
            LeaderHints leaders,
            Deadlines deadlines,
            Faults faults,
            int bytesMax,
            CallAccounts calls,
            Executor executor) {
        this.topics = topics;
        this.gateway = gateway;
        this.leaders = leaders;
        this.deadlines = deadlines;
        this.faults = faults;
        this.bytesMax = bytesMax;
        this.calls = calls;
        this.ends = new LogEnds(gateway);
        this.executor = executor;
    }

    private ClientReads readsFor(Metadata metadata) {
        return new ClientReads(gateway, ends, calls.accountOf(metadata), false);
    }

    /** Creates the read context for a native connection. */
    ClientReads readsFor(String connection) {
        return new ClientReads(gateway, ends, calls.open(connection), true);
    }

    CompletionStage<FetchResponse> fetch(FetchRequest request, Metadata metadata) {
        ReadLimits limits = ReadLimits.of(request, bytesMax);
        ClientReads reads = readsFor(metadata);
        AnswerMemory.Room room = reads.room();
        try {
            return fetch(request, limits, deadlines.timeoutMillis(metadata, limits.waitMillis()), reads, room)
                    .whenComplete((response, thrown) -> {
                        if (thrown != null) {
                            room.release();
                        }
                    })
                    .thenApply(Answer::message);
        } catch (RuntimeException e) {
            room.release();
            throw e;
        }
    }

    /** Dispatches requests sequentially. Responses are sent in completion order. */
    Source<FetchStreamResponse, NotUsed> fetchStream(
            Source<FetchStreamRequest, NotUsed> requests, int parallelism, Metadata metadata) {
        ClientReads reads = readsFor(metadata);
        return requests.mapAsyncUnordered(parallelism, request -> fetchOne(request, reads))
                .via(new Answer.Sending<>())
                .watchTermination((notUsed, done) -> atEnd(done, reads::end));
    }

    CompletionStage<Answer<FetchStreamResponse>> fetchOne(FetchStreamRequest message, ClientReads reads) {
        AnswerMemory.Room room = reads.room();
        FetchStreamResponse.Builder answer =
                FetchStreamResponse.newBuilder().setCorrelationId(message.getCorrelationId());
        try {
            FetchRequest request = message.getRequest();
            ReadLimits limits = ReadLimits.of(request, bytesMax);
            long timeoutMillis = deadlines.timeoutMillisOf(message.getTimeoutMillis(), limits.waitMillis());
            return fetch(request, limits, timeoutMillis, reads, room)
                    .handle((response, thrown) -> thrown == null
                            ? new Answer<>(
                                    answer.setResponse(response.message()).build(), response.files(), room::release)
                            : failed(answer, thrown, room));
        } catch (RuntimeException e) {
            return CompletableFuture.completedFuture(failed(answer, e, room));
        }
    }

    private Answer<FetchStreamResponse> failed(
            FetchStreamResponse.Builder answer, Throwable thrown, AnswerMemory.Room room) {
        room.release();
        return new Answer<>(
                answer.setError(Statuses.inStream(faults.failureOf(thrown))).build(), () -> {});
    }

    /** Runs the action when a client's stream ends or the client disconnects. */
    static NotUsed atEnd(CompletionStage<Done> done, Runnable action) {
        CompletionStage<Done> unused = done.whenComplete((end, thrown) -> action.run());
        return NotUsed.getInstance();
    }

    private CompletionStage<Answer<FetchResponse>> fetch(
            FetchRequest request, ReadLimits limits, long timeoutMillis, ClientReads reads, AnswerMemory.Room room) {
        FetchRequest.Format format = ReadLimits.known(request.getFormat());
        ReadMode mode = mode(request.getReadFrom(), request.getLinearizable());
        long now = gateway.nowMillis();
        long deadline = now + timeoutMillis;
        // End the wait before the deadline, so that the client gets an empty response instead of a timeout.
        long waitUntil = now + Math.min(limits.waitMillis(), timeoutMillis * 9 / 10);
        if (request.getPartitionsCount() > 0) {
            return fetchMany(request, limits, waitUntil, deadline, mode, reads, room)
                    .thenApply(response -> new Answer<>(response, room::release));
        }
        PartitionTarget target = topics.partition(topics.topic(request.getTopic()), request.getPartition());
        int slicedBytesMax =
                reads.takesSlices() && format == FetchRequest.Format.RECORD_BATCHES ? limits.maxBytes() : 0;
        CompletionStage<PartitionReply.Fetched> fetched = reads.fetch(
                target,
                new Request.Fetch(
                        request.getOffset(), limits.maxBytes(), limits.minBytes(), waitUntil, mode, slicedBytesMax),
                deadline,
                room);
        Function<PartitionReply.Fetched, Answer<FetchResponse>> response = found -> {
            FetchAnswer answer = FetchAnswer.of(found, format, request.getOffset(), limits.maxBytes());
            room.fill(answer.heapBytes());
            return new Answer<>(
                    answer.response(target, mode.anyReplica() ? OptionalInt.empty() : leaders.elsewhere(target)),
                    found.batches().files(),
                    room::release);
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
            ClientReads reads,
            AnswerMemory.Room room) {
        if (!request.getTopic().isEmpty()) {
            throw ReadLimits.invalid("partitions", "cannot be combined with topic, partition and offset");
        }
        ReadLimits.checkPartitions(request.getPartitionsCount());
        Map<PartitionKey, Integer> granted = new ConcurrentHashMap<>();
        ManyFetch many = new ManyFetch(
                request.getPartitionsList().stream()
                        .map(asked ->
                                wish(asked, limits.ofPartition(asked.getMaxBytes(), request.getPartitionsCount())))
                        .toList(),
                limits.minBytes(),
                limits.waitMillis() > 0,
                (target, offset, maxBytes, minBytes, waits) -> {
                    Request.Fetch fetch = new Request.Fetch(offset, maxBytes, minBytes, waits ? waitUntil : 0, mode);
                    try {
                        // A delayed fetch reuses the memory that was reserved for the first attempt.
                        Call call = waits
                                ? reads.send(
                                        target, fetch.ofAtMost(granted.getOrDefault(target.key(), maxBytes)), deadline)
                                : reads.send(target, fetch, deadline, room);
                        granted.put(target.key(), ((Request.Fetch) call.request()).maxBytes());
                        return new ManyFetch.Asked(call.answer(), call::cancel);
                    } catch (FailureException e) {
                        return new ManyFetch.Asked(CompletableFuture.failedFuture(e), () -> {});
                    }
                },
                faults::failureOf);
        CompletionStage<List<ManyFetch.Outcome>> outcomes = many.begin();
        CompletableFuture.delayedExecutor(PATIENCE_MILLIS, TimeUnit.MILLISECONDS, executor)
                .execute(many::hurry);
        return outcomes.thenApplyAsync(all -> response(all, request.getFormat(), limits.maxBytes(), room), executor);
    }

    private ManyFetch.Wish wish(FetchPartition asked, int maxBytes) {
        try {
            PartitionTarget target = topics.partition(topics.topic(asked.getTopic()), asked.getPartition());
            return new ManyFetch.Wish(
                    asked.getTopic(), asked.getPartition(), asked.getOffset(), maxBytes, target, null);
        } catch (FailureException e) {
            return new ManyFetch.Wish(
                    asked.getTopic(), asked.getPartition(), asked.getOffset(), maxBytes, null, e.failure());
        }
    }

    /** Builds the response in request order. Partitions that no longer fit get only their offsets. */
    private static FetchResponse response(
            List<ManyFetch.Outcome> outcomes, FetchRequest.Format format, int maxBytes, AnswerMemory.Room room) {
        FetchResponse.Builder response = FetchResponse.newBuilder();
        long heapBytes = 0;
        long left = maxBytes;
        for (ManyFetch.Outcome outcome : outcomes) {
            ManyFetch.Wish wish = outcome.wish();
            PartitionReply.Fetched fetched = outcome.fetched();
            Failure failure = outcome.failure();
            PartitionTarget target = wish.target();
            if (failure != null || fetched == null || target == null) {
                response.addPartitions(failed(wish, failure));
                continue;
            }
            int size = fetched.batches().sizeBytes();
            boolean fits = size <= left || left == maxBytes;
            FetchAnswer answer =
                    FetchAnswer.of(fits ? fetched : fetched.withoutBatches(), format, wish.offset(), wish.maxBytes());
            left -= fits ? Math.max(size, answer.sizeBytes()) : 0; // compressed batches may grow a thousandfold
            heapBytes += answer.heapBytes();
            response.addPartitions(answer.partition(target));
        }
        room.fill(heapBytes);
        return response.build();
    }

    private static FetchedPartition failed(ManyFetch.Wish wish, @Nullable Failure failure) {
        Failure told = failure == null ? new Failure.UnknownTopic(wish.topic()) : failure;
        return FetchAnswer.failed(wish.topic(), wish.partition(), wish.offset(), told);
    }

    Source<SubscribeResponse, NotUsed> subscribe(SubscribeRequest request, Metadata metadata) {
        topics.metadata(); // throws if this broker is not ready
        ReadLimits.checkPartitions(request.getPartitionsCount());
        FetchRequest.Format format = ReadLimits.known(request.getFormat());
        ReadMode mode = mode(request.getReadFrom(), false);
        Set<List<Object>> names = new HashSet<>();
        for (SubscribePartition wish : request.getPartitionsList()) {
            if (!names.add(List.of(wish.getTopic(), wish.getPartition()))) {
                throw ReadLimits.invalid(
                        "partitions", wish.getTopic() + "-" + wish.getPartition() + " is listed more than once");
            }
        }
        int total = ReadLimits.bytes(request.getMaxBytes(), bytesMax, Integer.MAX_VALUE);
        int share = Math.min(bytesMax, ReadLimits.share(total, request.getPartitionsCount()));
        ClientReads reads = readsFor(metadata);
        List<Source<Answer<SubscribeResponse>, NotUsed>> partitions = request.getPartitionsList().stream()
                .map(wish -> new Subscription(
                                wish,
                                share,
                                format,
                                mode,
                                topics,
                                gateway,
                                deadlines.usual(),
                                faults::failureOf,
                                executor,
                                reads)
                        .source())
                .toList();
        return merged(partitions)
                .via(new Answer.Sending<>())
                .watchTermination((notUsed, done) -> atEnd(done, reads::end));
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
        long deadline = gateway.nowMillis() + deadlines.timeoutMillis(metadata);
        return gateway.send(target, new Request.Offsets(timestamp, mode), deadline)
                .answer()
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
