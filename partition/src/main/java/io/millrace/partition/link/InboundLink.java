package io.millrace.partition.link;

import io.millrace.protocol.link.FrameAssembler;
import io.millrace.protocol.link.FrameTaker;
import io.millrace.protocol.link.LinkChannel;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import org.jspecify.annotations.Nullable;

/** A connection on which another broker sends frames to this one. Confined to the event loop. */
final class InboundLink implements LinkChannel {
    /** Callbacks from the connection to its owner. */
    interface Host {
        boolean welcomes(Greeting greeting);

        /** Called when a peer's handshake has been accepted. */
        void greeted(InboundLink link, String peer);

        @Nullable FrameReceiver receiver(GroupKey group);

        /** Called when the peer closes the connection after a successful handshake. */
        void ended(InboundLink link, String peer);
    }

    /** Frame size limit until the handshake is complete. */
    private static final int GREETING_BYTES_MAX = 4_096;

    private final SocketChannel channel;
    /** The event loop's shared read buffer. */
    private final ByteBuffer incoming;

    private final FrameAssembler frames;
    private final Host host;
    private @Nullable String peer;

    InboundLink(SocketChannel channel, ByteBuffer incoming, int frameBytesMax, Host host) {
        this.channel = channel;
        this.incoming = incoming;
        this.frames = new FrameAssembler(
                FrameTaker.upTo(() -> peer == null ? GREETING_BYTES_MAX : frameBytesMax, this::onFrame));
        this.host = host;
    }

    @Override
    public void onReady() {
        if (!frames.readFrom(channel, incoming)) {
            close();
            if (peer != null) {
                host.ended(this, peer);
            }
        }
    }

    private void onFrame(ByteBuffer frame) {
        String sender = peer;
        if (sender == null) {
            Greeting greeting = Greeting.parse(frame);
            if (!host.welcomes(greeting)) {
                throw new IllegalArgumentException("Handshake is addressed to another broker or cluster: " + greeting);
            }
            peer = greeting.from();
            host.greeted(this, greeting.from());
            answer();
        } else if (!frame.hasRemaining()) {
            answer();
        } else {
            // If the group has no member here, the sender gets no response and starts the member through Akka.
            FrameReceiver receiver = host.receiver(new GroupKey(frame.getLong(), frame.getInt()));
            if (receiver != null) {
                receiver.received(sender, frame.slice());
            }
        }
    }

    private void answer() {
        try {
            channel.write(ByteBuffer.allocate(1)); // nothing else is ever written, so the socket buffer has space
        } catch (IOException e) {
            close();
        }
    }

    @Override
    public void close() {
        LinkChannel.closeQuietly(channel);
    }
}
