package io.millrace.partition.raft.transport;

import io.millrace.partition.raft.routing.GroupKey;
import io.millrace.protocol.net.ChannelHandler;
import io.millrace.protocol.net.FrameAssembler;
import io.millrace.protocol.net.FrameHandler;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import org.jspecify.annotations.Nullable;

/** A connection on which another broker sends frames to this one. Confined to the event loop. */
final class InboundConnection implements ChannelHandler {
    /** Callbacks from the connection to its owner. */
    interface Listener {
        boolean accepts(Handshake handshake);

        /** Called when a peer's handshake has been accepted. */
        void onHandshake(InboundConnection connection, String peer);

        @Nullable FrameReceiver receiver(GroupKey group);

        /** Called when the peer closes the connection after a successful handshake. */
        void onDisconnected(InboundConnection connection, String peer);
    }

    /** Frame size limit until the handshake is complete. */
    private static final int HANDSHAKE_BYTES_MAX = 4_096;

    private final SocketChannel channel;
    /** The event loop's shared read buffer. */
    private final ByteBuffer incoming;

    private final FrameAssembler frames;
    private final Listener listener;
    private @Nullable String peer;

    InboundConnection(SocketChannel channel, ByteBuffer incoming, int frameBytesMax, Listener listener) {
        this.channel = channel;
        this.incoming = incoming;
        this.frames = new FrameAssembler(
                FrameHandler.withSizeLimit(() -> peer == null ? HANDSHAKE_BYTES_MAX : frameBytesMax, this::onFrame));
        this.listener = listener;
    }

    @Override
    public void onReady() {
        if (!frames.readFrom(channel, incoming)) {
            close();
            if (peer != null) {
                listener.onDisconnected(this, peer);
            }
        }
    }

    private void onFrame(ByteBuffer frame) {
        String sender = peer;
        if (sender == null) {
            Handshake handshake = Handshake.parse(frame);
            if (!listener.accepts(handshake)) {
                throw new IllegalArgumentException("Handshake is addressed to another broker or cluster: " + handshake);
            }
            peer = handshake.from();
            listener.onHandshake(this, handshake.from());
            acknowledge();
        } else if (!frame.hasRemaining()) {
            acknowledge();
        } else {
            // If the group has no member here, the sender gets no response and starts the member through Akka.
            FrameReceiver receiver = listener.receiver(new GroupKey(frame.getLong(), frame.getInt()));
            if (receiver != null) {
                receiver.onFrame(sender, frame.slice());
            }
        }
    }

    private void acknowledge() {
        try {
            channel.write(ByteBuffer.allocate(1)); // nothing else is ever written, so the socket buffer has space
        } catch (IOException e) {
            close();
        }
    }

    @Override
    public void close() {
        ChannelHandler.closeQuietly(channel);
    }
}
