package io.millrace.client.internal.network;

import io.grpc.Attributes;
import io.grpc.ClientStreamTracer;
import io.grpc.Metadata;

/**
 * A gRPC tracer that records whether a call got a stream on a connection. Before that, nothing can have reached the
 * broker.
 */
final class SentTracer extends ClientStreamTracer.Factory {
    private volatile boolean sent;

    boolean isSent() {
        return sent;
    }

    @Override
    public ClientStreamTracer newClientStreamTracer(ClientStreamTracer.StreamInfo info, Metadata headers) {
        return new ClientStreamTracer() {
            @Override
            public void streamCreated(Attributes transport, Metadata requestHeaders) {
                sent = true;
            }
        };
    }
}
