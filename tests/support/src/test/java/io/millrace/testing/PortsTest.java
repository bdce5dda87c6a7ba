package io.millrace.testing;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import org.junit.jupiter.api.Test;

class PortsTest {
    @Test
    void reservedPortCanBeListenedOnButNotReservedAgain() throws IOException {
        try (Ports ports = Ports.reserve(1)) {
            new ServerSocket(ports.get(0), 1, InetAddress.getLoopbackAddress()).close();

            assertThatThrownBy(() -> Ports.lock(ports.get(0))).isInstanceOf(BindException.class);
        }
    }

    @Test
    void portOfARunningServerIsNotReserved() throws IOException {
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            assertThatThrownBy(() -> Ports.lock(server.getLocalPort())).isInstanceOf(BindException.class);
        }
    }
}
