package io.millrace.client.internal.network;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.MethodDescriptor;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;

/** A stream of gRPC. */
final class GrpcWire<M, A> implements Wire<M> {
    private final SentTracer tracer = new SentTracer();
    private final ClientCall<M, A> call;
    private final StreamObserver<M> requests;

    /** Opens the stream; does not block. */
    GrpcWire(MethodDescriptor<M, A> method, Channel channel, StreamObserver<A> answers) {
        CallOptions options = CallOptions.DEFAULT
                .withExecutor(Runnable::run) // answers are only handed on, so the connection's thread may do it
                .withStreamTracerFactory(tracer);
        this.call = channel.newCall(method, options);
        this.requests = ClientCalls.asyncBidiStreamingCall(call, answers);
    }

    @Override
    public void add(M message) {
        requests.onNext(message); // gRPC sends it by itself
    }

    @Override
    public void flush() {}

    @Override
    public boolean isSent() {
        return tracer.isSent();
    }

    @Override
    public void cancel(String why) {
        call.cancel(why, null);
    }
}
