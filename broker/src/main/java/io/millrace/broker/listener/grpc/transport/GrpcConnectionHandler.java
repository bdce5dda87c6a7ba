package io.millrace.broker.listener.grpc.transport;

import io.millrace.broker.listener.net.ClientConnection;
import io.millrace.broker.listener.net.CloseCause;
import io.millrace.broker.listener.net.ConnectionAuthenticator;
import io.millrace.common.net.ClientText;
import io.millrace.common.net.EventLoops;
import io.millrace.common.net.PeriodicTask;
import io.millrace.common.net.RateLimitedLog;
import io.millrace.common.net.ReceiveMemoryPool;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2ConnectionAdapter;
import io.netty.handler.codec.http2.Http2ConnectionDecoder;
import io.netty.handler.codec.http2.Http2ConnectionEncoder;
import io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2FrameAdapter;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2Settings;
import io.netty.handler.codec.http2.Http2Stream;
import io.netty.util.collection.IntObjectHashMap;
import io.netty.util.collection.IntObjectMap;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * One HTTP/2 connection. It passes the frames of each stream to a {@link GrpcCall}, and enforces the deadlines and the
 * memory limit of the connection itself. Confined to the connection's event loop, unless a method says otherwise.
 */
final class GrpcConnectionHandler extends Http2ConnectionHandler {
    /** A client with open calls is pinged after this much silence, and is disconnected after twice as much. */
    static final Duration PING_AFTER = Duration.ofSeconds(30);

    private static final RateLimitedLog LOG = new RateLimitedLog(LoggerFactory.getLogger(GrpcConnectionHandler.class));
    private static final int CHECKS_PER_RECEIVE_TIMEOUT = 8;

    /** Allows one system call to write 256 KiB. Output that has to wait is charged to the receive memory. */
    private static final WriteBufferWaterMark LARGE_WRITES =
            new WriteBufferWaterMark(WriteBufferWaterMark.DEFAULT.low(), 256 << 10);

    private final GrpcTransport transport;
    private final ClientConnection client;
    private final ConnectionAuthenticator authenticator;
    private final ReceiveMemoryPool.Account account;
    private final FrameTracker frames = new FrameTracker();
    private final IntObjectMap<GrpcCall> calls = new IntObjectHashMap<>();
    private final AtomicLong unsentBytes = new AtomicLong();

    private volatile @Nullable ChannelHandlerContext context;
    private volatile int callCount;
    private @Nullable Future<?> deadlineChecks;
    private @Nullable CallAdmissions admissions;
    private long chargedBytes;
    private long frameStartNanos;
    private long lastReadNanos;
    private boolean frameCompleted;
    private boolean pingSent;
    private boolean flushScheduled;

    GrpcConnectionHandler(
            Http2ConnectionDecoder decoder,
            Http2ConnectionEncoder encoder,
            Http2Settings settings,
            GrpcTransport transport,
            ClientConnection client,
            ConnectionAuthenticator authenticator) {
        super(decoder, encoder, settings);
        this.transport = transport;
        this.client = client;
        this.authenticator = authenticator;
        this.account = client.receiveMemory()
                .open(
                        client::memoryHolder,
                        () -> client.close(
                                CloseCause.MEMORY_LIMIT,
                                "receive_bytes is full, and it has waited longest for a frame"));
        decoder.frameListener(new FrameListener());
        connection().addListener(new Http2ConnectionAdapter() {
            @Override
            public void onStreamClosed(Http2Stream stream) {
                removeCall(stream.id());
            }
        });
    }

    /** Thread-safe. */
    ClientConnection client() {
        return client;
    }

    CallAdmissions admissions() {
        return Objects.requireNonNull(admissions);
    }

    ConnectionAuthenticator authenticator() {
        return authenticator;
    }

    /** Thread-safe. */
    int callCount() {
        return callCount;
    }

    /** Returns the counter of the response bytes that all calls have not yet written to the socket. Thread-safe. */
    AtomicLong unsentBytes() {
        return unsentBytes;
    }

    /** Thread-safe. */
    ChannelHandlerContext context() {
        return Objects.requireNonNull(context);
    }

    /** Runs a task on the event loop, at once if possible. Thread-safe. */
    void execute(Runnable task) {
        EventLoops.run(context().executor(), task);
    }

    /** Queues a task for the event loop, so that it never runs inside the codec. Thread-safe. */
    void executeLater(Runnable task) {
        try {
            context().executor().execute(task);
        } catch (RejectedExecutionException e) {
            // The loop has shut down and has closed the connection.
        }
    }

    /** Sends GOAWAY, and closes the connection after its last call. Thread-safe. */
    void drain() {
        execute(() -> {
            var _ = context().channel().close();
        });
    }

    long nowNanos() {
        return context().executor().ticker().nanoTime();
    }

    /** Flushes after the tasks that are already queued, so that their responses share a system call. */
    void flushSoon() {
        if (!flushScheduled && context().channel().isActive()) {
            flushScheduled = true;
            executeLater(() -> {
                flushScheduled = false;
                flush(context());
                if (waitingOutputBytes() > 0) {
                    updateAccount();
                }
            });
        }
    }

    /**
     * Lowers the high water mark to 64 KiB while receive memory is scarce. Otherwise the waiting output of slow consumers
     * would fill the pool, which would then evict their connections.
     */
    @Override
    public void flush(ChannelHandlerContext current) {
        // If the mark fell below the waiting bytes, the channel would accept nothing but still count as writable.
        // No event would then resume the responses when the socket has drained.
        if (waitingOutputBytes() == 0) {
            boolean isScarce = client.receiveMemory().isScarce();
            current.channel().config().setWriteBufferWaterMark(isScarce ? WriteBufferWaterMark.DEFAULT : LARGE_WRITES);
        }
        super.flush(current);
    }

    /** Returns the bytes of frames that the socket has not accepted, apart from a small allowance. */
    private long waitingOutputBytes() {
        Channel channel = context().channel();
        if (!channel.isWritable()) {
            return channel.bytesBeforeWritable();
        }
        long waitingBytes = channel.config().getWriteBufferHighWaterMark() + 1 - channel.bytesBeforeUnwritable();
        return Math.max(0, waitingBytes - WriteBufferWaterMark.DEFAULT.high());
    }

    @Override
    public void handlerAdded(ChannelHandlerContext added) throws Exception {
        context = added;
        added.channel().config().setMessageSizeEstimator(FileSliceRegion.SIZE_ESTIMATOR);

        admissions = new CallAdmissions(added.channel(), client.receiveMemory());
        super.handlerAdded(added);
        connection()
                .local()
                .flowController()
                .incrementWindowSize(
                        connection().connectionStream(),
                        GrpcConnectionHandlerBuilder.CONNECTION_WINDOW_BYTES - Http2CodecUtil.DEFAULT_WINDOW_SIZE);
        long periodNanos =
                Math.min(client.receiveTimeout().toNanos(), PING_AFTER.toNanos()) / CHECKS_PER_RECEIVE_TIMEOUT;
        deadlineChecks = PeriodicTask.closing(added.channel(), () -> checkDeadlines(periodNanos))
                .start(added.executor(), Duration.ofNanos(periodNanos));
    }

    @Override
    protected void handlerRemoved0(ChannelHandlerContext removed) throws Exception {
        if (deadlineChecks != null) {
            deadlineChecks.cancel(false);
        }
        account.close();
        super.handlerRemoved0(removed);
    }

    @Override
    public void channelRead(ChannelHandlerContext current, Object message) throws Exception {
        lastReadNanos = nowNanos();
        pingSent = false;
        boolean wasBetweenFrames = frames.unfinishedBytes() == 0;
        ByteBuf input = (ByteBuf) message;
        int missingBytes = frames.missingBytes();
        if (frames.observe(input) || wasBetweenFrames) {
            frameStartNanos = lastReadNanos;
            frameCompleted = true;
        }
        if (internalBuffer().isReadable() && missingBytes > 0 && missingBytes < input.readableBytes()) {
            // The codec appends input to an unfinished frame by copying, so it first gets only the rest of that frame.
            try {
                super.channelRead(current, input.readRetainedSlice(missingBytes));
            } catch (Exception e) {
                input.release();
                throw e;
            }
        }
        super.channelRead(current, input);
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext current) throws Exception {
        super.channelReadComplete(current);
        ByteBuf unparsed = internalBuffer();
        if (admissions().isPaused() && unparsed.isReadable() && unparsed.refCnt() == 1) {
            // The codec would keep its largest read buffer during the whole wait.
            unparsed.discardReadBytes().capacity(unparsed.readableBytes());
        }
        updateAccount();
    }

    /** Charges the buffers of an unfinished frame or header block, and the frames that the socket has not accepted. */
    private void updateAccount() {
        if (!context().channel().isActive()) {
            return;
        }
        long bytes = frames.unfinishedBytes() + internalBuffer().capacity() + waitingOutputBytes();
        long change = bytes - chargedBytes;
        chargedBytes = bytes;
        if (change < 0 || (frameCompleted && bytes > 0 && context().channel().isWritable())) {
            account.release(Math.max(0, -change)); // also makes the connection the last candidate for eviction
        }
        frameCompleted = false;
        if (change > 0) {
            account.charge(change);
        }
    }

    private void checkDeadlines(long periodNanos) {
        long now = nowNanos();
        if (admissions().isPaused()) { // The client is not at fault while the broker does not read.
            frameStartNanos += periodNanos;
            lastReadNanos = now;
        }
        if (frames.unfinishedBytes() > 0
                && now - frameStartNanos >= client.receiveTimeout().toNanos()) {
            client.close(
                    CloseCause.RECEIVE_TIMEOUT,
                    "an HTTP/2 frame or header block was not completed within "
                            + client.receiveTimeout().toMillis() + " ms (millrace.client.receive-timeout)");
            return;
        }
        if (!calls.isEmpty()) {
            List.copyOf(calls.values()).forEach(call -> call.checkDeadlines(now, periodNanos));
            checkLiveness(now - lastReadNanos);
        }
        updateAccount();
    }

    private void checkLiveness(long silentNanos) {
        if (pingSent && silentNanos >= 2 * PING_AFTER.toNanos()) {
            client.close(CloseCause.RECEIVE_TIMEOUT, "it did not acknowledge an HTTP/2 ping");
        } else if (!pingSent && silentNanos >= PING_AFTER.toNanos()) {
            pingSent = true;
            var _ = encoder().writePing(context(), false, 0, context().newPromise());
            flushSoon();
        }
    }

    @Override
    protected void onStreamError(
            ChannelHandlerContext current, boolean outbound, Throwable cause, Http2Exception.StreamException error) {
        // Frames that were in flight when the broker ended a call need no further reset (RFC 9113, section 5.1).
        if (error.error() != Http2Error.STREAM_CLOSED || connection().stream(error.streamId()) != null) {
            super.onStreamError(current, outbound, cause, error);
        }
    }

    @Override
    protected void onConnectionError(
            ChannelHandlerContext current, boolean outbound, Throwable cause, @Nullable Http2Exception error) {
        if (error == null || !current.channel().isActive()) {
            closeAfterFailure(cause);
            return;
        }
        var _ = goAway(
                current,
                connection().remote().lastStreamCreated(),
                error.error().code(),
                Http2CodecUtil.toByteBuf(current, error),
                current.newPromise());
        client.close(
                CloseCause.PROTOCOL_ERROR, "HTTP/2 " + error.error() + ": " + ClientText.escape(error.getMessage()));
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext current, Throwable cause) {
        onError(current, false, cause);
    }

    private void closeAfterFailure(Throwable cause) {
        if (cause instanceof IOException || !context().channel().isActive()) {
            var _ = context().close(); // the client has disconnected
        } else {
            LOG.log(Level.ERROR, "Unexpected failure on the gRPC connection from {}", client.id(), cause);
            client.close(CloseCause.INTERNAL_ERROR, cause.getClass().getName());
        }
    }

    /**
     * Ends all calls of a closed connection. Netty reports their end in a later task. Until then they would count
     * against the port's limit, and further connections would be closed needlessly.
     */
    void endCalls() {
        List.copyOf(calls.keySet()).forEach(this::removeCall);
    }

    private void removeCall(int streamId) {
        GrpcCall call = calls.remove(streamId);
        if (call != null) {
            callCount = calls.size();
            transport.onCallClosed();
            call.onStreamClosed();
        }
    }

    private final class FrameListener extends Http2FrameAdapter {
        @Override
        public void onSettingsRead(ChannelHandlerContext current, Http2Settings settings) {
            // With security, the first authenticated call completes the handshake.
            if (authenticator.isTrusted()) {
                client.handshakeCompleted();
            }
        }

        @Override
        public void onHeadersRead(
                ChannelHandlerContext current,
                int streamId,
                Http2Headers headers,
                int streamDependency,
                short weight,
                boolean exclusive,
                int padding,
                boolean endOfStream) {
            GrpcCall call = calls.get(streamId);
            if (call == null && current.channel().isActive()) {
                call = new GrpcCall(GrpcConnectionHandler.this, connection().stream(streamId), transport);
                calls.put(streamId, call);
                callCount = calls.size();
                transport.onCallOpened();
                call.start(headers);
            }
            if (call != null && endOfStream) {
                call.onEndOfRequest();
            }
        }

        @Override
        public int onDataRead(
                ChannelHandlerContext current, int streamId, ByteBuf data, int padding, boolean endOfStream)
                throws Http2Exception {
            GrpcCall call = calls.get(streamId);
            if (call == null) {
                return data.readableBytes() + padding;
            }
            int returnedBytes = call.onData(data) + padding;
            if (endOfStream) {
                call.onEndOfRequest();
            }
            return returnedBytes;
        }
    }
}
