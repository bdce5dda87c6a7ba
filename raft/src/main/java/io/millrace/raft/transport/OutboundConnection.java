package io.millrace.raft.transport;

import io.millrace.common.dispatch.TaskBatch;
import io.millrace.common.net.EventLoops;
import io.millrace.raft.routing.GroupKey;
import io.millrace.raft.routing.ReservedAddresses;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.ReferenceCountUtil;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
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
 * <p>With the JDK's TLS, the buffers are on the heap, where it encrypts fastest. They fill whole records. Nothing is
 * sent before the certificate has proved that the other side is the expected broker.
 *
 * <p>The peer responds with a {@link Heartbeat}, which must reach this handler as one buffer.
 */
final class OutboundConnection extends ChannelInboundHandlerAdapter {
    private static final Logger LOG = LoggerFactory.getLogger(OutboundConnection.class);
    private static final int WRITE_BYTES_MAX = 128 * 1024;
    /** Limits how long one connection can occupy the event loop. */
    private static final int CONSECUTIVE_WRITES_MAX = 8;

    private final Channel channel;
    private final Handshake handshake;
    private final OutboundLink link;

    private final @Nullable PeerTlsHandler tls;
    private final PeerRejections rejections;
    private final PeerMonitor monitor;
    private final SendQueue queue;
    private final Runnable scheduleWrite = this::scheduleWrite;
    private final AtomicBoolean writeScheduled = new AtomicBoolean();

    /** The last heartbeat, or null until the peer has accepted the handshake. */
    private volatile @Nullable Heartbeat heartbeat;

    private volatile long heardMillis;

    // Confined to the event loop
    private boolean handshakeSent;

    /** @param channel a channel whose pipeline already has its {@link PeerTlsHandler}, if it uses TLS */
    OutboundConnection(
            Channel channel,
            Handshake handshake,
            OutboundLink link,
            SendBudget budget,
            PeerRejections rejections,
            PeerMonitor monitor) {
        this.channel = channel;
        this.handshake = handshake;
        this.link = link;
        this.queue = new SendQueue(budget);
        this.tls = channel.pipeline().get(PeerTlsHandler.class);
        this.rejections = rejections;
        this.monitor = monitor;
        this.heardMillis = monitor.nowMillis();
        channel.closeFuture().addListener(closed -> {
            queue.close();
            link.close();
        });
    }

    /**
     * Returns whether a group's subqueue is within its own limit and {@linkplain SendQueue#admits the budget}.
     * Thread-safe.
     */
    boolean admits(GroupKey group, long subqueueBytesMax, boolean isBulk) {
        return queue.bytes(group) <= subqueueBytesMax && queue.admits(group, isBulk);
    }

    /** Thread-safe. */
    void onTick(boolean pings) {
        queue.onTick();
        if (pings) {
            ping();
        }
    }

    /** Queues a frame in this group's subqueue. The heap buffers are read later. Thread-safe. */
    void send(GroupKey group, List<ByteBuffer> frame) {
        queue.add(group, frame);
        TaskBatch.afterwards(scheduleWrite);
    }

    private void scheduleWrite() {
        if (writeScheduled.compareAndSet(false, true)) {
            EventLoops.submit(channel.eventLoop(), this::writeQueued);
        }
    }

    private void writeQueued() {
        writeScheduled.set(false);
        for (int left = CONSECUTIVE_WRITES_MAX; queue.bytes() > 0 && channel.isWritable(); left--) {
            if (left == 0) {
                scheduleWrite();
                return;
            }
            int bytes = (int) Math.min(queue.bytes(), WRITE_BYTES_MAX);
            ByteBuf buffer = tls == null || tls.isNative()
                    ? channel.alloc().directBuffer(bytes, bytes)
                    : channel.alloc().heapBuffer(bytes, bytes);
            queue.drainTo(buffer);
            var _ = channel.writeAndFlush(buffer, channel.voidPromise());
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
                tls.requireCertificateOf(handshake.to());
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
        send(ReservedAddresses.ACTORS, List.of(handshake.toFrame()));
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
        try {
            if (handshakeSent && channel.isOpen()) {
                Heartbeat received = Heartbeat.parse(((ByteBuf) message).nioBuffer(), heartbeat);
                // The first heartbeat establishes the link, on which an outdated broker must not send a vote.
                if (handshake.kind() == Handshake.Kind.MAIN && !monitor.checkAge(handshake.to(), received)) {
                    close();
                    return;
                }
                heardMillis = monitor.nowMillis();
                heartbeat = received;
                link.onHeartbeat(handshake.kind(), received);
            }
        } finally {
            ReferenceCountUtil.release(message);
        }
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext ctx) {
        if (channel.isWritable() && queue.bytes() > 0) {
            scheduleWrite();
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        LOG.debug("Closing the connection to broker {} after an error", handshake.to(), cause);
        close();
    }

    /** Sends an empty frame, unless other frames are waiting. Any bytes make the peer respond. */
    private void ping() {
        if (isAccepted() && queue.bytes() == 0) {
            send(ReservedAddresses.ACTORS, List.of());
        } else {
            scheduleWrite(); // The batch that queued the frames may be held up by a slow actor.
        }
    }

    /** Returns when the peer last responded, or when the connection was created, on the monitor's clock. */
    long heardMillis() {
        return heardMillis;
    }

    boolean isAccepted() {
        return heartbeat != null;
    }

    /** Thread-safe. */
    void close() {
        if (channel.isOpen()) {
            var _ = channel.close();
        }
    }
}
