package io.millrace.protocol.net;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.net.StandardSocketOptions;
import java.nio.channels.SocketChannel;
import jdk.net.ExtendedSocketOptions;
import org.junit.jupiter.api.Test;

class ChannelHandlerTest {
    @Test
    void keepAliveDetectsDeadPeerWithinOneMinute() throws IOException {
        try (SocketChannel channel = SocketChannel.open()) {
            ChannelHandler.enableKeepAlive(channel);
            assertThat(channel.getOption(StandardSocketOptions.SO_KEEPALIVE)).isTrue();
            assumeTrue(channel.supportedOptions().contains(ExtendedSocketOptions.TCP_KEEPIDLE));
            int probingSeconds = channel.getOption(ExtendedSocketOptions.TCP_KEEPCOUNT)
                    * channel.getOption(ExtendedSocketOptions.TCP_KEEPINTERVAL);
            assertThat(channel.getOption(ExtendedSocketOptions.TCP_KEEPIDLE) + probingSeconds)
                    .isLessThanOrEqualTo(60);
        }
    }
}
