package io.millrace.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ClusterPortHandshakesTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    private long nowNanos;
    private final ClusterPortHandshakes handshakes = new ClusterPortHandshakes(4, TIMEOUT, () -> nowNanos);
    private final ServerSocketChannel server;
    private final List<SocketChannel> sockets = new ArrayList<>();
    private final List<SocketChannel> passed = new ArrayList<>();

    ClusterPortHandshakesTest() throws IOException {
        server = ServerSocketChannel.open().bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    }

    @AfterEach
    void closeAll() throws IOException {
        for (SocketChannel socket : sockets) {
            socket.close();
        }
        server.close();
    }

    private SocketChannel accept() throws IOException {
        sockets.add(SocketChannel.open(server.getLocalAddress()));
        SocketChannel socket = server.accept();
        sockets.add(socket);
        handshakes.onAccepted(socket, () -> passed.add(socket));
        return socket;
    }

    private static boolean isAborted(SocketChannel socket) {
        return socket.socket().isInputShutdown();
    }

    @Test
    void deadlineAbortsOnlyTheSocketWhoseEngineHasNotAuthenticated() throws IOException {
        SocketChannel stalled = accept();
        SocketChannel broker = accept();
        assertThat(passed).containsExactly(stalled);
        handshakes.onEngineCreated(() -> false);
        assertThat(passed).containsExactly(stalled, broker);
        AtomicBoolean authenticated = new AtomicBoolean();
        handshakes.onEngineCreated(authenticated::get);

        nowNanos += TIMEOUT.toNanos() - 1;
        handshakes.abortExpired();
        assertThat(isAborted(stalled)).isFalse();
        authenticated.set(true);
        nowNanos++;
        handshakes.abortExpired();
        assertThat(isAborted(stalled)).isTrue();
        assertThat(isAborted(broker)).isFalse();
    }

    @Test
    void oldestHandshakesOfAnAddressAreAbortedAtHalfOfTheLimit() throws IOException {
        accept();
        handshakes.onEngineCreated(() -> true);
        for (int i = 0; i < 4; i++) {
            accept();
            handshakes.onEngineCreated(() -> false);
        }
        assertThat(passed).map(ClusterPortHandshakesTest::isAborted).containsExactly(false, true, true, false, false);
    }

    @Test
    void socketThatNeverGetsAnEngineDoesNotBlockThePort() throws IOException {
        accept().close();
        SocketChannel next = accept();
        nowNanos += TIMEOUT.toNanos();
        handshakes.abortExpired();
        assertThat(passed).endsWith(next);
        assertThat(isAborted(next)).isFalse();
    }
}
