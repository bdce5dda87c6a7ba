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
 * A stream that multiplexes all requests of one kind to one broker. Requests arrive in send order, and neither side
 * pays for a call per request.
 *
 * <p>Each request succeeds or fails individually. A request that times out also ends the stream, unless a later request
 * has received a response. In that case only its own partition is stuck.
 */
final class RequestStream<Q, S, M extends MessageLite, A> {
    /**
     * A kind of request and its encoding on the stream.
     *
     * @param <Q> the request type
     * @param <S> the response type
     * @param <M> the stream message that wraps a request
     * @param <A> the stream message that wraps a response
     * @param method the streaming RPC method
     * @param parser parses responses; their {@code bytes} fields may alias the input
     * @param message wraps a request with its correlation id and timeout
     * @param idOf extracts the correlation id from a response
     * @param completer completes or fails the request's future from a response
     * @param completesInline whether futures complete on the I/O thread; their callbacks must then be short and must
     *     not block
     * @param extendsTimeout whether a timeout is extended while other responses keep arriving; large responses can
     *     queue up on a slow network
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

    /** How long each response extends the timeout of the other requests. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(5);
    /** The maximum extension of a timeout. After that the request is considered lost. */
    private static final long LATE_NANOS_MAX = TimeUnit.MINUTES.toNanos(1);

    private final Kind<Q, S, M, A> kind;
    private final HostPort address;
    private final Executor executor;
    /** Notified after each response or failure of whether the broker was reachable. */
    private final Consumer<Boolean> observer;

    /** The messages that were submitted before the transport was open. */
    private final List<M> early = new ArrayList<>();

    private @Nullable Wire<M> wire;
    private final Map<Long, Pending<S>> pending = new HashMap<>();
    private long lastId;
    /** The highest correlation id that received a response in time. */
    private long answeredId;
    /** When the last timely response arrived. Initially far enough in the past to extend no timeout. */
    private long heardNanos = System.nanoTime() - PATIENCE_NANOS;

    private long timerAtNanos;
    private boolean timerArmed;
    private @Nullable MillraceException endedBy;

    /** Opens the transport of a stream. */
    @FunctionalInterface
    interface Opening<M, A> {
        /** Opens the transport. The returned stage never fails. */
        CompletionStage<Wire<M>> with(StreamObserver<A> answers);
    }

    /**
     * Opens the stream without blocking.
     *
     * @param executor runs response callbacks, which may block
     * @param observer notified, on any thread, of whether the broker responded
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
            way.cancel("the stream timed out before it was opened");
        } else {
            way.flush();
        }
    }

    /**
     * Sends a request.
     *
     * @param timeout the time after which the request fails, which may also end the stream
     * @return the response, or a {@link MillraceException} that indicates whether the request may have been applied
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

    /** Returns whether the stream has ended and accepts no more requests. */
    synchronized boolean hasEnded() {
        return endedBy != null;
    }

    private synchronized boolean isSent() {
        return wire != null && wire.isSent();
    }

    // ---------------------------------------------------------------------------------------------------- termination

    private void failed(Throwable thrown) {
        MillraceException failure = StatusTranslation.translate(thrown, address, isSent());
        end(
                failure,
                request -> ofUnanswered(request, failure),
                !failure.reason().isConnectionTrouble());
    }

    /**
     * Returns the error for a request that was in flight when the stream failed. The stream's error is not specific to
     * the request, so the outcome is unknown. The exception is an oversized message, which also ends the stream and can
     * be identified by its size.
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
                address + " closed the stream before responding: " + failure.getMessage(),
                Map.of("address", address.toString()),
                true,
                failure.retryDelay().orElse(null),
                failure);
    }

    /**
     * Returns the error for a request that was submitted after the stream ended. A MESSAGE_TOO_LARGE error belongs to
     * another request and is not passed on.
     */
    private MillraceException ofUnsent(MillraceException end) {
        return end.reason() == FailureReason.MESSAGE_TOO_LARGE
                ? new MillraceException(
                        FailureReason.CONNECTION_FAILED,
                        address + " has just closed the stream: " + end.getMessage(),
                        Map.of("address", address.toString()))
                : ClientErrors.notSent(end);
    }

    /** Handles a normal end of the stream, as when the broker shuts down. */
    private void completed() {
        MillraceException failure = new MillraceException(
                FailureReason.CONNECTION_LOST,
                address + " closed the stream before responding",
                Map.of("address", address.toString()));
        end(failure, request -> failure, false);
    }

    /**
     * Ends the stream and fails its pending requests.
     *
     * @param failure the error for requests that are submitted later
     * @param errorForPending returns the error for each pending request
     * @param reached whether the broker was reachable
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

    // ------------------------------------------------------------------------------------------------------- timeouts

    /**
     * Arms the timer for the earliest deadline. It uses the system clock, like gRPC deadlines. The timer is not
     * rescheduled when that request completes, so most requests need no timer operation.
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
                return; // superseded by an earlier timer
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
                FailureReason.NO_RESPONSE,
                "timed out waiting for a response from " + address,
                Map.of("address", address.toString()));
    }

    private void giveUp() {
        MillraceException failure;
        Wire<M> way;
        synchronized (this) { // no message is sent after this block, so the reported outcome stays correct
            way = wire;
            boolean sent = isSent();
            failure = sent
                    ? noAnswer()
                    : new MillraceException(
                            FailureReason.CONNECTION_FAILED,
                            "cannot connect to " + address + ": timed out",
                            Map.of("address", address.toString()));
            endedBy = failure;
        }
        end(failure, request -> failure, false);
        if (way != null) {
            way.cancel(String.valueOf(failure.getMessage()));
        }
    }

    // ------------------------------------------------------------------------------------------------------ responses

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
                return; // the request already timed out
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
