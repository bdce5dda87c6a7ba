package io.millrace.cluster.proxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class NetworkProxyTest {
    private final ServerSocket second = new ServerSocket(0, 8, InetAddress.getLoopbackAddress());
    /** Identifies the callers by their ports, because macOS has only one loopback address. */
    private final Map<Integer, Integer> brokersByPort = new ConcurrentHashMap<>();

    private final NetworkProxy network = new NetworkProxy(3, caller -> brokersByPort.getOrDefault(caller.getPort(), 0));
    private final int[] ports = network.open(1, second.getLocalPort(), 1);

    NetworkProxyTest() throws IOException {}

    @AfterEach
    void close() throws IOException {
        network.close();
        second.close();
    }

    private Socket connectToSecondAs(int broker) throws IOException {
        Socket socket = new Socket();
        socket.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
        brokersByPort.put(socket.getLocalPort(), broker);
        socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), ports[1]));
        return socket;
    }

    @Test
    void cutDelaysDataOnThatLinkOnly() throws IOException {
        try (Socket first = connectToSecondAs(1);
                Socket firstAtSecond = second.accept();
                Socket third = connectToSecondAs(3);
                Socket thirdAtSecond = second.accept()) {
            first.getOutputStream().write(1);
            assertThat(firstAtSecond.getInputStream().read()).isEqualTo(1);

            network.cut(1, 2);
            first.getOutputStream().write(2);
            third.getOutputStream().write(3);
            assertThat(thirdAtSecond.getInputStream().read()).isEqualTo(3);
            assertSilent(firstAtSecond);

            network.heal(1, 2, false);
            assertThat(firstAtSecond.getInputStream().read()).isEqualTo(2);
        }
    }

    private static void assertSilent(Socket socket) throws IOException {
        socket.setSoTimeout(100);
        assertThatThrownBy(() -> socket.getInputStream().read()).isInstanceOf(SocketTimeoutException.class);
        socket.setSoTimeout(0);
    }

    @Test
    void oneWayCutHoldsBackResponsesAndCloses() throws IOException {
        try (Socket first = connectToSecondAs(1)) {
            try (Socket firstAtSecond = second.accept()) {
                network.cut(2, 1);
                first.getOutputStream().write(1);
                assertThat(firstAtSecond.getInputStream().read()).isEqualTo(1);
                firstAtSecond.getOutputStream().write(2);
                assertSilent(first);
                network.heal(2, 1, false);
                assertThat(first.getInputStream().read()).isEqualTo(2);
                network.cut(2, 1);
            }
            assertSilent(first);
            network.heal(2, 1, false);
            assertThat(first.getInputStream().read()).isEqualTo(-1);
        }
    }

    @Test
    void healingWithResetClosesConnection() throws IOException {
        try (Socket first = connectToSecondAs(1);
                Socket firstAtSecond = second.accept()) {
            network.cut(1, 2);
            first.getOutputStream().write(2);
            network.heal(1, 2, true);
            assertThat(firstAtSecond.getInputStream().read()).isEqualTo(-1);
        }
    }

    @Test
    void connectionToStoppedBrokerIsClosedAfterTheCut() throws IOException {
        second.close();
        network.cut(2, 1);
        try (Socket first = connectToSecondAs(1)) {
            assertSilent(first);
            network.heal(2, 1, false);
            assertThat(first.getInputStream().read()).isEqualTo(-1);
        }
    }
}
