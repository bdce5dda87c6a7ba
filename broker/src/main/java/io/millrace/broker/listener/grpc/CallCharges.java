package io.millrace.broker.listener.grpc;

import akka.http.javadsl.model.HttpEntity;
import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import com.google.protobuf.Descriptors.MethodDescriptor;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.requests.memory.RequestBudget;
import io.millrace.requests.request.RequestParser;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * The memory of the calls that reach a service. A unary call counts as a request, and a stream as the state of a
 * connection, so that a principal's streams cannot stop its commits. Thread-safe.
 */
record CallCharges(RequestBudget requests, Capacity connectionState) {
    /** The approximate heap size of a unary call, without its headers and its message. */
    private static final int CALL_BYTES = 3 << 10;

    /** The same for an idle stream. */
    private static final int STREAM_BYTES = 22 << 10;

    private static final int HEADER_BYTES = 96;
    private static final int MESSAGE_PREFIX_BYTES = 5;

    /**
     * Charges a call and starts it. The charge ends when the call has ended and its handler has completed, because a
     * cancelled call does not stop the handler.
     *
     * @throws io.millrace.errors.ApiException if the call does not fit
     */
    CompletionStage<HttpResponse> track(
            MethodDescriptor method,
            HttpRequest request,
            Owner owner,
            CompletionStage<Void> callEnded,
            Callable<CompletionStage<HttpResponse>> handler) {
        Runnable release = charge(method, request, owner);
        CompletionStage<HttpResponse> response;
        try {
            response = handler.call();
        } catch (Exception e) {
            response = CompletableFuture.failedFuture(e);
        }
        var _ = response.handle((result, thrown) -> Boolean.TRUE).runAfterBoth(callEnded, release);
        return response;
    }

    private Runnable charge(MethodDescriptor method, HttpRequest request, Owner owner) {
        if (!method.isClientStreaming() && !method.isServerStreaming()) {
            long bytes = CALL_BYTES + headerBytes(request) + messageBytes(method, request);
            return requests.acquire(owner.account(), bytes)::close;
        }
        long bytes = STREAM_BYTES + headerBytes(request) + messageBytes(method, request);
        connectionState.acquire(owner, bytes);
        return () -> connectionState.add(owner, -bytes);
    }

    private static long headerBytes(HttpRequest request) {
        long bytes = 0;
        for (HttpHeader header : request.getHeaders()) {
            bytes += HEADER_BYTES + header.name().length() + header.value().length();
        }
        return bytes;
    }

    /**
     * Returns the estimated heap size of the parsed request. It is 0 for Produce and for streams, whose APIs charge
     * that memory themselves.
     */
    private static long messageBytes(MethodDescriptor method, HttpRequest request) {
        if (method.getName().equals("Produce") || !(request.entity() instanceof HttpEntity.Strict message)) {
            return 0;
        }
        return RequestParser.heapBytes(
                method.getInputType(),
                message.getData().drop(MESSAGE_PREFIX_BYTES).toArrayUnsafe(),
                AliasingSerializer.parses(method.getService().getFullName()));
    }
}
