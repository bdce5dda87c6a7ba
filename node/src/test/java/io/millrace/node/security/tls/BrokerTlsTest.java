package io.millrace.node.security.tls;

import static io.millrace.node.security.tls.TlsFixture.CA;
import static io.millrace.node.security.tls.TlsFixture.CLIENT_CA;
import static io.millrace.node.security.tls.TlsFixture.FROM;
import static io.millrace.node.security.tls.TlsFixture.UNTIL;
import static io.millrace.node.security.tls.TlsFixture.broker;
import static io.millrace.node.security.tls.TlsFixture.certificatesOf;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.node.security.tls.BrokerTls.CertificateFile;
import io.millrace.node.storage.StartupException;
import io.millrace.protocol.security.CertificateAuthority;
import io.millrace.protocol.security.CertifiedKey;
import io.millrace.protocol.security.Pem;
import io.millrace.protocol.security.Principal;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class BrokerTlsTest {
    private static final CertificateAuthority OTHER_CA = CertificateAuthority.create("other", Duration.ofDays(200));
    private static final int BUFFER_BYTES = 1 << 16;

    private TlsFixture files;
    private BrokerTls tls;

    @BeforeEach
    void open(@TempDir Path directory) throws IOException {
        files = new TlsFixture(directory);
        tls = files.open();
    }

    @AfterEach
    void close() {
        tls.close();
    }

    @Test
    void eachAuthorityVouchesOnlyForItsOwnKindOfPrincipal() throws SSLException {
        CertifiedKey alice = CLIENT_CA.issueClient("alice", FROM, UNTIL);

        assertThat(connect(alice, tls.newServerEngine())).contains(Principal.user("alice"));
        assertThat(connect(broker(CA, 2), tls.newServerEngine())).contains(Principal.broker(2));
        assertThat(connect(broker(CA, 2), tls.newPeerServerEngine())).contains(Principal.broker(2));
        for (CertifiedKey invalid : List.of(
                broker(CLIENT_CA, 2),
                CA.issueClient("alice", FROM, UNTIL),
                CLIENT_CA.issueClient("expired", FROM, FROM.plusSeconds(1)))) {
            assertThatThrownBy(() -> connect(invalid, tls.newServerEngine())).isInstanceOf(SSLException.class);
            assertThatThrownBy(() -> connect(invalid, tls.newPeerServerEngine()))
                    .isInstanceOf(SSLException.class);
        }
        assertThatThrownBy(() -> connect(alice, tls.newPeerServerEngine())).isInstanceOf(SSLException.class);
    }

    @Test
    void clientAuthorityBelowTheBrokersAuthorityIsRefused() throws IOException {
        Pem.writeCertificates(
                files.clientCa,
                List.of(CA.issueClient("intermediate", FROM, UNTIL).certificate()));

        assertThatThrownBy(files::open)
                .isInstanceOf(StartupException.class)
                .hasMessageContaining("could issue broker certificates");
    }

    @Test
    void cipherSuitesWithoutAeadAreRefused() {
        SSLEngine client = engine(TlsFixture.client(Optional.empty()), "TLSv1.2");
        client.setEnabledCipherSuites(new String[] {"TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256"});

        assertThatThrownBy(() -> handshake(client, tls.newServerEngine())).hasMessageContaining("no cipher suites");
    }

    @Test
    void unusableCertificateIsRefusedAtStartAndIgnoredOnReload() throws IOException {
        X509Certificate original = served();
        Map<String, CertifiedKey> unusable = Map.of(
                "belongs to broker 2", broker(CA, 2),
                "has no broker id", CA.issueClient("alice", FROM, UNTIL),
                "expired at", CA.issueBroker(1, List.of("localhost"), FROM, FROM.plusSeconds(1)),
                "is not valid before", CA.issueBroker(1, List.of("localhost"), UNTIL, UNTIL.plusSeconds(1)),
                "must chain to", broker(OTHER_CA, 1));
        for (Map.Entry<String, CertifiedKey> entry : unusable.entrySet()) {
            entry.getValue().write(files.certificate, files.key);
            tls.reload();

            assertThat(tls.reloadFailure()).get().asString().contains(entry.getKey());
            assertThatThrownBy(files::open).isInstanceOf(StartupException.class).hasMessageContaining(entry.getKey());
        }
        assertThat(served()).isEqualTo(original);
    }

    @Test
    void newCertificateTakesEffectWhenItsKeyHasArrived() throws IOException {
        X509Certificate original = served();
        CertifiedKey next = broker(CA, 1);

        Files.writeString(files.certificate, "-----BEGIN CERTIFICATE-----\nMIIB");
        tls.reload();
        assertThat(tls.reloadFailure()).get().asString().contains("cert.pem");

        Pem.writeCertificates(files.certificate, next.chain());
        tls.reload();
        assertThat(tls.reloadFailure()).get().asString().contains("does not match");
        assertThat(served()).isEqualTo(original);

        Pem.writePrivateKey(files.key, next.key());
        tls.reload();
        assertThat(tls.reloadFailure()).isEmpty();
        assertThat(served()).isEqualTo(next.certificate());
        assertThat(tls.firstToExpire(CertificateFile.CERTIFICATE)).isEqualTo(next.certificate());
    }

    @Test
    void bundleAdmitsBrokersOfBothAuthorities() throws IOException {
        Pem.writeCertificates(files.ca, certificatesOf(CA, OTHER_CA));
        tls.reload();

        assertThat(connect(broker(CA, 2), tls.newPeerServerEngine())).isPresent();
        assertThat(connect(broker(OTHER_CA, 3), tls.newPeerServerEngine())).isPresent();
    }

    @ParameterizedTest
    @ValueSource(strings = {"TLSv1.2", "TLSv1.3"})
    void sessionIsResumedNeitherAsAPeerNorAfterATrustChange(String protocol) throws IOException {
        CertifiedKey alice = CLIENT_CA.issueClient("alice", FROM, UNTIL);
        SSLContext context = TlsFixture.client(Optional.of(alice));
        SSLContext other = TlsFixture.client(Optional.of(alice));
        assertThat(handshake(engine(context, protocol), tls.newServerEngine())).isPresent();
        assertThat(handshake(engine(other, protocol), tls.newServerEngine())).isPresent();

        assertThatThrownBy(() -> handshake(engine(other, protocol), tls.newPeerServerEngine()))
                .isInstanceOf(SSLException.class);
        Pem.writeCertificates(files.clientCa, certificatesOf(OTHER_CA));
        tls.reload();
        // The client withholds a certificate whose issuer the server does not list.
        assertThat(handshake(engine(context, protocol), tls.newServerEngine())).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({
        "Broker.example,broker.example,true",
        "*.example.org,a.example.org,true",
        "*.example.org,a.b.example.org,false",
        "0:0:0:0:0:0:0:1,::1,true",
        "localhost,127.0.0.1,false"
    })
    void namesAreMatchedAsClientsMatchThem(String name, String host, boolean expected) {
        assertThat(BrokerTls.covers(name, host)).isEqualTo(expected);
    }

    private X509Certificate served() throws SSLException {
        SSLEngine client = engine(TlsFixture.client(Optional.empty()), "TLSv1.3");
        handshake(client, tls.newServerEngine());
        return BrokerTls.certificateOf(client.getSession()).orElseThrow();
    }

    private Optional<Principal> connect(CertifiedKey identity, SSLEngine server) throws SSLException {
        return handshake(engine(TlsFixture.client(Optional.of(identity)), "TLSv1.3"), server);
    }

    private static SSLEngine engine(SSLContext context, String protocol) {
        SSLEngine client = context.createSSLEngine("broker", 1); // the address enables resumption
        client.setUseClientMode(true);
        client.setEnabledProtocols(new String[] {protocol});
        return client;
    }

    /** Runs a handshake in memory, and returns the client's identity as the server sees it. */
    private Optional<Principal> handshake(SSLEngine client, SSLEngine server) throws SSLException {
        ByteBuffer toServer = ByteBuffer.allocate(BUFFER_BYTES);
        ByteBuffer toClient = ByteBuffer.allocate(BUFFER_BYTES);
        client.beginHandshake();
        while (step(client, toClient, toServer) + step(server, toServer, toClient) > 0) {}
        assertThat(server.getSession().isValid()).isTrue();
        return tls.principalOf(server.getSession());
    }

    private static int step(SSLEngine engine, ByteBuffer in, ByteBuffer out) throws SSLException {
        int bytes = engine.unwrap(in.flip(), ByteBuffer.allocate(BUFFER_BYTES)).bytesConsumed();
        in.compact();
        for (Runnable task = engine.getDelegatedTask(); task != null; task = engine.getDelegatedTask()) {
            task.run();
        }
        return bytes + engine.wrap(ByteBuffer.allocate(0), out).bytesProduced();
    }
}
