package io.millrace.broker.listener.stream;

import io.millrace.protocol.net.ChannelHandler;
import io.millrace.protocol.net.EventLoop;
import io.millrace.protocol.net.FrameAssembler;
import io.millrace.protocol.net.FrameHandler;
import io.millrace.protocol.net.FrameWriter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The server side of one native client connection. Unless noted otherwise, methods run on the event loop thread. */
final class NativeClientConnection implements ChannelHandler, FrameHandler {
    private static final Logger LOG = LoggerFactory.getLogger(NativeClientConnection.class);

    private static final int METHOD_BYTES_MAX = 100;
    /** The stall timeout, which matches Akka gRPC's idle timeout. */
    private static final long STALL_TIMEOUT_MILLIS = 300_000;

    private final SocketChannel channel;
    private final EventLoop loop;
    private final SelectionKey key;
    private final NativeService service;
    private final Executor executor;
    private final int requestsMax;
    private final String identity;
    private final ByteBuffer incoming;
    private final Consumer<NativeClientConnection> onClose;

    private final FrameAssembler frames = new FrameAssembler(this);
    private final FrameWriter writer;
    private volatile NativeService.@Nullable Session session;

    private final Queue<ByteBuffer> requestQueue = new ConcurrentLinkedQueue<>();
    /**
     * The number of arrivals since the queue was last drained. The thread that raises it to 1 starts draining, which
     * continues until it is 0 again.
     */
    private final AtomicInteger arrivals = new AtomicInteger();

    /** The number of requests whose responses have not been written to the socket yet. */
    private final AtomicInteger inFlight = new AtomicInteger();

    private final StallDetector requestStall = new StallDetector(STALL_TIMEOUT_MILLIS);
    private final StallDetector responseStall = new StallDetector(STALL_TIMEOUT_MILLIS);
    private volatile boolean stopping;
    /** Whether the output has been shut down. */
    private boolean finished;

    private final AtomicBoolean closed = new AtomicBoolean();

    /**
     * Registers a connection with the event loop.
     *
     * @param requestsMax the maximum number of requests in flight; further ones wait in the client
     * @param identity this broker's identity, which is sent in the handshake response
     */
    NativeClientConnection(
            SocketChannel channel,
            EventLoop loop,
            NativeService service,
            Executor executor,
            int requestsMax,
            String identity,
            Consumer<NativeClientConnection> onClose)
            throws IOException {
        this.channel = channel;
        this.loop = loop;
        this.service = service;
        this.executor = executor;
        this.requestsMax = requestsMax;
        this.identity = identity;
        this.incoming = loop.readBuffer();
        this.onClose = onClose;
        this.key = loop.register(channel, SelectionKey.OP_READ, this);
        this.writer = new FrameWriter(channel, key, this);
    }

    @Override
    public void onReady() throws IOException {
        if (key.isWritable()) {
            writer.onWritable();
        }
        if (key.isValid() && key.isReadable() && !frames.readFrom(channel, incoming)) {
            close();
        }
    }

    // Requests.

    @Override
    public boolean onFrameStart(int bytes) {
        NativeService.Session current = session;
        if (current == null && bytes > METHOD_BYTES_MAX) {
            throw new IllegalArgumentException("invalid handshake; the peer is not a Millrace client");
        }
        return current == null || (!finished && current.admits(bytes));
    }

    @Override
    public void onFrame(ByteBuffer frame) {
        if (session == null) {
            handshake(StandardCharsets.UTF_8.decode(frame).toString());
        } else if (!finished) {
            requestQueue.add(frame);
            pauseIfAtLimit();
            if (arrivals.getAndIncrement() == 0) {
                executor.execute(this::dispatchRequests);
            }
        }
    }

    @Override
    public void onFrameSkipped(ByteBuffer start, int bytes) {
        NativeService.Session current = session;
        if (current != null && !finished) {
            pauseIfAtLimit();
            send(current.rejection(start));
        }
    }

    private void handshake(String method) {
        NativeService.Session opened =
                service.open(method, String.valueOf(channel.socket().getRemoteSocketAddress()));
        if (opened == null) {
            throw new IllegalArgumentException("unknown method '" + method + "'");
        }
        session = opened;
        writer.send(List.of(StandardCharsets.UTF_8.encode(identity)));
    }

    private void pauseIfAtLimit() {
        if (inFlight.incrementAndGet() >= requestsMax) {
            key.interestOpsAnd(~SelectionKey.OP_READ);
            if (inFlight.get() < requestsMax) {
                resume(); // a concurrent response may have resumed reading before the pause
            }
        }
    }

    /** Resumes reading. Thread-safe. */
    private void resume() {
        if (key.isValid()) {
            key.interestOpsOr(SelectionKey.OP_READ);
            key.selector().wakeup();
        }
    }

    /** Dispatches the queued requests. Runs on one thread at a time. */
    private void dispatchRequests() {
        NativeService.Session current = session;
        int seen = arrivals.get();
        try {
            while (current != null && seen != 0) {
                for (ByteBuffer request = requestQueue.poll(); request != null; request = requestQueue.poll()) {
                    var unused = current.handle(request).thenAccept(this::send).exceptionally(this::onRequestFailed);
                }
                seen = arrivals.addAndGet(-seen);
            }
        } catch (RuntimeException e) {
            LOG.debug("Closing a client connection", e);
            close();
        }
    }

    /** Closes the connection, because the client would otherwise wait forever for the response. */
    private @Nullable Void onRequestFailed(Throwable thrown) {
        LOG.warn("Closing a client connection because a request failed unexpectedly", thrown);
        close();
        return null;
    }

    // Responses.

    /** Sends a response. Thread-safe. */
    private void send(NativeService.Reply reply) {
        writer.add(reply.message(), reply.tail(), () -> {
            reply.onSent().run();
            onResponseSent();
        });
        writer.flush();
    }

    private void onResponseSent() {
        int remaining = inFlight.decrementAndGet();
        if (remaining == requestsMax - 1) {
            resume();
        }
        if (stopping && remaining == 0) {
            loop.execute(this::finishIfDrained);
        }
    }

    // Shutdown.

    /** Closes the connection if the client has stalled. Called periodically. */
    void closeIfStalled(long nowMillis) {
        boolean expectsInput = session == null || frames.hasPartialFrame();
        if (requestStall.isStalled(expectsInput && isReading(), frames.consumedBytes(), nowMillis)) {
            LOG.info(
                    "Closing a client connection: an incomplete request made no progress for {} ms",
                    STALL_TIMEOUT_MILLIS);
            close();
        } else if (responseStall.isStalled(writer.queuedBytes() > 0, writer.progress(), nowMillis)) {
            LOG.info(
                    "Closing a client connection: the client has not read any responses for {} ms",
                    STALL_TIMEOUT_MILLIS);
            close();
        }
    }

    private boolean isReading() {
        return key.isValid() && (key.interestOps() & SelectionKey.OP_READ) != 0;
    }

    /**
     * Rejects further requests and ends the connection. If the session drains on shutdown, the responses to the
     * requests in flight are sent first.
     */
    void stop() {
        NativeService.Session current = session;
        stopping = true;
        if (current != null) {
            current.stop();
        }
        if (current == null || !current.drainsOnShutdown()) {
            finish();
        } else {
            finishIfDrained();
        }
    }

    private void finishIfDrained() {
        if (inFlight.get() == 0) {
            finish();
        }
    }

    /**
     * Shuts down the output only, and lets the client close the connection. A full close could discard the last
     * responses.
     */
    private void finish() {
        finished = true;
        try {
            channel.shutdownOutput();
        } catch (IOException e) {
            close();
        }
    }

    /** Closes the connection. Thread-safe. */
    @Override
    public void close() {
        ChannelHandler.closeQuietly(channel);
        key.selector().wakeup();
        NativeService.Session current = session;
        if (!closed.getAndSet(true)) {
            if (current != null) {
                current.close();
            }
            onClose.accept(this);
        }
    }
}
