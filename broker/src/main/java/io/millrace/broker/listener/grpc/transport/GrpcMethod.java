package io.millrace.broker.listener.grpc.transport;

import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import com.google.protobuf.Descriptors.MethodDescriptor;
import io.millrace.common.net.ReceiveMemoryPool;
import io.millrace.requests.request.RequestContext;
import java.util.Set;
import java.util.concurrent.CompletionStage;

/**
 * A method that the transport serves.
 *
 * @param path the request path, such as {@code /millrace.v1.MessageService/Produce}
 * @param streamsRequests whether the client sends a stream of messages instead of exactly one
 * @param reservesResponseMemory whether the service accounts for its responses. If it does not, the transport charges
 *     unsent responses to the receive memory.
 */
public record GrpcMethod(String path, boolean streamsRequests, boolean reservesResponseMemory, Handler handler) {
    private static final Set<String> WRITES_RECORDS =
            Set.of("Produce", "ProduceStream", "ScheduleMessages", "PrepareMessage", "ImportScheduledMessages");

    public static GrpcMethod of(MethodDescriptor method, boolean reservesResponseMemory, Handler handler) {
        String path = "/" + method.getService().getFullName() + "/" + method.getName();
        return new GrpcMethod(path, method.isClientStreaming(), reservesResponseMemory, handler);
    }

    boolean writesRecords() {
        return WRITES_RECORDS.contains(path.substring(path.lastIndexOf('/') + 1));
    }

    /** Returns whether callers must authenticate. Orchestrators probe the health service without credentials. */
    boolean requiresAuthentication() {
        return !path.startsWith("/grpc.health.v1.Health/");
    }

    /** The implementation of a method. */
    @FunctionalInterface
    public interface Handler {
        /**
         * Handles a call. It must not block.
         *
         * @param caller the authenticated caller, without the call's deadline
         * @param memory the call's receive memory; the transport closes it, and ends the call if it is evicted
         * @param callEnded completes on an event loop when the response has been written to the socket, the call was
         *     cancelled or the connection was closed
         */
        CompletionStage<HttpResponse> handle(
                HttpRequest request,
                RequestContext caller,
                ReceiveMemoryPool.Account memory,
                CompletionStage<Void> callEnded)
                throws Exception;
    }
}
