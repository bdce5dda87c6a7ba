package io.millrace.broker.listener.grpc;

import akka.NotUsed;
import akka.grpc.javadsl.Metadata;
import akka.stream.javadsl.Source;
import com.google.protobuf.Message;
import io.grpc.MethodDescriptor;
import io.millrace.broker.listener.rpc.RpcBinding;
import java.util.Objects;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;

/**
 * The handler of an RPC, in the form in which a generated server calls it. The factory methods check the message types.
 *
 * @param rpcName the name in the {@code .proto} file, without the service
 * @param function takes a request or a source of requests, and returns a {@link CompletionStage} or a {@link Source}
 *     of responses
 */
record GrpcHandler(String rpcName, BiFunction<Object, Metadata, Object> function) {
    static <Q extends Message, R extends Message> GrpcHandler of(RpcBinding<Q, R> binding) {
        return unary(binding.method(), (request, call) -> binding.handler().apply(request, CallContexts.of(call)));
    }

    static <Q, R> GrpcHandler unary(
            MethodDescriptor<Q, R> method, BiFunction<Q, Metadata, CompletionStage<R>> handler) {
        return erased(method, handler);
    }

    static <Q, R> GrpcHandler serverStream(
            MethodDescriptor<Q, R> method, BiFunction<Q, Metadata, Source<R, NotUsed>> handler) {
        return erased(method, handler);
    }

    static <Q, R> GrpcHandler bidirectionalStream(
            MethodDescriptor<Q, R> method, BiFunction<Source<Q, NotUsed>, Metadata, Source<R, NotUsed>> handler) {
        return erased(method, handler);
    }

    @SuppressWarnings("unchecked") // The generated server decodes the request type of this RPC.
    private static <T> GrpcHandler erased(MethodDescriptor<?, ?> method, BiFunction<T, Metadata, ?> handler) {
        return new GrpcHandler(
                Objects.requireNonNull(method.getBareMethodName()),
                (request, call) -> handler.apply((T) request, call));
    }
}
