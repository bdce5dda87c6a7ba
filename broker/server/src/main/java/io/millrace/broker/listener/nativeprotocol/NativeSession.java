package io.millrace.broker.listener.nativeprotocol;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Message;
import com.google.protobuf.MessageLite;
import io.millrace.broker.listener.net.ResponseFrame;
import io.millrace.protocol.v1.Error;
import io.millrace.protocol.v1.FetchStreamRequest;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.millrace.protocol.v1.ProduceStreamRequest;
import io.millrace.protocol.v1.ProduceStreamResponse;
import io.millrace.requests.memory.OutboundResponse;
import io.millrace.requests.request.RequestParser;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.function.Function;

/**
 * The stream that a native connection carries, with the codec for its messages.
 *
 * @param <Q> the request type
 * @param prototype any instance of the request type
 * @param requestBytesMax the size limit of one request
 * @param drainsOnShutdown whether a stopping broker finishes the requests in flight; otherwise clients retry them on
 *     another broker
 * @param handler handles one request; called sequentially, in request order
 * @param errorResponse builds a response from a correlation id and an error
 * @param onClose releases all resources and cancels the requests in flight
 */
record NativeSession<Q extends Message>(
        Q prototype,
        int requestBytesMax,
        boolean drainsOnShutdown,
        Function<Q, CompletionStage<ResponseFrame>> handler,
        BiFunction<Long, Error, MessageLite> errorResponse,
        Runnable onClose) {

    /** The size limit of a fetch request. It is enough for 1,000 partitions. */
    static final int FETCH_BYTES_MAX = 64 << 10;

    /** The protobuf tag of {@code correlation_id}, which is the first field of every request. */
    private static final int ID_TAG = 1 << 3;

    static NativeSession<ProduceStreamRequest> produce(
            int requestBytesMax,
            Function<ProduceStreamRequest, CompletionStage<OutboundResponse<ProduceStreamResponse>>> api,
            Runnable onClose) {
        return new NativeSession<>(
                ProduceStreamRequest.getDefaultInstance(),
                requestBytesMax,
                true,
                request -> api.apply(request)
                        .thenApply(response -> NativeFrames.of(response.message(), response.onSent())),
                (id, error) -> ProduceStreamResponse.newBuilder()
                        .setCorrelationId(id)
                        .setError(error)
                        .build(),
                onClose);
    }

    static NativeSession<FetchStreamRequest> fetch(
            Function<FetchStreamRequest, CompletionStage<OutboundResponse<FetchStreamResponse>>> api,
            Runnable onClose) {
        return new NativeSession<>(
                FetchStreamRequest.getDefaultInstance(),
                FETCH_BYTES_MAX,
                false,
                request -> {
                    long offset = request.getRequest().getOffset();
                    return api.apply(request).thenApply(response -> NativeFrames.ofFetch(response, offset));
                },
                (id, error) -> FetchStreamResponse.newBuilder()
                        .setCorrelationId(id)
                        .setError(error)
                        .build(),
                onClose);
    }

    /**
     * Parses and handles a request. It validates records, so it must not run on an event loop.
     *
     * @throws io.millrace.node.error.ApiException if {@link RequestParser} rejects the request
     */
    CompletionStage<ResponseFrame> handle(ByteBuffer request) {
        return handler.apply(RequestParser.parse(prototype, request.duplicate()));
    }

    /**
     * Returns the response to a request that is not handled.
     *
     * @param start the request, or at least its first field
     * @throws IOException if the first field is malformed
     */
    ResponseFrame reject(ByteBuffer start, Error error) throws IOException {
        CodedInputStream in = CodedInputStream.newInstance(start);
        long id = in.readTag() == ID_TAG ? in.readUInt64() : 0;
        return NativeFrames.of(errorResponse.apply(id, error), () -> {});
    }
}
