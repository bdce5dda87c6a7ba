package io.millrace.broker.listener.stream;

import io.millrace.broker.api.request.ClusterIdCheck;
import io.millrace.broker.api.request.ConnectionId;
import io.millrace.broker.api.request.ErrorDescriptions;
import io.millrace.broker.api.request.RequestContext;
import io.millrace.broker.error.ApiError;
import io.millrace.broker.error.ApiException;
import io.millrace.broker.listener.net.ClientConnection;
import io.millrace.broker.listener.net.CloseCause;
import io.millrace.partition.net.BoundedFrameDecoder;
import io.millrace.partition.net.BoundedFrameDecoder.OversizePolicy;
import io.millrace.partition.net.BoundedFrameDecoder.OversizedFrame;
import io.millrace.partition.net.EventLoops;
import io.millrace.partition.net.FrameRejectedException;
import io.millrace.partition.net.RateLimitedLog;
import io.millrace.protocol.NativeHandshake;
import io.millrace.protocol.v1.NativeHandshakeRequest;
import io.millrace.protocol.v1.NativeHandshakeResponse;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.DuplexChannel;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * The server side of one native connection: the handshake, the limit on requests in flight, and the shutdown. Unless
 * noted otherwise, methods run on the connection's event loop.
 */
final class NativeClientConnection extends ChannelInboundHandlerAdapter {
    private static final RateLimitedLog FAILURES =
            new RateLimitedLog(LoggerFactory.getLogger(NativeClientConnection.class));

    private final Channel channel;
    private final ClientConnection connection;
    private final NativeService service;
    private final int inFlightMax;
    private final long queuedBytesMax;
    private final BoundedFrameDecoder decoder;
    private final NativeRequestQueue requests;
    private final NativeResponseWriter responses;

    /** Null until the handshake has succeeded. */
    private volatile @Nullable NativeSession<?> session;
    /** Set on the dispatcher when a request is malformed, so that no later request is handled. */
    private volatile boolean failed;
    /** The number of requests whose responses have not been written to the socket yet. */
    private int inFlight;

    private boolean stopping;
    /** Whether the output has been shut down. Further input is discarded. */
    private boolean finished;

    /** Creates the handler of a connection that has at most {@code inFlightMax} requests in flight. */
    NativeClientConnection(
            Channel channel,
            ClientConnection connection,
            NativeService service,
            NativeRequestQueue.Shared queues,
            int inFlightMax) {
        this.channel = channel;
        this.connection = connection;
        this.service = service;
        this.inFlightMax = inFlightMax;
        this.queuedBytesMax = queues.bytesMax();
        this.decoder = new BoundedFrameDecoder(
                connection.receiveMemory(), connection.receiveTimeout(), this::frameBytesMax, OversizePolicy.SKIP);
        this.requests = new NativeRequestQueue(
                queues, this::handle, () -> EventLoops.run(channel.eventLoop(), this::updateReading));
        this.responses = new NativeResponseWriter(channel, connection, this::onResponsesWritten);
    }

    /** Returns the decoder that must precede this handler in the pipeline. */
    BoundedFrameDecoder decoder() {
        return decoder;
    }

    private int frameBytesMax() {
        NativeSession<?> current = session;
        return current == null ? NativeHandshake.BYTES_MAX : current.requestBytesMax();
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object frame) {
        if (finished) {
            return;
        }
        NativeSession<?> current = session;
        try {
            if (current != null) {
                onRequest(current, frame);
            } else if (frame instanceof ByteBuffer handshake) {
                onHandshake(NativeHandshakeRequest.parseFrom(handshake));
            } else {
                connection.close(
                        CloseCause.PROTOCOL_ERROR, "its handshake exceeds " + NativeHandshake.BYTES_MAX + " bytes");
            }
        } catch (IOException e) {
            onMalformed(e.getMessage());
        }
    }

    private void onHandshake(NativeHandshakeRequest request) {
        NativeHandshakeResponse.Builder response = NativeHandshakeResponse.newBuilder()
                .setVersion(NativeHandshake.VERSION)
                .setClusterId(service.clusterId().orElse(""));
        try {
            session = open(request);
            connection.handshakeCompleted();
        } catch (ApiException e) {
            response.setError(service.report(e.error()));
        }
        byte[] encoded = response.build().toByteArray();
        // The socket's send buffer is empty, so the response is written at once.
        var unused = channel.writeAndFlush(Unpooled.buffer(2 * Integer.BYTES + encoded.length)
                .writeInt(NativeHandshake.MAGIC)
                .writeInt(encoded.length)
                .writeBytes(encoded));
        if (response.hasError()) {
            finish();
        }
    }

    private NativeSession<?> open(NativeHandshakeRequest request) {
        if (request.getVersion() == 0) {
            throw new ApiError.InvalidRequest("version", "must be at least 1").asException();
        }
        if (!request.getClusterId().isEmpty()) {
            ClusterIdCheck.rejection(request.getClusterId(), service.clusterId())
                    .ifPresent(error -> {
                        throw error.asException();
                    });
        }
        RequestContext caller = RequestContext.anonymous(new ConnectionId(connection.remoteAddress()));
        return switch (request.getMethod()) {
            case "ProduceStream" -> service.openProduceStream(caller);
            case "FetchStream" -> service.openFetchStream(caller);
            default ->
                throw new ApiError.InvalidRequest("method", "must be ProduceStream or FetchStream").asException();
        };
    }

    private void onRequest(NativeSession<?> current, Object frame) throws IOException {
        inFlight++;
        connection.requestStarted();
        if (frame instanceof OversizedFrame oversized) {
            ApiError error = new ApiError.MessageTooLarge("the request", oversized.bytes(), current.requestBytesMax());
            reject(current, oversized.prefix(), error);
        } else if (stopping) {
            reject(current, (ByteBuffer) frame, ApiError.BrokerNotReady.STOPPING);
        } else if (!requests.offer((ByteBuffer) frame)) {
            ApiError error = new ApiError.Overloaded("too many bytes are waiting for validation", queuedBytesMax);
            reject(current, (ByteBuffer) frame, error);
        }
        updateReading();
    }

    private void reject(NativeSession<?> current, ByteBuffer start, ApiError error) throws IOException {
        responses.send(current.reject(start, service.report(error)));
    }

    /** Handles one request. Runs on the dispatcher. */
    private void handle(ByteBuffer request) {
        NativeSession<?> current = session;
        if (current == null || failed || !channel.isOpen()) {
            return;
        }
        try {
            var unused = current.handle(request).whenComplete((response, thrown) -> {
                if (thrown == null) {
                    responses.send(response);
                } else {
                    onUnexpected(thrown);
                }
            });
        } catch (ApiException e) {
            onUnparsable(current, request, e.error());
        } catch (RuntimeException e) {
            onUnexpected(e);
        }
    }

    /** A request with too many elements in one field gets an error. If the whole message is invalid, it has no id. */
    private void onUnparsable(NativeSession<?> current, ByteBuffer request, ApiError error) {
        if (error instanceof ApiError.InvalidRequest invalid && invalid.field().equals("message")) {
            onMalformed(ErrorDescriptions.describe(error).message());
            return;
        }
        try {
            reject(current, request, error);
        } catch (IOException e) {
            onMalformed(e.getMessage());
        }
    }

    private void onResponsesWritten(int count) {
        inFlight -= count;
        for (int i = 0; i < count; i++) {
            connection.requestFinished();
        }
        updateReading();
        if (stopping && inFlight == 0) {
            finish();
        }
    }

    private void updateReading() {
        if (!finished && (inFlight >= inFlightMax || requests.isFull())) {
            decoder.pause();
        } else {
            decoder.resume();
        }
    }

    /**
     * Rejects further requests and ends the connection. If the session drains on shutdown, the responses to the
     * requests in flight are sent first. Thread-safe.
     */
    void stop() {
        EventLoops.run(channel.eventLoop(), () -> {
            NativeSession<?> current = session;
            stopping = true;
            if (current == null || !current.drainsOnShutdown() || inFlight == 0) {
                finish();
            }
        });
    }

    /**
     * Shuts down the output only, and lets the client close the connection. A full close could discard the last
     * responses.
     */
    private void finish() {
        if (!finished) {
            finished = true;
            updateReading();
            var unused = channel instanceof DuplexChannel duplex ? duplex.shutdownOutput() : channel.close();
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        responses.close();
        NativeSession<?> current = session;
        if (current != null) {
            current.onClose().run();
        }
        context.fireChannelInactive();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        if (cause instanceof FrameRejectedException rejected) {
            connection.close(causeOf(rejected), String.valueOf(rejected.getMessage()));
        } else if (cause instanceof IOException) {
            var unused = context.close(); // The client has reset the connection.
        } else {
            onUnexpected(cause);
        }
    }

    private static CloseCause causeOf(FrameRejectedException rejected) {
        return switch (rejected.reason()) {
            case INVALID_LENGTH -> CloseCause.PROTOCOL_ERROR;
            case TIMED_OUT -> CloseCause.RECEIVE_TIMEOUT;
            case EVICTED -> CloseCause.MEMORY_LIMIT;
        };
    }

    /** Thread-safe. */
    private void onMalformed(@Nullable String problem) {
        failed = true;
        connection.close(CloseCause.PROTOCOL_ERROR, "it sent a malformed frame: " + problem);
    }

    /** Closes the connection, because the client would otherwise wait for a response that never comes. Thread-safe. */
    private void onUnexpected(Throwable cause) {
        failed = true;
        FAILURES.warn("Closing the client connection from {} after an unexpected error", connection.id(), cause);
        EventLoops.run(channel.eventLoop(), () -> {
            var unused = channel.close();
        });
    }
}
