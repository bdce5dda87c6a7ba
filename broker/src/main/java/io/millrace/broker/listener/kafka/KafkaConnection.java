package io.millrace.broker.listener.kafka;

import io.millrace.broker.listener.kafka.sasl.KafkaAuthenticator;
import io.millrace.broker.listener.net.ClientConnection;
import io.millrace.broker.listener.net.CloseCause;
import io.millrace.broker.listener.net.FrameQueue;
import io.millrace.broker.listener.net.FrameWriter;
import io.millrace.common.dispatch.Tenant;
import io.millrace.common.memory.LargeArrays;
import io.millrace.common.net.BoundedFrameDecoder;
import io.millrace.common.net.EventLoops;
import io.millrace.common.net.FrameRejectedException;
import io.millrace.common.net.ReceiveMemoryPool;
import io.millrace.node.capacity.Owner;
import io.millrace.node.security.Session;
import io.millrace.requests.memory.RequestBudget;
import io.millrace.requests.request.RequestContext;
import io.millrace.shaded.kafka.common.protocol.ApiKeys;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The server side of one Kafka connection. It decides when each request may start, and ends the connection on shutdown.
 *
 * <p>Consecutive produce requests are in flight together, so that they share fsyncs. Any other request is in flight
 * alone. The connection holds at most one request that cannot start yet, and stops reading until it has started.
 *
 * <p>Unless noted otherwise, methods run on the connection's event loop.
 */
final class KafkaConnection extends ChannelInboundHandlerAdapter {
    /** The API key, the version and the correlation id. */
    static final int HEADER_BYTES_MIN = 8;
    /** The size limit of a request before authentication. It leaves space for a large token. */
    static final int UNAUTHENTICATED_BYTES_MAX = 32 << 10;

    /**
     * The part of a connection's only request that counts as a small request. A heartbeat, a commit or a login
     * therefore does not wait for the memory that large requests hold.
     */
    private static final int SMALL_REQUEST_BYTES = 8 << 10;

    // A request that waits for memory checks less and less often, because thousands of connections can be waiting.
    private static final long RETRY_MILLIS_MIN = 5;
    private static final long RETRY_MILLIS_MAX = 80;

    /** The requests that can wait for a long time. A stopping broker does not finish them. */
    private static final Set<Short> LONG_POLLS = Set.of(ApiKeys.FETCH.id, ApiKeys.JOIN_GROUP.id, ApiKeys.SYNC_GROUP.id);

    /**
     * A request whose response has not been written.
     *
     * @param trusted whether the request keeps the connection from being idle
     */
    private record InFlight(short key, int bytes, boolean trusted) {}

    private final Channel channel;
    private final ClientConnection connection;
    private final KafkaService service;
    private final KafkaAuthenticator authenticator;
    private final ReceiveMemoryPool.Account memory;
    private final BoundedFrameDecoder decoder;
    private final FrameWriter responses;
    private final KafkaDispatcher dispatcher;
    private final FrameQueue requests;
    private final BatchWindow batches;
    /** Whether the client may stay connected without SASL, because it has a certificate or security is off. */
    private final boolean saslOptional;

    /** In request order. Invariant: it has at most one element, or only produce requests. */
    private final Queue<InFlight> inFlight = new ArrayDeque<>(1);

    /** Invariant: the sum of the sizes in {@link #inFlight}. */
    private long inFlightBytes;

    /** The request that cannot start yet. */
    private @Nullable ByteBuffer waiting;

    /** Whether that request is charged to {@link #memory}, because it has no reservation. */
    private boolean isWaitingCharged;

    /** Whether authentication without SASL has started. It is never reset, because a failure ends the connection. */
    private boolean authenticating;

    private boolean retryScheduled;
    private long retryMillis = RETRY_MILLIS_MIN;

    /** Whether a quota delays the next request. */
    private boolean throttled;

    /** Whether further requests are discarded. */
    private boolean stopping;

    KafkaConnection(Channel channel, ClientConnection connection, KafkaService service) {
        this.channel = channel;
        this.connection = connection;
        this.service = service;
        this.authenticator = new KafkaAuthenticator(service.authenticator(), service.errors(), connection, this::admit);
        this.memory = connection.receiveMemory().open(connection::memoryHolder, this::onEvicted);
        this.decoder =
                new BoundedFrameDecoder(connection.receiveMemory(), connection.receiveTimeout(), this::frameBytesMax);
        decoder.chargeTo(connection::memoryHolder);
        this.responses = new FrameWriter(channel, connection, this::onResponsesWritten);
        this.batches = new BatchWindow(this::shrinkReceiveBuffer);
        this.dispatcher = new KafkaDispatcher(service, connection, authenticator, memory, responses, batches);
        this.requests = new FrameQueue(
                service.queues(), dispatcher::dispatch, () -> EventLoops.run(channel.eventLoop(), this::proceed));
        this.saslOptional = authenticator.isSaslOptional();
    }

    /** Returns the decoder that must precede this handler in the pipeline. */
    BoundedFrameDecoder decoder() {
        return decoder;
    }

    /** An untrusted client can send only small requests, and remains subject to the handshake deadline. */
    private boolean isTrusted() {
        return saslOptional || authenticator.isAuthenticated();
    }

    private int frameBytesMax() {
        return isTrusted() ? service.produceBytesMax() : UNAUTHENTICATED_BYTES_MAX;
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        ByteBuffer frame = (ByteBuffer) message;
        if (stopping) {
            return;
        }
        if (!tryStart(frame)) {
            waiting = frame;
            isWaitingCharged = !decoder.keepInReservation(frame.remaining());
            if (isWaitingCharged) {
                dispatcher.charge(frame.remaining());
            }
        }
        updateReading();
    }

    /** Returns false if the request must wait. Otherwise it has started, or the connection is closed. */
    private boolean tryStart(ByteBuffer frame) {
        int bytes = frame.remaining();
        short key = bytes < HEADER_BYTES_MIN ? -1 : frame.getShort(0);
        InFlight oldest = inFlight.peek();
        if (oldest != null && (key != ApiKeys.PRODUCE.id || oldest.key() != key)) {
            if (key == ApiKeys.OFFSET_FOR_LEADER_EPOCH.id && oldest.key() == ApiKeys.FETCH.id) {
                dispatcher.shortenFetchWait(); // The consumer pauses a partition until it has this response.
            }
            return false;
        }
        // No SASL request is in flight here, so none can change the authenticator's state during the checks below.
        if (authenticator.expectsRawToken()) {
            key = ApiKeys.SASL_AUTHENTICATE.id;
        } else if (bytes < HEADER_BYTES_MIN) {
            dispatcher.fail(CloseCause.PROTOCOL_ERROR, "it sent a Kafka request of only " + bytes + " bytes");
            return true;
        }
        // The decoder does not know the API, so it has applied only the larger limit of Produce.
        if (key != ApiKeys.PRODUCE.id && bytes > service.requestBytesMax()) {
            dispatcher.fail(
                    CloseCause.PROTOCOL_ERROR,
                    "it sent a Kafka request of " + bytes + " bytes; the limit is " + service.requestBytesMax());
            return true;
        }
        if (authenticator.needsAuthenticationFor(key)) {
            authenticateWithoutSasl();
            return false;
        }
        if (!authenticator.permits(key)) {
            return true;
        }
        if (throttled && !ConnectionThrottle.isExempt(key)) {
            return false;
        }
        return enqueue(frame, new InFlight(key, bytes, isTrusted()));
    }

    private boolean enqueue(ByteBuffer frame, InFlight request) {
        Session session = authenticator.isAuthenticated() ? authenticator.session() : Session.ANONYMOUS;
        RequestContext caller = connection.contextOf(session);
        Tenant tenant = dispatcher.throttle().metered(caller.tenant(service.authenticator()), request.key());
        boolean isIdentified =
                authenticator.isAuthenticated() || !service.authenticator().isEnabled();
        RequestBudget.Charge charge = service.queues()
                .budget()
                .open(
                        isIdentified ? connection.owner().orElse(Owner.NONE).account() : RequestBudget.UNAUTHENTICATED,
                        inFlight.isEmpty() ? SMALL_REQUEST_BYTES : 0);
        long bytes = (long) request.bytes() + KafkaDispatcher.parsingAllowance(request.bytes());
        if (decoder.hasReservation()) {
            charge.takeOver(bytes + LargeArrays.wasteOf(request.bytes()));
        } else if (!charge.tryStart(bytes)) {
            scheduleRetry();
            return false;
        }
        decoder.releaseReservation();
        retryMillis = RETRY_MILLIS_MIN;
        // Retain first, because another thread can finish the request as soon as it is queued.
        dispatcher.retain();
        requests.add(tenant, frame, charge);
        inFlight.add(request);
        inFlightBytes += request.bytes();
        if (request.trusted()) {
            connection.requestStarted();
        }
        return true;
    }

    /** Kafka has no error for an overloaded broker, so a request waits while its share of the memory is used up. */
    private void scheduleRetry() {
        if (!retryScheduled) {
            retryScheduled = true;
            Runnable retry = () -> {
                retryScheduled = false;
                proceed();
            };
            var _ = channel.eventLoop().schedule(retry, retryMillis, TimeUnit.MILLISECONDS);
            retryMillis = Math.min(2 * retryMillis, RETRY_MILLIS_MAX);
        }
    }

    /** Counts an authenticated connection against its principal's quota. Thread-safe. */
    private CompletionStage<Void> admit(Session session) {
        return CompletableFuture.runAsync(
                () -> {
                    if (channel.isOpen()) {
                        connection.countFor(session.principal());
                        connection.handshakeCompleted();
                    }
                },
                channel.eventLoop());
    }

    private void authenticateWithoutSasl() {
        if (!authenticating) {
            authenticating = true;
            var _ = authenticator.authenticateWithoutSasl().thenRunAsync(this::proceed, channel.eventLoop());
        }
    }

    /** The written frames belong to the oldest requests, because each request has exactly one, in request order. */
    private void onResponsesWritten(int count) {
        for (int i = 0; i < count; i++) {
            InFlight request = inFlight.remove();
            inFlightBytes -= request.bytes();
            if (request.trusted()) {
                connection.requestFinished();
            }
        }
        if (stopping && inFlight.isEmpty()) {
            connection.shutdownOutput(); // A full close could discard the last responses.
        }
        pause(dispatcher.throttle().takePauseMillis());
        proceed();
    }

    /** The responses of pipelined requests do not extend a pause, so it stays within its limit. */
    private void pause(long millis) {
        if (millis > 0 && !throttled) {
            throttled = true;
            Runnable resume = () -> {
                throttled = false;
                proceed();
            };
            var _ = channel.eventLoop().schedule(resume, millis, TimeUnit.MILLISECONDS);
        }
    }

    /** Retries the waiting request. Every event that can unblock it must call this, because reading is paused. */
    private void proceed() {
        if (!channel.isOpen()) {
            return;
        }
        ByteBuffer frame = waiting;
        if (frame != null && (stopping || tryStart(frame))) {
            waiting = null;
            if (isWaitingCharged) {
                memory.release(frame.remaining());
            }
        }
        updateReading();
    }

    private void shrinkReceiveBuffer() {
        if (service.receiveBufferBytes() > 0 && channel.isOpen()) {
            channel.config().setOption(ChannelOption.SO_RCVBUF, service.receiveBufferBytes());
        }
    }

    private void updateReading() {
        InFlight oldest = inFlight.peek();
        boolean isFull = (oldest != null && oldest.key() == ApiKeys.PRODUCE.id && batches.isFull(inFlight.size()))
                || inFlight.size() >= service.inFlightMax()
                || inFlightBytes >= service.inFlightBytesMax()
                || requests.isFull();
        // A frame that stalled because of this pause could be evicted.
        boolean mayPause = !decoder.isReceivingReservedFrame();
        // The size limit of the next frame depends on the result of an authentication in flight.
        if (!stopping && (waiting != null || (isFull && mayPause) || (!isTrusted() && !inFlight.isEmpty()))) {
            decoder.pause();
        } else {
            decoder.resume();
        }
    }

    /** Discards further requests, and ends the connection after the responses in flight. Thread-safe. */
    void stop() {
        EventLoops.run(channel.eventLoop(), () -> {
            stopping = true;
            InFlight oldest = inFlight.peek();
            if (oldest == null || LONG_POLLS.contains(oldest.key())) {
                var _ = channel.close();
            } else {
                proceed();
            }
        });
    }

    /** Called on any thread. */
    private void onEvicted() {
        dispatcher.onEvicted();
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        waiting = null;
        dispatcher.onDisconnected();
        memory.close();
        responses.close();
        context.fireChannelInactive();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        if (cause instanceof FrameRejectedException rejected) {
            connection.close(CloseCause.of(rejected), String.valueOf(rejected.getMessage()));
        } else if (cause instanceof IOException) {
            var _ = context.close(); // The client has reset the connection.
        } else {
            dispatcher.onUnexpected(cause);
        }
    }
}
