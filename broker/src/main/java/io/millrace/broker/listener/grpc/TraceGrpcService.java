package io.millrace.broker.listener.grpc;

import akka.grpc.javadsl.Metadata;
import io.millrace.protocol.v1.ListShareMessagesRequest;
import io.millrace.protocol.v1.ListShareMessagesResponse;
import io.millrace.protocol.v1.MessageTrace;
import io.millrace.protocol.v1.TraceMessageRequest;
import io.millrace.protocol.v1.TraceServicePowerApi;
import io.millrace.requests.trace.TraceApi;
import java.util.concurrent.CompletionStage;

/** The gRPC codec for {@link TraceApi}. */
final class TraceGrpcService implements TraceServicePowerApi {
    private final TraceApi api;

    TraceGrpcService(TraceApi api) {
        this.api = api;
    }

    @Override
    public CompletionStage<MessageTrace> traceMessage(TraceMessageRequest request, Metadata metadata) {
        return api.traceMessage(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ListShareMessagesResponse> listShareMessages(
            ListShareMessagesRequest request, Metadata metadata) {
        return api.listShareMessages(request, CallContexts.of(metadata));
    }
}
