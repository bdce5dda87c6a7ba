package io.millrace.client.internal.network;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.client.common.HostPort;
import io.millrace.client.common.TlsSettings;
import io.millrace.client.internal.security.ClientSecurity;
import io.millrace.protocol.v1.NativeHandshakeRequest;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.SocketTimeoutException;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class NativeSocketTest {
    @Test
    void stalledTlsHandshakeTimesOut() throws IOException {
        ClientSecurity security = ClientSecurity.of(TlsSettings.systemTrust(), null, Runnable::run);
        try (ServerSocket silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                NativeSocket socket = NativeSocket.connect(
                        new HostPort("127.0.0.1", silent.getLocalPort()), security.tls(), Duration.ofSeconds(30))) {
            assertThatThrownBy(
                            () -> socket.handshake(NativeHandshakeRequest.getDefaultInstance(), Duration.ofMillis(100)))
                    .isInstanceOf(SocketTimeoutException.class);
        }
    }
}
