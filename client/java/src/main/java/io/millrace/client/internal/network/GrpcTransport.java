package io.millrace.client.internal.network;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.MethodDescriptor;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;

/** A stream transport over a bidirectional gRPC stream. */
final class GrpcTransport<OutT, InT> implements StreamTransport<OutT> {
    private final SentTracer tracer = new SentTracer();
    private final ClientCall<OutT, InT> call;
    private final StreamObserver<OutT> requests;

    /** Opens the stream without blocking. */
    GrpcTransport(MethodDescriptor<OutT, InT> method, Channel channel, StreamObserver<InT> responses) {
        CallOptions options = CallOptions.DEFAULT
                .withExecutor(Runnable::run) // responses are only dispatched, which is safe on the I/O thread
                .withStreamTracerFactory(tracer);
        this.call = channel.newCall(method, options);
        this.requests = ClientCalls.asyncBidiStreamingCall(call, responses);
    }

    @Override
    public void add(OutT message) {
        requests.onNext(message); // gRPC flushes automatically
    }

    @Override
    public void flush() {}

    @Override
    public boolean isSent() {
        return tracer.isSent();
    }

    @Override
    public void cancel(String reason) {
        call.cancel(reason, null);
    }
}
