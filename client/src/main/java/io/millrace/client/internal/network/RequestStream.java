package io.millrace.client.internal.network;

import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.MethodDescriptor;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.HostPort;
import io.millrace.client.common.MillraceException;
import io.millrace.protocol.v1.Error;
import io.millrace.protocol.v1.ErrorReason;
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
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * A stream that multiplexes all requests of one kind to one broker. Requests arrive in send order, and the overhead of
 * one gRPC call per request is avoided.
 *
 * <p>Each request succeeds or fails individually. A request that times out also ends the stream, unless a later request
 * has received a response. In that case only its own partition is stuck.
 *
 * <p>After SESSION_EXPIRED, the stream accepts no more requests. It closes once the pending ones have their responses,
 * so that the outcome of each is known.
 */
final class RequestStream<ReqT, RespT, OutT extends MessageLite, InT> {
    /**
     * A kind of request and its encoding on the stream.
     *
     * @param <ReqT> the request type
     * @param <RespT> the response type
     * @param <OutT> the stream message that wraps a request
     * @param <InT> the stream message that wraps a response
     * @param method the streaming RPC method
     * @param message wraps a request with its correlation id and timeout
     * @param idOf extracts the correlation id from a response
     * @param errorOf extracts the error from a response, or the default instance if it has none
     * @param completer completes or fails the request's future from a response
     * @param completesInline whether futures complete on the I/O thread; their callbacks must then be short and must
     *     not block
     * @param extendsTimeout whether a timeout is extended while other responses keep arriving; large responses can
     *     queue up on a slow network
     */
    record Kind<ReqT, RespT, OutT extends MessageLite, InT>(
            MethodDescriptor<OutT, InT> method,
            Message<ReqT, OutT> message,
            ToLongFunction<InT> idOf,
            Function<InT, Error> errorOf,
            BiConsumer<InT, CompletableFuture<RespT>> completer,
            boolean completesInline,
            boolean extendsTimeout) {
        interface Message<ReqT, OutT> {
            OutT of(long id, int timeoutMillis, ReqT request);
        }

        static final Kind<ProduceRequest, ProduceResponse, ProduceStreamRequest, ProduceStreamResponse> PRODUCE =
                new Kind<>(
                        MessageServiceGrpc.getProduceStreamMethod(),
                        (id, timeoutMillis, request) -> ProduceStreamRequest.newBuilder()
                                .setCorrelationId(id)
                                .setTimeoutMillis(timeoutMillis)
                                .setRequest(request)
                                .build(),
                        ProduceStreamResponse::getCorrelationId,
                        ProduceStreamResponse::getError,
                        (result, future) ->
                                complete(future, result.hasResponse(), result.getResponse(), result.getError()),
                        false,
                        false);

        static final Kind<FetchRequest, FetchResponse, FetchStreamRequest, FetchStreamResponse> FETCH = new Kind<>(
                aliasing(MessageServiceGrpc.getFetchStreamMethod(), FetchStreamResponse.parser()),
                (id, timeoutMillis, request) -> FetchStreamRequest.newBuilder()
                        .setCorrelationId(id)
                        .setTimeoutMillis(timeoutMillis)
                        .setRequest(request)
                        .build(),
                FetchStreamResponse::getCorrelationId,
                FetchStreamResponse::getError,
                (result, future) -> complete(future, result.hasResponse(), result.getResponse(), result.getError()),
                true,
                true);

        private static <OutT, InT extends MessageLite> MethodDescriptor<OutT, InT> aliasing(
                MethodDescriptor<OutT, InT> method, Parser<InT> parser) {
            return method.toBuilder(
                            method.getRequestMarshaller(),
                            new AliasingMarshaller<>(method.getResponseMarshaller(), parser))
                    .build();
        }

        private static <RespT> void complete(
                CompletableFuture<RespT> future, boolean succeeded, RespT response, Error error) {
            if (succeeded) {
                future.complete(response);
            } else {
                future.completeExceptionally(StatusTranslator.translate(error));
            }
        }
    }

    private record Pending<RespT>(long id, long deadlineNanos, int requestBytes, CompletableFuture<RespT> result) {}

    /** How long each response extends the timeout of the other requests. */
    private static final long TIMEOUT_EXTENSION_NANOS = TimeUnit.SECONDS.toNanos(5);
    /** The maximum extension of a timeout. After that the request is considered lost. */
    private static final long TIMEOUT_EXTENSION_NANOS_MAX = TimeUnit.MINUTES.toNanos(1);

    private final Kind<ReqT, RespT, OutT, InT> kind;
    private final HostPort address;
    private final Executor executor;
    /** Called after each response or failure, with true if the broker was reachable. */
    private final Consumer<Boolean> onReachability;

    private final SentTracer tracer = new SentTracer();
    private final ClientCall<OutT, InT> call;

    /** gRPC buffers without a limit. The callers limit their pending requests, and a timeout cancels the call. */
    private final StreamObserver<OutT> requests;

    private final Map<Long, Pending<RespT>> pending = new HashMap<>();
    private long lastId;
    /** The highest correlation id that received a response in time. */
    private long lastRespondedId;
    /** When the last timely response arrived. Initially far enough in the past to extend no timeout. */
    private long lastResponseNanos = System.nanoTime() - TIMEOUT_EXTENSION_NANOS;

    private long timerAtNanos;
    private boolean timerArmed;
    private @Nullable MillraceException endCause;
    /** The SESSION_EXPIRED error, once a request has failed with it. */
    private @Nullable MillraceException expiry;

    /**
     * Opens the stream without blocking.
     *
     * @param executor runs response callbacks, which may block
     * @param onReachability called on any thread, with true if the broker responded
     */
    RequestStream(
            Kind<ReqT, RespT, OutT, InT> kind,
            Channel channel,
            HostPort address,
            Executor executor,
            Consumer<Boolean> onReachability) {
        this.kind = kind;
        this.address = address;
        this.executor = task -> {
            try {
                executor.execute(task);
            } catch (RejectedExecutionException e) {
                task.run(); // The client has been closed, and its pending requests must still fail.
            }
        };
        this.onReachability = onReachability;
        this.call = newCall(channel, kind.method(), tracer);
        this.requests = ClientCalls.asyncBidiStreamingCall(call, new ResponseObserver());
    }

    private static <OutT, InT> ClientCall<OutT, InT> newCall(
            Channel channel, MethodDescriptor<OutT, InT> method, SentTracer tracer) {
        CallOptions options = CallOptions.DEFAULT
                .withExecutor(Runnable::run) // responses are only dispatched, which is safe on the I/O thread
                .withStreamTracerFactory(tracer);
        return channel.newCall(method, options);
    }

    /**
     * Sends a request.
     *
     * @param timeout the time after which the request fails, which may also end the stream
     * @return the response, or a {@link MillraceException} that indicates whether the request may have been applied
     */
    CompletableFuture<RespT> send(ReqT request, Duration timeout) {
        CompletableFuture<RespT> result = new CompletableFuture<>();
        synchronized (this) {
            MillraceException end = endCause == null ? expiry : endCause;
            if (end != null) {
                return CompletableFuture.failedFuture(errorForUnsent(end));
            }
            long id = ++lastId;
            OutT message =
                    kind.message().of(id, (int) Math.min(Integer.MAX_VALUE, Math.max(1, timeout.toMillis())), request);
            Pending<RespT> sent =
                    new Pending<>(id, System.nanoTime() + timeout.toNanos(), message.getSerializedSize(), result);
            pending.put(id, sent);
            armTimer(sent.deadlineNanos());
            requests.onNext(message);
        }
        return result;
    }

    /** Returns whether the stream has ended and accepts no more requests. */
    synchronized boolean hasEnded() {
        return endCause != null || expiry != null;
    }

    private synchronized boolean hasResponded() {
        return lastRespondedId > 0;
    }

    private synchronized boolean hasExpired() {
        return expiry != null;
    }

    // ---------------------------------------------------------------------------------------------------- termination

    private void onStreamError(Throwable thrown) {
        MillraceException failure = StatusTranslator.translate(thrown, address, tracer.isSent());
        boolean rejectedAtStart = RetryRules.rejectsConnection(failure) && !hasResponded();
        long oversizedId = oversizedRequestId(failure);
        end(
                failure,
                request -> rejectedAtStart ? failure : errorForPending(request, failure, oversizedId),
                !failure.errorCode().isConnectionError());
    }

    /** Returns the id of the request whose size has ended the stream, or {@link Long#MAX_VALUE} if there is none. */
    private synchronized long oversizedRequestId(MillraceException failure) {
        String sizeBytes = failure.metadata().get("size_bytes");
        return pending.values().stream()
                .filter(request -> failure.errorCode() == ErrorCode.MESSAGE_TOO_LARGE
                        && Integer.toString(request.requestBytes()).equals(sizeBytes))
                .mapToLong(Pending::id)
                .min()
                .orElse(Long.MAX_VALUE);
    }

    /**
     * Returns the error for a request that was in flight when the stream failed. The stream's error is not specific to
     * the request, so the outcome is unknown. The exception is an oversized message, because the broker reads neither
     * that one nor any later one.
     */
    private MillraceException errorForPending(Pending<RespT> request, MillraceException failure, long oversizedId) {
        if (request.id() > oversizedId) {
            return errorForUnsent(failure);
        }
        if (request.id() == oversizedId
                || failure.isOutcomeUnknown()
                || failure.errorCode() == ErrorCode.CONNECTION_FAILED
                || failure.errorCode() == ErrorCode.INCONSISTENT_CLUSTER_ID) {
            return failure;
        }
        return new MillraceException(
                ErrorCode.CONNECTION_LOST,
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
    private MillraceException errorForUnsent(MillraceException end) {
        return end.errorCode() == ErrorCode.MESSAGE_TOO_LARGE
                ? new MillraceException(
                        ErrorCode.CONNECTION_FAILED,
                        address + " closed the stream before the request was sent: " + end.getMessage(),
                        Map.of("address", address.toString()))
                : ClientErrors.notSent(end);
    }

    /** Handles a normal end of the stream, as when the broker shuts down. */
    private void onStreamCompleted() {
        MillraceException failure = new MillraceException(
                ErrorCode.CONNECTION_LOST,
                address + " closed the stream before responding",
                Map.of("address", address.toString()));
        end(failure, request -> failure, false);
    }

    /**
     * Ends the stream and fails its pending requests.
     *
     * @param failure the error for requests that are submitted later
     * @param errorForPending returns the error for each pending request
     * @param reachable whether the broker was reachable
     */
    private void end(
            MillraceException failure, Function<Pending<RespT>, MillraceException> errorForPending, boolean reachable) {
        List<Pending<RespT>> inFlight = takePending(failure);
        if (!hasExpired()) { // Either side closes an expired stream, which says nothing about the broker's health.
            onReachability.accept(reachable);
        }
        fail(inFlight, errorForPending);
    }

    /** Removes the pending requests, and makes later ones fail. */
    private synchronized List<Pending<RespT>> takePending(MillraceException failure) {
        if (endCause == null) {
            endCause = failure;
        }
        List<Pending<RespT>> inFlight = List.copyOf(pending.values());
        pending.clear();
        return inFlight;
    }

    private void fail(List<Pending<RespT>> inFlight, Function<Pending<RespT>, MillraceException> errorForPending) {
        inFlight.forEach(request ->
                executor.execute(() -> request.result().completeExceptionally(errorForPending.apply(request))));
    }

    private void closeIfExpiredAndDrained() {
        boolean isDrained;
        synchronized (this) {
            isDrained = expiry != null && pending.isEmpty();
        }
        if (isDrained) {
            call.cancel("the session has expired", null);
        }
    }

    // ------------------------------------------------------------------------------------------------------- timeouts

    /**
     * Arms the timer for the earliest deadline. It uses the system clock, like gRPC deadlines. The timer is not
     * rescheduled when that request completes, so most requests need no timer operation.
     */
    private void armTimer(long deadlineNanos) {
        if (!timerArmed || deadlineNanos - timerAtNanos < 0) {
            timerArmed = true;
            timerAtNanos = deadlineNanos;
            long delayNanos = Math.max(0, deadlineNanos - System.nanoTime());
            CompletableFuture.delayedExecutor(delayNanos, TimeUnit.NANOSECONDS, executor)
                    .execute(() -> onTimer(deadlineNanos));
        }
    }

    private void onTimer(long atNanos) {
        boolean streamTimedOut = false;
        List<Pending<RespT>> expired = new ArrayList<>();
        synchronized (this) {
            if (endCause != null || !timerArmed || timerAtNanos != atNanos) {
                return; // superseded by an earlier timer
            }
            timerArmed = false;
            long now = System.nanoTime();
            long earliest = Long.MAX_VALUE;
            for (Iterator<Map.Entry<Long, Pending<RespT>>> iterator =
                            pending.entrySet().iterator();
                    iterator.hasNext(); ) {
                Map.Entry<Long, Pending<RespT>> request = iterator.next();
                long remainingNanos = request.getValue().deadlineNanos() - now;
                if (kind.extendsTimeout()) {
                    remainingNanos = Math.max(
                            remainingNanos,
                            Math.min(
                                    remainingNanos + TIMEOUT_EXTENSION_NANOS_MAX,
                                    lastResponseNanos + TIMEOUT_EXTENSION_NANOS - now));
                }
                if (remainingNanos <= 0 && request.getKey() < lastRespondedId) {
                    expired.add(request.getValue());
                    iterator.remove();
                } else {
                    streamTimedOut |= remainingNanos <= 0;
                    earliest = Math.min(earliest, remainingNanos);
                }
            }
            if (!streamTimedOut && !pending.isEmpty()) {
                armTimer(now + earliest);
            }
        }
        expired.forEach(request -> executor.execute(() -> request.result().completeExceptionally(responseTimedOut())));
        if (streamTimedOut) {
            abortOnTimeout();
        } else {
            closeIfExpiredAndDrained();
        }
    }

    private MillraceException responseTimedOut() {
        return new MillraceException(
                ErrorCode.NO_RESPONSE,
                "timed out waiting for a response from " + address,
                Map.of("address", address.toString()));
    }

    /** Ends the stream because the broker does not respond. */
    void abortOnTimeout() {
        List<Pending<RespT>> inFlight = takePending(timeoutError());
        call.cancel("the broker does not respond", null);
        // Until the call was cancelled, gRPC could still connect and send the requests that it had buffered.
        MillraceException failure = timeoutError();
        onReachability.accept(false);
        fail(inFlight, request -> failure);
    }

    private MillraceException timeoutError() {
        return tracer.isSent()
                ? responseTimedOut()
                : new MillraceException(
                        ErrorCode.CONNECTION_FAILED,
                        "cannot connect to " + address + ": timed out",
                        Map.of("address", address.toString()));
    }

    // ------------------------------------------------------------------------------------------------------ responses

    private final class ResponseObserver implements StreamObserver<InT> {
        @Override
        public void onNext(InT message) {
            Error error = kind.errorOf().apply(message);
            Pending<RespT> request;
            boolean expired;
            synchronized (RequestStream.this) {
                if (error.getReason() == ErrorReason.SESSION_EXPIRED) {
                    expiry = StatusTranslator.translate(error);
                }
                expired = expiry != null;
                long id = kind.idOf().applyAsLong(message);
                request = pending.remove(id);
                if (request != null) {
                    lastRespondedId = Math.max(lastRespondedId, id);
                    lastResponseNanos = System.nanoTime();
                }
            }
            if (expired) {
                closeIfExpiredAndDrained();
            }
            if (request == null) {
                return; // the request already timed out
            }
            onReachability.accept(true);
            if (kind.completesInline()) {
                kind.completer().accept(message, request.result());
            } else {
                executor.execute(() -> kind.completer().accept(message, request.result()));
            }
        }

        @Override
        public void onError(Throwable thrown) {
            onStreamError(thrown);
        }

        @Override
        public void onCompleted() {
            onStreamCompleted();
        }
    }
}
