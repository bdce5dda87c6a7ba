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

/** One client's connection. What is not said otherwise is for the thread of all links. */
final class ClientLink implements LinkChannel, FrameTaker {
    private static final Logger LOG = LoggerFactory.getLogger(ClientLink.class);

    private static final int METHOD_BYTES_MAX = 100;
    /** As long as Akka gRPC waits for its clients. */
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
    /** How often something has arrived since it was 0. Who makes it 1 serves, until it is 0 again. */
    private final AtomicInteger arrivals = new AtomicInteger();

    /** Requests that have come, and whose answers the socket does not have yet. */
    private final AtomicInteger open = new AtomicInteger();

    private final StallWatch requestWatch = new StallWatch(STALLED_MILLIS);
    private final StallWatch answerWatch = new StallWatch(STALLED_MILLIS);
    private volatile boolean stopping;
    /** Nothing is said any more. */
    private boolean finished;

    private final AtomicBoolean ended = new AtomicBoolean();

    /**
     * @param requestsMax that are open; more wait in the client
     * @param identity of this broker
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

    // ------------------------------------------------------------------------------------------------------- requests

    @Override
    public boolean begins(int bytes) {
        LinkService.Session known = session;
        if (known == null && bytes > METHOD_BYTES_MAX) {
            throw new IllegalArgumentException("this is no client of Millrace");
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
            throw new IllegalArgumentException("there is no method '" + method + "'");
        }
        session = opened;
        writer.send(List.of(StandardCharsets.UTF_8.encode(identity)));
    }

    private void pauseIfThereAreEnough() {
        if (open.incrementAndGet() >= requestsMax) {
            key.interestOpsAnd(~SelectionKey.OP_READ);
            if (open.get() < requestsMax) {
                resume(); // whoever answered meanwhile may have been too early
            }
        }
    }

    /** For any thread. */
    private void resume() {
        if (key.isValid()) {
            key.interestOpsOr(SelectionKey.OP_READ);
            key.selector().wakeup();
        }
    }

    /** By one thread at a time. */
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
            LOG.debug("A client's connection ends", e);
            close();
        }
    }

    /** Without an answer its client would wait for nothing. */
    private @Nullable Void failed(Throwable thrown) {
        LOG.warn("A client's connection ends, since a request of it cannot be answered", thrown);
        close();
        return null;
    }

    // -------------------------------------------------------------------------------------------------------- answers

    /** For any thread. */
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

    // -------------------------------------------------------------------------------------------------------- the end

    /** Now and then. */
    void endIfStalled(long nowMillis) {
        boolean isToSay = session == null || frames.isWithinFrame();
        if (requestWatch.isStalled(isToSay && isReading(), frames.takenBytes(), nowMillis)) {
            LOG.info("A client's connection ends: it has sent no more of a request for {} ms", STALLED_MILLIS);
            close();
        } else if (answerWatch.isStalled(writer.queuedBytes() > 0, writer.progress(), nowMillis)) {
            LOG.info("A client's connection ends: it has taken no answers for {} ms", STALLED_MILLIS);
            close();
        }
    }

    private boolean isReading() {
        return key.isValid() && (key.interestOps() & SelectionKey.OP_READ) != 0;
    }

    /** Refuses more requests; ends when those that are worth it are answered. */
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

    /** The client closes the connection when it sees the end: if this side did, what it was told last might get lost. */
    private void finish() {
        finished = true;
        try {
            channel.shutdownOutput();
        } catch (IOException e) {
            close();
        }
    }

    /** For any thread. */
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
