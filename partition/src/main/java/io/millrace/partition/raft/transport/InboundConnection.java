package io.millrace.partition.raft.transport;

import io.millrace.partition.net.FrameRejectedException;
import io.millrace.partition.raft.routing.GroupKey;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.DecoderException;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import java.io.IOException;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.util.OptionalInt;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/** A connection on which another broker sends frames to this one. Confined to the event loop, unless noted. */
final class InboundConnection extends ChannelInboundHandlerAdapter {
    /** Callbacks from the connection to its owner. */
    interface Listener {
        /**
         * Returns the broker id of the sender, or empty to reject the connection.
         *
         * @throws IllegalArgumentException if the sender has another broker's certificate
         */
        OptionalInt onHandshake(InboundConnection connection, Handshake handshake);

        /** Called for each frame that is dropped because too many bytes wait for the local members. */
        void onFrameDropped();

        /** @param closedByPeer whether the other side closed or reset the connection */
        void onClosed(InboundConnection connection, boolean closedByPeer);
    }

    /** The frame size limit until the handshake is complete. */
    static final int HANDSHAKE_BYTES_MAX = 4_096;

    private static final int GROUP_KEY_BYTES = Long.BYTES + Integer.BYTES;

    private final Channel channel;
    private final SocketAddress remote;
    private final ReceiverRegistry receivers;
    private final PeerRejections rejections;
    private final Listener listener;
    private @Nullable String peer;
    private int brokerId;
    private volatile boolean closedLocally;

    InboundConnection(Channel channel, ReceiverRegistry receivers, PeerRejections rejections, Listener listener) {
        this.channel = channel;
        this.remote = channel.remoteAddress();
        this.receivers = receivers;
        this.rejections = rejections;
        this.listener = listener;
    }

    /** Returns the Akka address of the sender, or null until the handshake is accepted. */
    @Nullable String peer() {
        return peer;
    }

    SocketAddress remote() {
        return remote;
    }

    /** See {@link PeerTlsHandler#requireCertificateOf}. The connection must use TLS. */
    void requireCertificateOf(int brokerId) {
        channel.pipeline().get(PeerTlsHandler.class).requireCertificateOf(brokerId);
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
        if (event instanceof SslHandshakeCompletionEvent done && done.cause() instanceof SSLException failure) {
            reject(PeerTlsHandler.describe(failure));
        }
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
        ByteBuffer frame = (ByteBuffer) message;
        String sender = peer;
        if (sender == null) {
            onHandshake(Handshake.parse(frame));
        } else if (!frame.hasRemaining()) {
            acknowledge();
        } else if (frame.remaining() < GROUP_KEY_BYTES) {
            reject("Frame of " + frame.remaining() + " bytes is too short to name a partition");
        } else {
            deliver(sender, new GroupKey(frame.getLong(), frame.getInt()), frame.slice());
        }
    }

    private void onHandshake(Handshake handshake) {
        OptionalInt accepted = listener.onHandshake(this, handshake);
        if (accepted.isEmpty()) {
            rejections.onUnknownPeer(remote, handshake);
            close();
            return;
        }
        peer = handshake.from();
        brokerId = accepted.getAsInt();
        acknowledge();
    }

    private void deliver(String sender, GroupKey group, ByteBuffer bytes) {
        ReceiverRegistry.Registration member = receivers.find(group);
        if (member == null) {
            return; // The sender gets no response, and then starts the member through Akka.
        }
        if (member.tryAcquire(bytes.capacity())) {
            member.receiver.onFrame(new QueuedFrame(sender, brokerId, bytes, member, this));
        } else {
            listener.onFrameDropped();
        }
    }

    /** A broker has at most one ping in flight, so only a sender that never reads can fill the socket buffer. */
    private void acknowledge() {
        if (channel.isWritable()) {
            var unused = channel.writeAndFlush(Unpooled.wrappedBuffer(new byte[1]), channel.voidPromise());
        } else {
            reject("The peer sends pings but does not read the responses");
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
        if ((cause instanceof DecoderException ? cause.getCause() : cause) instanceof SSLException failure) {
            reject(PeerTlsHandler.describe(failure));
        } else if (cause instanceof IOException && !(cause instanceof FrameRejectedException)) {
            // A process that is killed with unread data resets its connections instead of closing them.
            var unused = ctx.close();
        } else {
            reject(cause.getMessage() == null ? cause.toString() : cause.getMessage());
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext ctx) {
        listener.onClosed(this, !closedLocally);
    }

    void reject(String problem) {
        if (!closedLocally) {
            rejections.onInvalidConnection(remote, problem);
            close();
        }
    }

    /** Thread-safe. */
    void close() {
        closedLocally = true;
        if (channel.isOpen()) {
            var unused = channel.close();
        }
    }

    private record QueuedFrame(
            String peer,
            int brokerId,
            ByteBuffer bytes,
            ReceiverRegistry.Registration member,
            InboundConnection connection)
            implements InboundFrame {
        @Override
        public void release() {
            member.release(bytes.capacity());
        }

        @Override
        public void reject(String problem) {
            connection.rejections.onInvalidMessage(peer + " at " + connection.remote, problem);
            connection.close();
        }
    }
}
