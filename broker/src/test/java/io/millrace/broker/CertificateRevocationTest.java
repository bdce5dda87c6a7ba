package io.millrace.broker;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.node.config.BrokerSettings;
import io.millrace.node.security.tls.BrokerTls;
import io.millrace.node.security.tls.TlsFixture;
import io.millrace.protocol.protobuf.CertificateConversions;
import io.millrace.protocol.security.CertificateId;
import io.millrace.protocol.security.CertifiedKey;
import io.millrace.protocol.v1.RevokeCertificateRequest;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import javax.net.SocketFactory;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests revocation on all ports of a real broker. */
@Tag("slow")
@Timeout(120)
class CertificateRevocationTest {
    private static final String IDENTITY = "GET /api/v1/identity HTTP/1.1\r\nHost: localhost\r\n";
    private static TestBroker broker;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        broker = TestBroker.startSecure(
                directory, Map.of("millrace.cluster.receive-timeout", "5 m", "millrace.client.receive-timeout", "5 m"));
    }

    @AfterAll
    static void stop() {
        broker.close();
    }

    private static void revoke(CertificateId certificate) {
        var _ = SecurityServiceGrpc.newBlockingStub(broker.channel())
                .revokeCertificate(RevokeCertificateRequest.newBuilder()
                        .setCertificate(CertificateConversions.toProto(certificate))
                        .build());
    }

    private static SocketFactory sockets(CertifiedKey key) {
        return broker.sslContext(Optional.of(key)).getSocketFactory();
    }

    private static SSLSocket connect(SocketFactory sockets, int port, String protocol) throws IOException {
        SSLSocket socket = (SSLSocket) sockets.createSocket("127.0.0.1", port);
        socket.setSoTimeout(30_000);
        socket.setEnabledProtocols(new String[] {protocol});
        socket.startHandshake();
        return socket;
    }

    /** Sends a text, and returns all input until the broker ends the connection. */
    private static String exchange(Socket socket, String text) throws IOException {
        try (socket) {
            socket.getOutputStream().write(text.getBytes(StandardCharsets.UTF_8));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        } catch (SocketException | SSLException ended) {
            return "";
        }
    }

    private static String http(SocketFactory sockets, String head) throws IOException {
        return exchange(
                connect(sockets, broker.settings().http().address().port(), "TLSv1.3"),
                head + "Connection: close\r\n\r\n");
    }

    @ParameterizedTest
    @ValueSource(strings = {"TLSv1.2", "TLSv1.3"})
    void openAndNewConnectionsEndOnAllPorts(String protocol) throws Exception {
        CertifiedKey stolen = TlsFixture.broker(broker.security().authority(), 2);
        SocketFactory thief = sockets(stolen);
        BrokerSettings settings = broker.settings();
        int clusterPort = settings.cluster().address().port();
        List<Integer> ports = List.of(
                broker.clientPort(),
                settings.http().address().port(),
                clusterPort,
                settings.cluster().replicationBind().port());
        // The end of this one shows that the broker has closed all engines. With TLS 1.3, a connection can end
        // earlier, because the broker checks its certificate only after the client's handshake has returned.
        List<Socket> open = new ArrayList<>(List.of(connect(thief, broker.clientPort(), "TLSv1.2")));
        for (int port : ports) {
            open.add(connect(thief, port, protocol));
        }

        revoke(CertificateId.of(stolen.certificate()));

        // Without the revocation, each port would wait for more input.
        for (Socket socket : open) {
            assertThat(exchange(socket, "A")).isEmpty();
        }
        for (int port : ports) {
            SSLSocket fresh = (SSLSocket) sockets(stolen).createSocket("127.0.0.1", port);
            fresh.setSoTimeout(30_000);
            fresh.setEnabledProtocols(new String[] {protocol});
            assertThat(exchange(fresh, "A")).isEmpty();
        }
        try (BrokerTls restarted = BrokerTls.open(settings).orElseThrow()) {
            assertThat(restarted.revocations().contains(CertificateId.of(stolen.certificate())))
                    .as("without metadata")
                    .isTrue();
        }
    }

    @Test
    void resumedSessionsAndBrowserSessionsEnd() throws Exception {
        CertifiedKey stolen = TlsFixture.broker(broker.security().authority(), 2);
        SocketFactory thief = sockets(stolen);
        SocketFactory browser = broker.sslContext(Optional.empty()).getSocketFactory();
        int clusterPort = broker.settings().cluster().address().port();
        connect(thief, clusterPort, "TLSv1.2").close();
        Socket open = connect(thief, broker.clientPort(), "TLSv1.2");
        String login =
                http(thief, "POST /api/v1/login HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n");
        String withSession = IDENTITY
                + login.replaceFirst("(?s).*Set-(Cookie: [^;]+).*csrfToken\\W+(\\w+).*", "$1\r\nX-CSRF-Token: $2\r\n");
        assertThat(http(browser, withSession)).startsWith("HTTP/1.1 200");
        String serial = CertificateId.of(stolen.certificate()).serialNumber();
        revoke(CertificateId.parse(serial, "CN=another issuer"));
        assertThat(http(thief, IDENTITY)).startsWith("HTTP/1.1 200");

        revoke(CertificateId.parse("00:" + serial.toUpperCase(Locale.ROOT), ""));

        assertThat(exchange(open, "A")).isEmpty();
        assertThat(http(browser, withSession)).startsWith("HTTP/1.1 401");
        // Only a resumed handshake succeeds.
        assertThat(http(thief, IDENTITY)).startsWith("HTTP/1.1 401").contains("is revoked");
        assertThat(exchange(connect(thief, clusterPort, "TLSv1.2"), "A")).isEmpty();
    }
}
