package io.millrace.broker.listener.nativeprotocol;

import io.millrace.broker.listener.net.ClientConnection;
import io.millrace.broker.listener.net.CloseCause;
import io.millrace.broker.listener.net.ConnectionAuthenticator;
import io.millrace.broker.listener.net.FrameQueue;
import io.millrace.broker.listener.net.FrameWriter;
import io.millrace.common.dispatch.Tenant;
import io.millrace.common.net.BoundedFrameDecoder;
import io.millrace.common.net.BoundedFrameDecoder.OversizePolicy;
import io.millrace.common.net.BoundedFrameDecoder.OversizedFrame;
import io.millrace.common.net.EventLoops;
import io.millrace.common.net.FrameRejectedException;
import io.millrace.common.net.PeriodicTask;
import io.millrace.common.net.RateLimitedLog;
import io.millrace.node.error.ApiError;
import io.millrace.node.error.ApiException;
import io.millrace.node.error.ClusterError;
import io.millrace.node.error.RecordError;
import io.millrace.node.error.RequestError;
import io.millrace.node.security.Session;
import io.millrace.protocol.NativeHandshake;
import io.millrace.protocol.v1.NativeHandshakeRequest;
import io.millrace.protocol.v1.NativeHandshakeResponse;
import io.millrace.requests.request.ClusterIdCheck;
import io.millrace.requests.request.RequestContext;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.Future;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * The server side of one native connection: the handshake, the limit on requests in flight, and the shutdown. Unless
 * noted otherwise, methods run on the connection's event loop.
 */
final class NativeClientConnection extends ChannelInboundHandlerAdapter {
    private static final RateLimitedLog FAILURES =
            new RateLimitedLog(LoggerFactory.getLogger(NativeClientConnection.class));

    private static final int CHECKS_PER_RECEIVE_TIMEOUT = 8;

    private final Channel channel;
    private final ClientConnection connection;
    private final NativeService service;
    private final ConnectionAuthenticator authenticator;
    private final int inFlightMax;
    private final long queuedBytesMax;
    private final BoundedFrameDecoder decoder;
    private final FrameQueue requests;
    private final FrameWriter responses;

    /** Null until the handshake has succeeded. */
    private volatile @Nullable NativeSession<?> session;
    /** Set on the dispatcher when a request is malformed, so that no later request is handled. */
    private volatile boolean failed;
    /** The number of requests whose responses have not been written to the socket yet. */
    private int inFlight;

    /** Set while the handshake waits for authentication. */
    private @Nullable Handshake handshake;

    private Session caller = Session.ANONYMOUS;
    private Tenant tenant = Tenant.BROKER;
    private @Nullable Future<?> expiryChecks;

    /** The error for all further requests, once the broker is stopping or the caller's session has expired. */
    private @Nullable ApiError stopReason;
    /** Whether the output has been shut down. Further input is discarded. */
    private boolean finished;

    /** Creates the handler of a connection that has at most {@code inFlightMax} requests in flight. */
    NativeClientConnection(
            Channel channel,
            ClientConnection connection,
            NativeService service,
            FrameQueue.Shared queues,
            int inFlightMax) {
        this.channel = channel;
        this.connection = connection;
        this.service = service;
        this.authenticator = new ConnectionAuthenticator(service.authenticator(), connection, channel.eventLoop());
        this.inFlightMax = inFlightMax;
        this.queuedBytesMax = queues.backlog().limit();
        this.decoder = new BoundedFrameDecoder(
                connection.receiveMemory(), connection.receiveTimeout(), this::frameBytesMax, OversizePolicy.SKIP);
        decoder.chargeTo(connection::memoryHolder);
        this.requests =
                new FrameQueue(queues, this::handle, () -> EventLoops.run(channel.eventLoop(), this::updateReading));
        this.responses = new FrameWriter(channel, connection, this::onResponsesWritten);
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
            } else if (frame instanceof ByteBuffer first) {
                onHandshake(NativeHandshakeRequest.parseFrom(first));
            } else {
                connection.close(
                        CloseCause.PROTOCOL_ERROR, "its handshake exceeds " + NativeHandshake.BYTES_MAX + " bytes");
            }
        } catch (IOException e) {
            onMalformed(e.getMessage());
        }
    }

    /** Stops reading until the caller is authenticated. The handshake deadline still applies. */
    private void onHandshake(NativeHandshakeRequest request) {
        Function<RequestContext, NativeSession<?>> method;
        try {
            method = methodOf(request);
        } catch (ApiException e) {
            rejectHandshake(e);
            return;
        }
        Handshake started = new Handshake(method);
        handshake = started;
        updateReading();
        authenticator.authenticate(request.getAuthorization(), started);
    }

    /** A valid handshake that waits for authentication. */
    private final class Handshake implements ConnectionAuthenticator.Caller {
        private final Function<RequestContext, NativeSession<?>> method;

        Handshake(Function<RequestContext, NativeSession<?>> method) {
            this.method = method;
        }

        @Override
        public void onAuthenticated(Session authenticated) {
            try {
                RequestContext context = connection.contextOf(authenticated);
                tenant = context.tenant(service.authenticator());
                session = method.apply(context);
            } catch (RuntimeException e) {
                rejectHandshake(e);
                return;
            }
            handshake = null;
            caller = authenticated;
            connection.handshakeCompleted();
            respondToHandshake(NativeHandshakeResponse.newBuilder());
            if (service.authenticator().isEnabled()) {
                expiryChecks = PeriodicTask.closing(channel, NativeClientConnection.this::finishIfExpired)
                        .start(channel.eventLoop(), connection.receiveTimeout().dividedBy(CHECKS_PER_RECEIVE_TIMEOUT));
            }
            updateReading();
        }

        @Override
        public void onRejected(Throwable cause) {
            rejectHandshake(cause);
        }
    }

    private void rejectHandshake(Throwable cause) {
        if (cause instanceof ApiException rejection) {
            respondToHandshake(NativeHandshakeResponse.newBuilder().setError(service.report(rejection.error())));
            finish();
        } else {
            onUnexpected(cause);
        }
    }

    private void respondToHandshake(NativeHandshakeResponse.Builder response) {
        response.setVersion(NativeHandshake.VERSION)
                .setClusterId(service.clusterId().orElse(""));
        byte[] encoded = response.build().toByteArray();
        // The socket's send buffer is empty, so the response is written at once.
        var unused = channel.writeAndFlush(Unpooled.buffer(2 * Integer.BYTES + encoded.length)
                .writeInt(NativeHandshake.MAGIC)
                .writeInt(encoded.length)
                .writeBytes(encoded));
    }

    private Function<RequestContext, NativeSession<?>> methodOf(NativeHandshakeRequest request) {
        if (request.getVersion() == 0) {
            throw new RequestError.InvalidRequest("version", "must be at least 1").asException();
        }
        if (!request.getClusterId().isEmpty()) {
            ClusterIdCheck.rejection(request.getClusterId(), service.clusterId())
                    .ifPresent(error -> {
                        throw error.asException();
                    });
        }
        return switch (request.getMethod()) {
            case "ProduceStream" -> service::openProduceStream;
            case "FetchStream" -> service::openFetchStream;
            default ->
                throw new RequestError.InvalidRequest("method", "must be ProduceStream or FetchStream").asException();
        };
    }

    private void onRequest(NativeSession<?> current, Object frame) throws IOException {
        inFlight++;
        connection.requestStarted();
        checkCaller();
        if (frame instanceof OversizedFrame oversized) {
            ApiError error =
                    new RecordError.MessageTooLarge("the request", oversized.bytes(), current.requestBytesMax());
            reject(current, oversized.prefix(), error);
        } else if (stopReason != null) {
            reject(current, (ByteBuffer) frame, stopReason);
        } else if (!requests.offer(tenant, (ByteBuffer) frame)) {
            ApiError error = new RequestError.Overloaded("too many bytes are waiting for validation", queuedBytesMax);
            reject(current, (ByteBuffer) frame, error);
        }
        updateReading();
    }

    private void checkCaller() {
        try {
            caller.checkValid();
        } catch (ApiException e) {
            stopReason = e.error();
        }
    }

    /** Ends an idle connection whose session has expired. A busy one ends after its last response. */
    private void finishIfExpired() {
        checkCaller();
        if (stopReason != null && inFlight == 0) {
            finish();
        }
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
        if (error instanceof RequestError.InvalidRequest invalid
                && invalid.field().equals("message")) {
            onMalformed(error.describe().message());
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
        if (stopReason != null && inFlight == 0) {
            finish();
        }
    }

    private void updateReading() {
        if (!finished && (handshake != null || inFlight >= inFlightMax || requests.isFull())) {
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
            stopReason = ClusterError.BrokerNotReady.STOPPING;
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
            cancelAuthentication();
            updateReading();
            connection.shutdownOutput();
        }
    }

    private void cancelAuthentication() {
        if (handshake != null) {
            authenticator.cancel(handshake);
            handshake = null;
        }
        if (expiryChecks != null) {
            expiryChecks.cancel(false);
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        cancelAuthentication();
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
            connection.close(CloseCause.of(rejected), String.valueOf(rejected.getMessage()));
        } else if (cause instanceof IOException) {
            var unused = context.close(); // The client has reset the connection.
        } else {
            onUnexpected(cause);
        }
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
