package io.millrace.broker.listener.rpc;

import com.google.protobuf.Message;
import io.grpc.MethodDescriptor;
import io.millrace.requests.request.RequestContext;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;

/**
 * A unary RPC with its handler.
 *
 * @param handler authorizes, validates and executes a request. It must not block. It reports an error with an {@code
 *     ApiException}, which it may throw or return.
 * @param <Q> the request message
 * @param <R> the response message
 */
public record RpcBinding<Q extends Message, R extends Message>(
        MethodDescriptor<Q, R> method, BiFunction<Q, RequestContext, CompletionStage<R>> handler) {}
