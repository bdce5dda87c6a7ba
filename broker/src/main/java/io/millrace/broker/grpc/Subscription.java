package io.millrace.broker.grpc;

import akka.NotUsed;
import akka.japi.Pair;
import akka.stream.javadsl.Source;
import io.millrace.broker.Failure;
import io.millrace.broker.FailureException;
import io.millrace.broker.routing.Call;
import io.millrace.broker.routing.PartitionGateway;
import io.millrace.broker.routing.PartitionTarget;
import io.millrace.broker.routing.Request;
import io.millrace.partition.replica.PartitionReply;
import io.millrace.partition.replica.ReadMode;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchedPartition;
import io.millrace.protocol.v1.SubscribePartition;
import io.millrace.protocol.v1.SubscribeResponse;
import java.time.Duration;
import java.util.List;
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
final class Subscription {
    /** How long a fetch waits for records before it is silently repeated. */
    private static final Duration WAIT = Duration.ofSeconds(5);
    /** The delay before the retry after a reported error. */
    private static final Duration AFTER_FAILURE = Duration.ofMillis(500);

    /** The state of the subscription before each step. */
    private sealed interface Position {
        record Beginning() implements Position {}

        record At(long offset) implements Position {}

        record Ended() implements Position {}
    }

    private final SubscribePartition wish;
    private final int maxBytes;
    private final FetchRequest.Format format;
    private final ReadMode mode;
    private final TopicLookup topics;
    private final PartitionGateway gateway;
    private final Duration patience;
    private final Function<Throwable, Failure> failureOf;
    private final Executor executor;
    /** Shared by all partitions of the stream. */
    private final ClientReads reads;

    /** The id of the topic when the subscription started. A recreated topic with the same name is a different topic. */
    private volatile long topicId = -1;

    /**
     * Creates a subscription.
     *
     * @param requestTimeout how long to look for a leader before reporting an error
     */
    Subscription(
            SubscribePartition wish,
            int maxBytes,
            FetchRequest.Format format,
            ReadMode mode,
            TopicLookup topics,
            PartitionGateway gateway,
            Duration patience,
            Function<Throwable, Failure> failureOf,
            Executor executor,
            ClientReads reads) {
        this.wish = wish;
        this.maxBytes = maxBytes;
        this.format = format;
        this.mode = mode;
        this.topics = topics;
        this.gateway = gateway;
        this.patience = patience;
        this.failureOf = failureOf;
        this.executor = executor;
        this.reads = reads;
    }

    Source<Answer<SubscribeResponse>, NotUsed> source() {
        Position beginning = new Position.Beginning();
        // Do not use filter(), which pulls the next element before there is demand for it.
        return Source.unfoldAsync(beginning, this::step).mapConcat(Subscription::toTell);
    }

    /** Drops the empty response of an expired wait, so that the demand passes on to the next step. */
    private static List<Answer<SubscribeResponse>> toTell(Answer<SubscribeResponse> answer) {
        return answer.message().equals(SubscribeResponse.getDefaultInstance()) ? List.of() : List.of(answer);
    }

    private CompletionStage<Optional<Pair<Position, Answer<SubscribeResponse>>>> step(Position position) {
        if (position instanceof Position.Ended) {
            return CompletableFuture.completedFuture(Optional.empty());
        }
        AnswerMemory.Room room = reads.room();
        CompletionStage<Pair<Position, SubscribeResponse>> step;
        try {
            step = position instanceof Position.At at ? read(target(), at.offset(), room) : begin(target());
        } catch (FailureException e) {
            step = CompletableFuture.failedFuture(e);
        }
        return step.handle((next, thrown) -> {
                    if (thrown == null) {
                        return CompletableFuture.completedFuture(next);
                    }
                    room.release();
                    return failed(position, failureOf.apply(thrown));
                })
                .thenCompose(next -> next)
                .thenApply(next -> Optional.of(Pair.create(next.first(), new Answer<>(next.second(), room::release))));
    }

    private PartitionTarget target() {
        PartitionTarget target = topics.partition(topics.topic(wish.getTopic()), wish.getPartition());
        if (topicId >= 0 && topicId != target.topicId()) {
            throw new Failure.UnknownTopic(wish.getTopic()).asException();
        }
        topicId = target.topicId();
        return target;
    }

    private CompletionStage<Pair<Position, SubscribeResponse>> begin(PartitionTarget target) {
        OptionalLong timestamp =
                wish.hasTimestampMillis() ? OptionalLong.of(wish.getTimestampMillis()) : OptionalLong.empty();
        // Only the leader knows the end of the log. Starting from a lagging replica's end would return old records.
        boolean atEnd = wish.hasEnd() && wish.getEnd() == SubscribePartition.End.LATEST;
        Request.Offsets offsetsAsked = new Request.Offsets(timestamp, atEnd ? ReadMode.LEADER : mode);
        Call call = reads.send(target, offsetsAsked, gateway.nowMillis() + patience.toMillis());
        return call.answer().thenApply(reply -> {
            PartitionReply.Offsets offsets = (PartitionReply.Offsets) reply;
            long start = startIn(offsets);
            FetchedPartition.Builder told = FetchedPartition.newBuilder()
                    .setTopic(target.topic())
                    .setPartition(target.partition())
                    .setTopicId(target.topicId())
                    .setLogStartOffset(offsets.logStartOffset())
                    .setHighWatermark(offsets.highWatermark())
                    .setNextOffset(start);
            return Pair.create(
                    new Position.At(start),
                    SubscribeResponse.newBuilder().setFetched(told).build());
        });
    }

    private long startIn(PartitionReply.Offsets offsets) {
        return switch (wish.getStartCase()) {
            case OFFSET -> wish.getOffset();
            case TIMESTAMP_MILLIS ->
                offsets.atTimestamp().map(found -> found.offset()).orElse(offsets.highWatermark());
            case END ->
                wish.getEnd() == SubscribePartition.End.LATEST ? offsets.highWatermark() : offsets.logStartOffset();
            case START_NOT_SET -> offsets.logStartOffset();
        };
    }

    private CompletionStage<Pair<Position, SubscribeResponse>> read(
            PartitionTarget target, long offset, AnswerMemory.Room room) {
        long waitUntil = gateway.nowMillis() + WAIT.toMillis();
        Request.Fetch fetch = new Request.Fetch(offset, maxBytes, 1, waitUntil, mode);
        return reads.fetch(target, fetch, waitUntil + patience.toMillis(), room)
                .thenApplyAsync(
                        fetched -> {
                            FetchAnswer answer = FetchAnswer.of(fetched, format, offset, maxBytes);
                            room.fill(answer.heapBytes());
                            if (fetched.batches().isEmpty()) {
                                return Pair.create(new Position.At(offset), SubscribeResponse.getDefaultInstance());
                            }
                            FetchedPartition told = answer.partition(target);
                            return Pair.create(
                                    new Position.At(told.getNextOffset()),
                                    SubscribeResponse.newBuilder()
                                            .setFetched(told)
                                            .build());
                        },
                        executor);
    }

    private CompletableFuture<Pair<Position, SubscribeResponse>> failed(Position position, Failure failure) {
        boolean goesOn = Statuses.mayPass(failure);
        long offset = position instanceof Position.At at ? at.offset() : wish.hasOffset() ? wish.getOffset() : -1;
        SubscribeResponse told = SubscribeResponse.newBuilder()
                .setFetched(FetchAnswer.failed(wish.getTopic(), wish.getPartition(), offset, failure))
                .setEnded(!goesOn)
                .build();
        Pair<Position, SubscribeResponse> next = Pair.create(goesOn ? position : new Position.Ended(), told);
        if (!goesOn) {
            return CompletableFuture.completedFuture(next);
        }
        return CompletableFuture.supplyAsync(
                () -> next,
                CompletableFuture.delayedExecutor(AFTER_FAILURE.toMillis(), TimeUnit.MILLISECONDS, executor));
    }
}
