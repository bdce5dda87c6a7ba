package io.millrace.broker.link;

import io.millrace.protocol.link.ChannelLoop;
import io.millrace.protocol.link.FrameAssembler;
import io.millrace.protocol.link.FrameTaker;
import io.millrace.protocol.link.FrameWriter;
import io.millrace.protocol.link.LinkChannel;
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
final class ClientLink implements LinkChannel, FrameTaker {
    private static final Logger LOG = LoggerFactory.getLogger(ClientLink.class);

    private static final int METHOD_BYTES_MAX = 100;
    /** The stall timeout, which matches Akka gRPC's idle timeout. */
    private static final long STALLED_MILLIS = 300_000;

    private final SocketChannel channel;
    private final ChannelLoop loop;
    private final SelectionKey key;
    private final LinkService service;
    private final Executor executor;
    private final int requestsMax;
    private final String identity;
    private final ByteBuffer incoming;
    private final Consumer<ClientLink> onEnd;

    private final FrameAssembler frames = new FrameAssembler(this);
    private final FrameWriter writer;
    private volatile LinkService.@Nullable Session session;

    private final Queue<ByteBuffer> arrived = new ConcurrentLinkedQueue<>();
    /**
     * The number of arrivals since the queue was last drained. The thread that raises it to 1 starts draining, which
     * continues until it is 0 again.
     */
    private final AtomicInteger arrivals = new AtomicInteger();

    /** The number of requests whose responses have not been written to the socket yet. */
    private final AtomicInteger open = new AtomicInteger();

    private final StallWatch requestWatch = new StallWatch(STALLED_MILLIS);
    private final StallWatch answerWatch = new StallWatch(STALLED_MILLIS);
    private volatile boolean stopping;
    /** Whether the output has been shut down. */
    private boolean finished;

    private final AtomicBoolean ended = new AtomicBoolean();

    /**
     * Registers a connection with the event loop.
     *
     * @param requestsMax the maximum number of requests in flight; further ones wait in the client
     * @param identity the identity of this broker
     */
    ClientLink(
            SocketChannel channel,
            ChannelLoop loop,
            LinkService service,
            Executor executor,
            int requestsMax,
            String identity,
            Consumer<ClientLink> onEnd)
            throws IOException {
        this.channel = channel;
        this.loop = loop;
        this.service = service;
        this.executor = executor;
        this.requestsMax = requestsMax;
        this.identity = identity;
        this.incoming = loop.incoming();
        this.onEnd = onEnd;
        this.key = loop.register(channel, SelectionKey.OP_READ, this);
        this.writer = new FrameWriter(channel, key, this);
    }

    @Override
    public void onReady() throws IOException {
        if (key.isWritable()) {
            writer.goOn();
        }
        if (key.isValid() && key.isReadable() && !frames.readFrom(channel, incoming)) {
            close();
        }
    }

    // Requests.

    @Override
    public boolean begins(int bytes) {
        LinkService.Session known = session;
        if (known == null && bytes > METHOD_BYTES_MAX) {
            throw new IllegalArgumentException("invalid handshake; the peer is not a Millrace client");
        }
        return known == null || (!finished && known.admits(bytes));
    }

    @Override
    public void complete(ByteBuffer frame) {
        if (session == null) {
            welcome(StandardCharsets.UTF_8.decode(frame).toString());
        } else if (!finished) {
            arrived.add(frame);
            pauseIfThereAreEnough();
            if (arrivals.getAndIncrement() == 0) {
                executor.execute(this::serve);
            }
        }
    }

    @Override
    public void skipped(ByteBuffer start, int bytes) {
        LinkService.Session known = session;
        if (known != null && !finished) {
            pauseIfThereAreEnough();
            send(known.refusal(start));
        }
    }

    private void welcome(String method) {
        LinkService.Session opened =
                service.open(method, String.valueOf(channel.socket().getRemoteSocketAddress()));
        if (opened == null) {
            throw new IllegalArgumentException("unknown method '" + method + "'");
        }
        session = opened;
        writer.send(List.of(StandardCharsets.UTF_8.encode(identity)));
    }

    private void pauseIfThereAreEnough() {
        if (open.incrementAndGet() >= requestsMax) {
            key.interestOpsAnd(~SelectionKey.OP_READ);
            if (open.get() < requestsMax) {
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
    private void serve() {
        LinkService.Session known = session;
        int seen = arrivals.get();
        try {
            while (known != null && seen != 0) {
                for (ByteBuffer request = arrived.poll(); request != null; request = arrived.poll()) {
                    var unused = known.answer(request).thenAccept(this::send).exceptionally(this::failed);
                }
                seen = arrivals.addAndGet(-seen);
            }
        } catch (RuntimeException e) {
            LOG.debug("Closing a client connection", e);
            close();
        }
    }

    /** Closes the connection, because the client would otherwise wait forever for the response. */
    private @Nullable Void failed(Throwable thrown) {
        LOG.warn("Closing a client connection because a request failed unexpectedly", thrown);
        close();
        return null;
    }

    // Responses.

    /** Sends a response. Thread-safe. */
    private void send(LinkService.Reply reply) {
        writer.add(reply.message(), reply.tail(), () -> {
            reply.taken().run();
            onTaken();
        });
        writer.flush();
    }

    private void onTaken() {
        int left = open.decrementAndGet();
        if (left == requestsMax - 1) {
            resume();
        }
        if (stopping && left == 0) {
            loop.execute(this::finishIfAllIsAnswered);
        }
    }

    // Shutdown.

    /** Closes the connection if the client has stalled. Called periodically. */
    void endIfStalled(long nowMillis) {
        boolean isToSay = session == null || frames.isWithinFrame();
        if (requestWatch.isStalled(isToSay && isReading(), frames.takenBytes(), nowMillis)) {
            LOG.info("Closing a client connection: an incomplete request made no progress for {} ms", STALLED_MILLIS);
            close();
        } else if (answerWatch.isStalled(writer.queuedBytes() > 0, writer.progress(), nowMillis)) {
            LOG.info("Closing a client connection: the client has not read any responses for {} ms", STALLED_MILLIS);
            close();
        }
    }

    private boolean isReading() {
        return key.isValid() && (key.interestOps() & SelectionKey.OP_READ) != 0;
    }

    /**
     * Rejects further requests, and ends the connection once the requests that must be drained have their responses.
     */
    void stop() {
        LinkService.Session known = session;
        stopping = true;
        if (known != null) {
            known.stop();
        }
        if (known == null || !known.isWorthWaitingFor()) {
            finish();
        } else {
            finishIfAllIsAnswered();
        }
    }

    private void finishIfAllIsAnswered() {
        if (open.get() == 0) {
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
        LinkChannel.closeQuietly(channel);
        key.selector().wakeup();
        LinkService.Session known = session;
        if (!ended.getAndSet(true)) {
            if (known != null) {
                known.end();
            }
            onEnd.accept(this);
        }
    }
}
