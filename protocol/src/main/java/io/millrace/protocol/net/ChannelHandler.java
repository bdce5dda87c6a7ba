package io.millrace.protocol.net;

import java.io.Closeable;
import java.io.IOException;
import java.net.StandardSocketOptions;
import java.nio.channels.SocketChannel;
import jdk.net.ExtendedSocketOptions;

/** A handler for a channel that is registered with a {@link EventLoop}. */
public interface ChannelHandler extends Closeable {
    /** Called when the channel is ready for one of its interest operations. An exception closes the channel. */
    void onReady() throws IOException;

    @Override
    void close();

    /**
     * Enables TCP keep-alive (RFC 9293, 3.8.4): probes start after 30 s of inactivity, and the connection is closed
     * after three unacknowledged probes, 10 s apart. This keeps NAT mappings alive and closes connections to crashed
     * hosts. If the platform does not support these options, its defaults apply, which are typically hours.
     */
    static void enableKeepAlive(SocketChannel channel) throws IOException {
        channel.setOption(StandardSocketOptions.SO_KEEPALIVE, true);
        if (channel.supportedOptions().contains(ExtendedSocketOptions.TCP_KEEPIDLE)) {
            channel.setOption(ExtendedSocketOptions.TCP_KEEPIDLE, 30);
            channel.setOption(ExtendedSocketOptions.TCP_KEEPINTERVAL, 10);
            channel.setOption(ExtendedSocketOptions.TCP_KEEPCOUNT, 3);
        }
    }

    static void closeQuietly(Closeable channel) {
        try {
            channel.close();
        } catch (IOException e) {
            // The channel is unusable either way.
        }
    }
}
