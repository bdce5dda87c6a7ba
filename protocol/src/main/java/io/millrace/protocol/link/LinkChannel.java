package io.millrace.protocol.link;

import java.io.Closeable;
import java.io.IOException;
import java.net.StandardSocketOptions;
import java.nio.channels.SocketChannel;
import jdk.net.ExtendedSocketOptions;

/** Something that a {@link ChannelLoop} looks after. */
public interface LinkChannel extends Closeable {
    /** Its channel is ready for what it waits for. A failure closes it. */
    void onReady() throws IOException;

    @Override
    void close();

    /**
     * Has the system probe a connection after 30 s of silence, and end it after three probes, 10 s apart, that nobody answers (RFC 9293, 3.8.4). So what
     * translates addresses does not forget it, and one to a machine that is lost does not stay open. Where these times cannot be set, the system's hold: hours.
     */
    static void keepAlive(SocketChannel channel) throws IOException {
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
            // It is gone in any case.
        }
    }
}
