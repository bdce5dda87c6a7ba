package io.millrace.partition.raft.transport;

import io.millrace.partition.net.EventLoops;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.ReferenceCountUtil;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A connection on which this broker sends frames to another one.
 *
 * <p>Any thread may queue a frame, which refers to its payloads without copying them. The event loop copies queued
 * frames into direct buffers, but only while the socket accepts data. Many small frames therefore share one write, and
 * a slow peer holds little direct memory.
 *
 * <p>With TLS, the buffers are on the heap, where the JDK encrypts fastest, and they fill whole TLS records. Nothing is
 * sent before the certificate has proved that the other side is the expected broker.
 *
 * <p>A frame is dropped if the queue is full. Raft treats that as network loss and retransmits.
 */
final class OutboundConnection extends ChannelInboundHandlerAdapter {
    private static final Logger LOG = LoggerFactory.getLogger(OutboundConnection.class);
    private static final long NO_PING_PENDING = Long.MIN_VALUE;
    private static final int WRITE_BYTES_MAX = 128 * 1024;
    /** Limits how long one connection can occupy the event loop. */
    private static final int CONSECUTIVE_WRITES_MAX = 8;

    private final Channel channel;
    private final Handshake handshake;
    private final int brokerId;
    private final @Nullable PeerTlsHandler tls;
    private final long queueBytesMax;
    private final PeerRejections rejections;
    private final Runnable onDrop;
    /** The parts of each frame, starting with its length. */
    private final Queue<ByteBuffer[]> queue = new ConcurrentLinkedQueue<>();
    /** Incremented after a frame is queued, so the queue always holds at least this many bytes. */
    private final AtomicLong queuedBytes = new AtomicLong();

    private final AtomicBoolean writeScheduled = new AtomicBoolean();
    private final AtomicLong framesSent = new AtomicLong();
    /** True once the peer has acknowledged the handshake. */
    private volatile boolean established;

    // Confined to the event loop
    private boolean handshakeSent;
    private int nextPart;
    private long writes;
    private long writesSeen;
    private long framesSentAtLastPing;
    private long pingSentMillis;

    /**
     * Creates the handler.
     *
     * @param channel a channel whose pipeline already has its {@link PeerTlsHandler}, if it uses TLS
     * @param brokerId the id of the receiver
     * @param onDrop called for each frame that is dropped because the queue is full
     */
    OutboundConnection(
            Channel channel,
            Handshake handshake,
            int brokerId,
            long queueBytesMax,
            PeerRejections rejections,
            Runnable onDrop,
            long nowMillis) {
        this.channel = channel;
        this.handshake = handshake;
        this.brokerId = brokerId;
        this.tls = channel.pipeline().get(PeerTlsHandler.class);
        this.queueBytesMax = queueBytesMax;
        this.rejections = rejections;
        this.onDrop = onDrop;
        this.pingSentMillis = nowMillis;
    }

    /**
     * Sends a frame without blocking. Thread-safe.
     *
     * @param message heap buffers that are read later
     * @return false if the connection is closed
     */
    boolean send(List<ByteBuffer> message) {
        if (!isEstablished()) {
            return false;
        }
        if (queuedBytes.get() > queueBytesMax) {
            onDrop.run();
        } else {
            framesSent.incrementAndGet();
            enqueue(message);
        }
        return true;
    }

    private void enqueue(List<ByteBuffer> message) {
        ByteBuffer[] parts = new ByteBuffer[1 + message.size()];
        int bytes = 0;
        for (int i = 0; i < message.size(); i++) {
            parts[i + 1] = message.get(i);
            bytes += message.get(i).remaining();
        }
        parts[0] = ByteBuffer.allocate(Integer.BYTES).putInt(0, bytes);
        queue.add(parts);
        queuedBytes.addAndGet(Integer.BYTES + (long) bytes);
        scheduleWrite();
    }

    private void scheduleWrite() {
        if (writeScheduled.compareAndSet(false, true)) {
            EventLoops.submit(channel.eventLoop(), this::writeQueued);
        }
    }

    private void writeQueued() {
        writeScheduled.set(false);
        for (int left = CONSECUTIVE_WRITES_MAX; queuedBytes.get() > 0 && channel.isWritable(); left--) {
            if (left == 0) {
                scheduleWrite();
                return;
            }
            int bytes = (int) Math.min(queuedBytes.get(), WRITE_BYTES_MAX);
            ByteBuf buffer = tls == null
                    ? channel.alloc().directBuffer(bytes, bytes)
                    : channel.alloc().heapBuffer(bytes, bytes);
            fill(buffer);
            queuedBytes.addAndGet(-bytes);
            writes++;
            var unused = channel.writeAndFlush(buffer, channel.voidPromise());
        }
    }

    private void fill(ByteBuf buffer) {
        while (buffer.isWritable()) {
            ByteBuffer[] parts = queue.element();
            for (; nextPart < parts.length; nextPart++) {
                ByteBuffer part = parts[nextPart];
                int bytes = Math.min(part.remaining(), buffer.writableBytes());
                buffer.writeBytes(part.array(), part.arrayOffset() + part.position(), bytes);
                part.position(part.position() + bytes);
                if (part.hasRemaining()) {
                    return;
                }
            }
            queue.remove();
            nextPart = 0;
        }
    }

    @Override
    public void channelActive(ChannelHandlerContext ctx) {
        if (tls == null) {
            sendHandshake();
        }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
        if (tls == null || handshakeSent || !(event instanceof SslHandshakeCompletionEvent done)) {
            return;
        }
        if (done.isSuccess()) {
            try {
                tls.requireCertificateOf(brokerId);
                sendHandshake();
            } catch (IllegalArgumentException e) {
                rejections.onUntrustedReceiver(handshake.to(), String.valueOf(e.getMessage()));
                close();
            }
        } else if (done.cause() instanceof SSLException failure) {
            rejections.onUntrustedReceiver(handshake.to(), PeerTlsHandler.describe(failure));
            close();
        }
    }

    private void sendHandshake() {
        handshakeSent = true;
        enqueue(List.of(handshake.toFrame()));
    }

    /** Any byte from the peer acknowledges the handshake or a ping. */
    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
        ReferenceCountUtil.release(message);
        if (handshakeSent) {
            pingSentMillis = NO_PING_PENDING;
            established = true;
        }
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext ctx) {
        if (channel.isWritable() && queuedBytes.get() > 0) {
            scheduleWrite();
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        LOG.debug("Closing the connection to {} after an error", handshake.to(), cause);
        close();
    }

    /**
     * Pings the peer if any frame was sent since the last ping. Must be called on the event loop.
     *
     * @return whether a ping has gone unacknowledged for longer than the timeout, so that the connection should be
     *     closed
     */
    boolean pingAndCheckTimeout(long nowMillis, long timeoutMillis) {
        if (pingSentMillis != NO_PING_PENDING) {
            if (queuedBytes.get() > 0 && writes != writesSeen) {
                // The ping may still be queued behind other data, but the queue is draining.
                writesSeen = writes;
                pingSentMillis = nowMillis;
            }
            return nowMillis - pingSentMillis > timeoutMillis;
        }
        if (framesSent.get() != framesSentAtLastPing) {
            pingSentMillis = nowMillis;
            writesSeen = writes;
            enqueue(List.of());
            framesSentAtLastPing = framesSent.get();
        }
        return false;
    }

    boolean isEstablished() {
        return established && channel.isOpen();
    }

    boolean isOpen() {
        return channel.isOpen();
    }

    /** Thread-safe. */
    void close() {
        established = false;
        if (channel.isOpen()) {
            var unused = channel.close();
        }
    }
}
