package io.millrace.client.internal.network;

import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import io.grpc.MethodDescriptor;
import io.grpc.stub.StreamObserver;
import io.millrace.client.common.FailureReason;
import io.millrace.client.common.HostPort;
import io.millrace.client.common.MillraceException;
import io.millrace.protocol.v1.Error;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchStreamRequest;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.ProduceResponse;
import io.millrace.protocol.v1.ProduceStreamRequest;
import io.millrace.protocol.v1.ProduceStreamResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The requests of one kind of one connection, on one stream: they arrive in the order in which they are sent, and neither side has to begin and
 * end a call for each. Each is answered, or fails, for itself; one that is not answered in time takes the stream along unless a later one was
 * answered: then only its own partition is stuck.
 */
final class RequestStream<Q, S, M extends MessageLite, A> {
    /**
     * What is asked, and how a stream puts it.
     *
     * @param <Q> requests
     * @param <S> answers
     * @param <M> what the stream carries of requests
     * @param <A> what it carries of answers
     * @param method of the stream
     * @param parser of its answers, whose fields of bytes may share what they came in
     * @param message of a request, with a number that comes back in its answer, and how long it may take
     * @param idOf the number in an answer
     * @param answerTo what an answer says: completes or fails the future
     * @param quick whether the thread that reads answers does what depends on them: it must not block, nor take long
     * @param patient whether a late answer is waited for while others arrive: they are large, and may stand in line for a slow network
     */
    record Kind<Q, S, M extends MessageLite, A>(
            MethodDescriptor<M, A> method,
            Parser<A> parser,
            Message<Q, M> message,
            ToLongFunction<A> idOf,
            BiConsumer<A, CompletableFuture<S>> answerTo,
            boolean quick,
            boolean patient) {
        interface Message<Q, M> {
            M of(long id, int timeoutMillis, Q request);
        }

        static final Kind<ProduceRequest, ProduceResponse, ProduceStreamRequest, ProduceStreamResponse> PRODUCE =
                new Kind<>(
                        MessageServiceGrpc.getProduceStreamMethod(),
                        ProduceStreamResponse.parser(),
                        (id, timeoutMillis, request) -> ProduceStreamRequest.newBuilder()
                                .setCorrelationId(id)
                                .setTimeoutMillis(timeoutMillis)
                                .setRequest(request)
                                .build(),
                        ProduceStreamResponse::getCorrelationId,
                        (answer, future) ->
                                complete(future, answer.hasResponse(), answer.getResponse(), answer.getError()),
                        false,
                        false);

        static final Kind<FetchRequest, FetchResponse, FetchStreamRequest, FetchStreamResponse> FETCH = new Kind<>(
                aliasing(MessageServiceGrpc.getFetchStreamMethod(), FetchStreamResponse.parser()),
                FetchStreamResponse.parser(),
                (id, timeoutMillis, request) -> FetchStreamRequest.newBuilder()
                        .setCorrelationId(id)
                        .setTimeoutMillis(timeoutMillis)
                        .setRequest(request)
                        .build(),
                FetchStreamResponse::getCorrelationId,
                (answer, future) -> complete(future, answer.hasResponse(), answer.getResponse(), answer.getError()),
                true,
                true);

        private static <M, A extends MessageLite> MethodDescriptor<M, A> aliasing(
                MethodDescriptor<M, A> method, Parser<A> parser) {
            return method.toBuilder(
                            method.getRequestMarshaller(),
                            new AliasingMarshaller<>(method.getResponseMarshaller(), parser))
                    .build();
        }

        private static <S> void complete(CompletableFuture<S> future, boolean succeeded, S response, Error error) {
            if (succeeded) {
                future.complete(response);
            } else {
                future.completeExceptionally(StatusTranslation.translate(error));
            }
        }
    }

    private record Pending<S>(long untilNanos, int requestBytes, CompletableFuture<S> answer) {}

    /** After an answer, others may take so long. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(5);
    /** And then no longer: it must have got lost. */
    private static final long LATE_NANOS_MAX = TimeUnit.MINUTES.toNanos(1);

    private final Kind<Q, S, M, A> kind;
    private final HostPort address;
    private final Executor executor;
    /** Hears of each answer and failure whether the broker could be reached. */
    private final Consumer<Boolean> observer;

    /** Sent before it was known how. */
    private final List<M> early = new ArrayList<>();

    private @Nullable Wire<M> wire;
    private final Map<Long, Pending<S>> pending = new HashMap<>();
    private long lastId;
    /** The latest of those that were answered in time. */
    private long answeredId;
    /** When the last of these answers came; long ago if none has. */
    private long heardNanos = System.nanoTime() - PATIENCE_NANOS;

    private long timerAtNanos;
    private boolean timerArmed;
    private @Nullable MillraceException endedBy;

    /** How the stream is opened. */
    @FunctionalInterface
    interface Opening<M, A> {
        /** @return never fails */
        CompletionStage<Wire<M>> with(StreamObserver<A> answers);
    }

    /**
     * Opens the stream; does not block.
     *
     * @param executor for what depends on answers, which may block
     * @param observer told on any thread whether the broker answered
     */
    RequestStream(
            Kind<Q, S, M, A> kind,
            Opening<M, A> opening,
            HostPort address,
            Executor executor,
            Consumer<Boolean> observer) {
        this.kind = kind;
        this.address = address;
        this.executor = executor;
        this.observer = observer;
        var unused = opening.with(new Answers()).thenAccept(this::opened);
    }

    private void opened(Wire<M> way) {
        boolean isLate;
        synchronized (this) {
            isLate = endedBy != null;
            wire = way;
            if (!isLate) {
                early.forEach(way::add);
            }
            early.clear();
        }
        if (isLate) {
            way.cancel("the time for an answer is over");
        } else {
            way.flush();
        }
    }

    /**
     * Sends a request.
     *
     * @param timeout after which it fails, and the stream with it
     * @return the answer, or a {@link MillraceException} that tells whether the request may have been applied
     */
    CompletableFuture<S> send(Q request, Duration timeout) {
        CompletableFuture<S> answer = new CompletableFuture<>();
        Wire<M> way;
        synchronized (this) {
            MillraceException end = endedBy;
            if (end != null) {
                return CompletableFuture.failedFuture(ofUnsent(end));
            }
            long id = ++lastId;
            M message =
                    kind.message().of(id, (int) Math.min(Integer.MAX_VALUE, Math.max(1, timeout.toMillis())), request);
            Pending<S> sent = new Pending<>(System.nanoTime() + timeout.toNanos(), message.getSerializedSize(), answer);
            pending.put(id, sent);
            arm(sent.untilNanos());
            way = wire;
            if (way == null) {
                early.add(message);
            } else {
                way.add(message);
            }
        }
        if (way != null) {
            way.flush();
        }
        return answer;
    }

    /** Whether it takes no more requests. */
    synchronized boolean hasEnded() {
        return endedBy != null;
    }

    private synchronized boolean isSent() {
        return wire != null && wire.isSent();
    }

    // ------------------------------------------------------------------------------------------------------- its end

    private void failed(Throwable thrown) {
        MillraceException failure = StatusTranslation.translate(thrown, address, isSent());
        end(
                failure,
                request -> ofUnanswered(request, failure),
                !failure.reason().isConnectionTrouble());
    }

    /**
     * What the end of the stream says of one request. It is about the whole stream, and whether the request was applied is unknown; but a
     * message that was too large to be read ends the stream too, and is known by its size.
     */
    private MillraceException ofUnanswered(Pending<S> request, MillraceException failure) {
        boolean tooLarge = failure.reason() == FailureReason.MESSAGE_TOO_LARGE;
        boolean isItself = tooLarge
                && Integer.toString(request.requestBytes())
                        .equals(failure.metadata().get("size_bytes"));
        if (isItself
                || failure.isOutcomeUnknown()
                || failure.reason() == FailureReason.CONNECTION_FAILED
                || failure.reason() == FailureReason.INCONSISTENT_CLUSTER_ID) {
            return failure;
        }
        return new MillraceException(
                FailureReason.CONNECTION_LOST,
                address + " has ended the stream before it answered: " + failure.getMessage(),
                Map.of("address", address.toString()),
                true,
                failure.retryDelay().orElse(null),
                failure);
    }

    /** What the end of the stream says of a request that came too late for it: that of another was too large, not this one. */
    private MillraceException ofUnsent(MillraceException end) {
        return end.reason() == FailureReason.MESSAGE_TOO_LARGE
                ? new MillraceException(
                        FailureReason.CONNECTION_FAILED,
                        address + " has just ended the stream: " + end.getMessage(),
                        Map.of("address", address.toString()))
                : ClientErrors.notSent(end);
    }

    /** As a broker does that stops. */
    private void completed() {
        MillraceException failure = new MillraceException(
                FailureReason.CONNECTION_LOST,
                address + " has ended the stream before it answered",
                Map.of("address", address.toString()));
        end(failure, request -> failure, false);
    }

    /**
     * Takes no more requests.
     *
     * @param failure of requests that come later
     * @param ofUnanswered what to tell those that wait
     * @param reached whether the broker could be reached
     */
    private void end(MillraceException failure, Function<Pending<S>, MillraceException> ofUnanswered, boolean reached) {
        List<Pending<S>> unanswered;
        synchronized (this) {
            endedBy = failure;
            unanswered = List.copyOf(pending.values());
            pending.clear();
        }
        observer.accept(reached);
        unanswered.forEach(
                request -> executor.execute(() -> request.answer().completeExceptionally(ofUnanswered.apply(request))));
    }

    // ----------------------------------------------------------------------------------------------------------- time

    /**
     * By the machine's clock, as gRPC's deadlines. One timer, for the earliest; it is not moved when that request is answered, so that
     * most cost no timer at all.
     */
    private void arm(long untilNanos) {
        if (!timerArmed || untilNanos - timerAtNanos < 0) {
            timerArmed = true;
            timerAtNanos = untilNanos;
            long delayNanos = Math.max(0, untilNanos - System.nanoTime());
            CompletableFuture.delayedExecutor(delayNanos, TimeUnit.NANOSECONDS, executor)
                    .execute(() -> timeIsUp(untilNanos));
        }
    }

    private void timeIsUp(long atNanos) {
        boolean late = false;
        List<Pending<S>> lost = new ArrayList<>();
        synchronized (this) {
            if (endedBy != null || !timerArmed || timerAtNanos != atNanos) {
                return; // an earlier one was armed since
            }
            timerArmed = false;
            long now = System.nanoTime();
            long earliest = Long.MAX_VALUE;
            for (Iterator<Map.Entry<Long, Pending<S>>> all = pending.entrySet().iterator(); all.hasNext(); ) {
                Map.Entry<Long, Pending<S>> request = all.next();
                long left = request.getValue().untilNanos() - now;
                if (kind.patient()) {
                    left = Math.max(left, Math.min(left + LATE_NANOS_MAX, heardNanos + PATIENCE_NANOS - now));
                }
                if (left <= 0 && request.getKey() < answeredId) {
                    lost.add(request.getValue());
                    all.remove();
                } else {
                    late |= left <= 0;
                    earliest = Math.min(earliest, left);
                }
            }
            if (!late && !pending.isEmpty()) {
                arm(now + earliest);
            }
        }
        lost.forEach(request -> executor.execute(() -> request.answer().completeExceptionally(noAnswer())));
        if (late) {
            giveUp();
        }
    }

    private MillraceException noAnswer() {
        return new MillraceException(
                FailureReason.NO_ANSWER,
                "no answer from " + address + " in time",
                Map.of("address", address.toString()));
    }

    private void giveUp() {
        MillraceException failure;
        Wire<M> way;
        synchronized (this) { // from now on nothing is sent, so what is said of that stays true
            way = wire;
            boolean sent = isSent();
            failure = sent
                    ? noAnswer()
                    : new MillraceException(
                            FailureReason.CONNECTION_FAILED,
                            "cannot connect to " + address + " in time",
                            Map.of("address", address.toString()));
            endedBy = failure;
        }
        end(failure, request -> failure, false);
        if (way != null) {
            way.cancel(String.valueOf(failure.getMessage()));
        }
    }

    // ----------------------------------------------------------------------------------------- what the broker says

    private final class Answers implements StreamObserver<A> {
        @Override
        public void onNext(A message) {
            Pending<S> request;
            synchronized (RequestStream.this) {
                long id = kind.idOf().applyAsLong(message);
                request = pending.remove(id);
                if (request != null) {
                    answeredId = Math.max(answeredId, id);
                    heardNanos = System.nanoTime();
                }
            }
            if (request == null) {
                return; // given up
            }
            observer.accept(true);
            if (kind.quick()) {
                kind.answerTo().accept(message, request.answer());
            } else {
                executor.execute(() -> kind.answerTo().accept(message, request.answer()));
            }
        }

        @Override
        public void onError(Throwable thrown) {
            failed(thrown);
        }

        @Override
        public void onCompleted() {
            completed();
        }
    }
}
