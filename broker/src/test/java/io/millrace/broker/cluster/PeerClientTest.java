package io.millrace.broker.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.metadata.Endpoint;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class PeerClientTest {
    private final PeerClient client = new PeerClient(Runnable::run, "", Optional.empty());

    @Test
    void portIsClosedIfProcessHasExitedButNotIfPaused() throws IOException {
        Endpoint port;
        try (ServerSocket neverAccepts = new ServerSocket(0, 8, InetAddress.getLoopbackAddress())) {
            port = new Endpoint(neverAccepts.getInetAddress().getHostAddress(), neverAccepts.getLocalPort());
            assertThat(client.canConnect(port).join()).isTrue();
            assertThat(client.isClosed(port).join()).isFalse();
        }
        assertThat(client.canConnect(port).join()).isFalse();
        assertThat(client.isClosed(port).join()).isTrue();
    }
}
