package io.millrace.partition.raft.transport;

import io.millrace.protocol.net.ChannelHandler;
import io.millrace.protocol.net.EventLoop;
import io.millrace.protocol.net.FrameWriter;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.SocketChannel;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * A connection on which this broker sends frames to another one. The sending thread writes to the socket itself,
 * together with any frames that other threads queued in the meantime. When the socket buffer is full, the event loop
 * continues the write.
 *
 * <p>A frame is dropped if the queue is full. Raft treats that as network loss and retransmits.
 */
final class OutboundConnection implements ChannelHandler {
    private static final long NO_PING_PENDING = Long.MIN_VALUE;

    private final SocketChannel channel;
    private final SelectionKey key;
    private final Handshake handshake;
    private final long queueBytesMax;
    private final Runnable onDrop;
    private final FrameWriter writer;
    private final AtomicLong framesSent = new AtomicLong();
    /** The next three fields are confined to the event loop. */
    private long framesSentAtLastPing;

    private long progressSeen;
    private long pingSentMillis;

    /** True once the peer has acknowledged the handshake. */
    private volatile boolean established;

    /**
     * Starts connecting.
     *
     * @param channel a non-blocking channel
     * @param from the local address, or null to let the operating system choose
     * @param onDrop called for each frame that is dropped because the queue is full
     * @throws IOException if the connection attempt cannot be started
     */
    OutboundConnection(
            SocketChannel channel,
            EventLoop loop,
            @Nullable InetSocketAddress from,
            InetSocketAddress to,
            Handshake handshake,
            long queueBytesMax,
            Runnable onDrop,
            long nowMillis)
            throws IOException {
        this.channel = channel;
        this.handshake = handshake;
        this.queueBytesMax = queueBytesMax;
        this.onDrop = onDrop;
        this.pingSentMillis = nowMillis;
        channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
        channel.bind(from);
        channel.connect(to);
        this.key = loop.register(channel, SelectionKey.OP_CONNECT, this);
        this.writer = new FrameWriter(channel, key, this);
    }

    /**
     * Sends a frame without blocking. Thread-safe.
     *
     * @param message buffers that are read later
     * @return false if the connection is closed
     */
    boolean send(List<ByteBuffer> message) {
        if (!isEstablished()) {
            return false;
        }
        if (writer.queuedBytes() > queueBytesMax) {
            onDrop.run();
        } else {
            framesSent.incrementAndGet();
            writer.send(message);
        }
        return true;
    }

    /** This method and the following ones run on the event loop. */
    @Override
    public void onReady() throws IOException {
        if (key.isConnectable()) {
            channel.finishConnect();
            key.interestOps(SelectionKey.OP_READ);
            writer.send(List.of(handshake.toFrame()));
        }
        if (key.isValid() && key.isWritable()) {
            writer.onWritable();
        }
        if (key.isValid() && key.isReadable()) {
            ByteBuffer acks = ByteBuffer.allocate(64);
            if (channel.read(acks) < 0) {
                close();
                return;
            }
            pingSentMillis = NO_PING_PENDING;
            established = true;
        }
    }

    /**
     * Pings the peer if any frame was sent since the last ping.
     *
     * @return whether a ping has gone unacknowledged for longer than the timeout, so that the connection should be
     *     closed
     */
    boolean pingAndCheckTimeout(long nowMillis, long timeoutMillis) {
        if (pingSentMillis != NO_PING_PENDING) {
            if (writer.queuedBytes() > 0 && writer.progress() != progressSeen) {
                // the ping is still queued behind other data, but the queue is draining
                progressSeen = writer.progress();
                pingSentMillis = nowMillis;
            }
            return nowMillis - pingSentMillis > timeoutMillis;
        }
        if (framesSent.get() != framesSentAtLastPing) {
            pingSentMillis = nowMillis;
            progressSeen = writer.progress();
            writer.send(List.of());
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

    @Override
    public void close() {
        ChannelHandler.closeQuietly(channel);
        key.selector().wakeup();
    }
}
