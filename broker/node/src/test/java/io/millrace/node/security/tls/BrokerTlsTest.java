package io.millrace.node.security.tls;

import static io.millrace.node.security.tls.TlsFixture.CA;
import static io.millrace.node.security.tls.TlsFixture.CLIENT_CA;
import static io.millrace.node.security.tls.TlsFixture.FROM;
import static io.millrace.node.security.tls.TlsFixture.UNTIL;
import static io.millrace.node.security.tls.TlsFixture.broker;
import static io.millrace.node.security.tls.TlsFixture.certificatesOf;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.SecurityChange;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.node.security.tls.BrokerTls.CertificateFile;
import io.millrace.node.storage.StartupException;
import io.millrace.protocol.security.CertificateAuthority;
import io.millrace.protocol.security.CertificateId;
import io.millrace.protocol.security.CertifiedKey;
import io.millrace.protocol.security.Pem;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.TlsStores;
import io.netty.handler.ssl.ReferenceCountedOpenSslEngine;
import io.netty.util.ReferenceCountUtil;
import io.netty.util.ReferenceCounted;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.cert.jcajce.JcaX509CertificateConverter;
import org.bouncycastle.cert.jcajce.JcaX509CertificateHolder;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@ParameterizedClass
@ValueSource(strings = {"auto", "jdk"})
@Tag("slow")
class BrokerTlsTest {
    private static final CertificateAuthority OTHER_CA = CertificateAuthority.create("other", Duration.ofDays(200));
    private static final int BUFFER_BYTES = 1 << 16;

    private final String provider;
    private final List<SSLEngine> engines = new ArrayList<>();
    private TlsFixture files;
    private BrokerTls tls;

    BrokerTlsTest(String provider) {
        this.provider = provider;
    }

    @BeforeEach
    void open(@TempDir Path directory) throws IOException {
        files = new TlsFixture(directory, provider);
        tls = files.open();
    }

    @AfterEach
    void close() {
        engines.forEach(ReferenceCountUtil::release);
        tls.close();
    }

    @Test
    void eachAuthorityVouchesOnlyForItsOwnKindOfPrincipal() throws SSLException {
        CertifiedKey alice = CLIENT_CA.issueClient("alice", FROM, UNTIL);

        assertThat(connect(alice, clientPort())).contains(Principal.user("alice"));
        assertThat(connect(broker(CA, 2), clientPort())).contains(Principal.broker(2));
        assertThat(connect(broker(CA, 2), replicationPort())).contains(Principal.broker(2));
        for (CertifiedKey invalid : List.of(
                broker(CLIENT_CA, 2),
                CA.issueClient("alice", FROM, UNTIL),
                CLIENT_CA.issueClient("expired", FROM, FROM.plusSeconds(1)))) {
            assertThatThrownBy(() -> connect(invalid, clientPort())).isInstanceOf(SSLException.class);
            assertThatThrownBy(() -> connect(invalid, replicationPort())).isInstanceOf(SSLException.class);
        }
        assertThatThrownBy(() -> connect(alice, replicationPort())).isInstanceOf(SSLException.class);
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

        assertThatThrownBy(() -> handshake(client, clientPort()))
                .hasMessageFindingMatch("no cipher suites|handshake_failure");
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

        assertThat(connect(broker(CA, 2), replicationPort())).isPresent();
        assertThat(connect(broker(OTHER_CA, 3), replicationPort())).isPresent();
    }

    @ParameterizedTest
    @ValueSource(strings = {"TLSv1.2", "TLSv1.3"})
    void sessionIsResumedNeitherAsAPeerNorAfterATrustChange(String protocol) throws IOException {
        CertifiedKey alice = CLIENT_CA.issueClient("alice", FROM, UNTIL);
        SSLContext context = TlsFixture.client(Optional.of(alice));
        SSLContext other = TlsFixture.client(Optional.of(alice));
        assertThat(handshake(engine(context, protocol), clientPort())).isPresent();
        assertThat(handshake(engine(other, protocol), clientPort())).isPresent();

        assertThatThrownBy(() -> handshake(engine(other, protocol), replicationPort()))
                .isInstanceOf(SSLException.class);
        Pem.writeCertificates(files.clientCa, certificatesOf(OTHER_CA));
        tls.reload();
        // The client withholds a certificate whose issuer the server does not list.
        assertThat(handshake(engine(context, protocol), clientPort())).isEmpty();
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

    @Test
    void onlyCurrentProtocolsAndSuitesAreEnabled() {
        for (SSLEngine engine : List.of(clientPort(), replicationPort(), replicationClient())) {
            assertThat(engine instanceof ReferenceCounted).isEqualTo(provider.equals("auto"));
            // Netty always lists SSLv2Hello, which is a message format and not a version.
            assertThat(engine.getEnabledProtocols()).isSubsetOf("TLSv1.3", "TLSv1.2", "SSLv2Hello");
            assertThat(engine.getEnabledCipherSuites()).hasSameElementsAs(TlsContexts.CIPHER_SUITES);
        }
    }

    @ParameterizedTest
    @CsvSource({"h2,h2", "other,''"})
    void alpnSelectsOnlyHttp2(String offered, String selected) throws SSLException {
        SSLEngine client = engine(TlsFixture.client(Optional.empty()), "TLSv1.3");
        SSLParameters parameters = client.getSSLParameters();
        parameters.setApplicationProtocols(new String[] {"http/1.1", offered});
        client.setSSLParameters(parameters);

        handshake(client, clientPort());

        assertThat(client.getApplicationProtocol()).isEqualTo(selected);
    }

    @Test
    void replicationNeedsABrokerCertificateOnBothSides() throws SSLException {
        SSLEngine client = replicationClient();
        assertThat(handshake(client, server(broker(CA, 2)))).contains(Principal.broker(1));
        assertThat(tls.brokerIdOf(client.getSession())).hasValue(2);

        for (CertifiedKey invalid : List.of(broker(CLIENT_CA, 2), CA.issueClient("alice", FROM, UNTIL))) {
            assertThatThrownBy(() -> handshake(replicationClient(), server(invalid)))
                    .hasCauseInstanceOf(CertificateException.class);
        }
        for (String protocol : TlsStores.PROTOCOLS) {
            assertThatThrownBy(
                            () -> handshake(engine(TlsFixture.client(Optional.empty()), protocol), replicationPort()))
                    .isInstanceOf(SSLException.class);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"TLSv1.2", "TLSv1.3"})
    void revocationReachesOpenAndResumedSessions(String protocol) throws SSLException {
        CertifiedKey stolen = broker(CA, 2);
        SSLContext thief = TlsFixture.client(Optional.of(stolen));
        SSLEngine client = engine(thief, protocol);
        SSLEngine server = replicationPort();
        assertThat(handshake(client, server)).isPresent();
        assertThat(transfer(client, server)).isOne();

        revoke(stolen);

        if (provider.equals("jdk")) {
            assertThat(handshake(engine(thief, protocol), replicationPort()))
                    .as("resumed")
                    .isEmpty();
        } else {
            assertThatThrownBy(() -> handshake(engine(thief, protocol), replicationPort()))
                    .hasStackTraceContaining("revoked");
        }
        tls.revocations().refresh();
        tls.revocations().refresh();
        assertThat(transfer(client, server)).isZero();
        assertThat(transfer(server, client)).isZero();
        assertThatThrownBy(() -> connect(stolen, clientPort())).hasStackTraceContaining("revoked");
    }

    @Test
    void revocationRightAfterAnotherAlsoClosesConnectionsOneCallLater() throws SSLException {
        CertifiedKey stolen = broker(CA, 2);
        SSLEngine client = engine(TlsFixture.client(Optional.of(stolen)), "TLSv1.3");
        SSLEngine server = replicationPort();
        assertThat(handshake(client, server)).isPresent();

        // The lock keeps out the periodic refresh.
        synchronized (tls.revocations()) {
            revoke(broker(CA, 3));
            tls.revocations().refresh();
            revoke(stolen);
            tls.revocations().refresh();
            assertThat(transfer(client, server)).isOne();

            tls.revocations().refresh();
            assertThat(transfer(client, server)).isZero();
        }
    }

    @Test
    void replacedContextIsFreedWithItsLastConnection() throws Exception {
        if (provider.equals("jdk")) {
            return; // only the native provider counts references
        }
        SSLEngine client = engine(TlsFixture.client(Optional.empty()), "TLSv1.3");
        SSLEngine server = tls.newClientPortEngine();
        var field = ReferenceCountedOpenSslEngine.class.getDeclaredField("parentContext");
        field.setAccessible(true);
        var context = (ReferenceCounted) field.get(server);

        broker(CA, 1).write(files.certificate, files.key);
        tls.reload();
        handshake(client, server);
        assertThat(transfer(client, server)).isOne();
        ReferenceCountUtil.release(server);

        assertThat(context.refCnt()).isZero();
    }

    @ParameterizedTest
    @CsvSource({"RSA,2048,true", "EC,384,true", "EC,521,false", "Ed25519,255,false"})
    void jdkServesTheKeysThatBoringSslLacks(String algorithm, int bits, boolean isSupported) throws Exception {
        CertifiedKey identity = brokerWithKey(algorithm, bits);
        if (isSupported || provider.equals("jdk")) {
            assertThat(connect(identity, clientPort())).isPresent();
        } else if (algorithm.equals("EC")) {
            assertThatThrownBy(() -> connect(identity, clientPort())).isInstanceOf(SSLException.class);
        } else {
            assertThat(connect(identity, clientPort()))
                    .as("the client cannot present its certificate")
                    .isEmpty();
        }

        identity.write(files.certificate, files.key);
        tls.reload();
        if (!isSupported && provider.equals("auto")) {
            assertThat(served()).as("running peers would reject the key").isNotEqualTo(identity.certificate());
            tls.close();
            tls = files.open();
        }
        assertThat(served()).isEqualTo(identity.certificate());
        assertThat(clientPort() instanceof ReferenceCounted).isEqualTo(isSupported && provider.equals("auto"));
        assertThat(handshake(replicationClient(), replicationPort())).isPresent();
        assertThat(handshake(engine(TlsFixture.client(Optional.of(identity)), "TLSv1.2"), clientPort()))
                .isPresent();
    }

    private static CertifiedKey brokerWithKey(String algorithm, int bits) throws Exception {
        KeyPairGenerator generator = KeyPairGenerator.getInstance(algorithm);
        generator.initialize(bits);
        KeyPair keys = generator.generateKeyPair();
        var model = new JcaX509CertificateHolder(broker(CA, 1).certificate());
        var signed = new JcaX509v3CertificateBuilder(
                        model.getIssuer(),
                        model.getSerialNumber(),
                        model.getNotBefore(),
                        model.getNotAfter(),
                        model.getSubject(),
                        keys.getPublic())
                .addExtension(model.getExtension(Extension.subjectAlternativeName))
                .build(new JcaContentSignerBuilder("SHA256withECDSA")
                        .build(CA.certifiedKey().key()));
        return new CertifiedKey(keys.getPrivate(), List.of(new JcaX509CertificateConverter().getCertificate(signed)));
    }

    private void revoke(CertifiedKey key) {
        ClusterMetadata metadata = ClusterMetadata.EMPTY
                .apply(1, new MetadataCommand.ClaimController(0, 1, "c"))
                .next();
        var change = new SecurityChange.SetRevoked(CertificateId.of(key.certificate()), true);
        var command = new MetadataCommand.ChangeSecurity(1, UUID.randomUUID(), change);
        MetadataView view = new MetadataView();
        view.publish(new MetadataView.State(metadata.apply(2, command).next(), true, Optional.empty()));
        tls.revocations().follow(view, isRevoked -> {});
    }

    /** Sends one byte, and returns the number of bytes that arrive. */
    private static int transfer(SSLEngine from, SSLEngine to) throws SSLException {
        ByteBuffer wire = ByteBuffer.allocate(BUFFER_BYTES);
        from.wrap(ByteBuffer.allocate(1), wire);
        return to.unwrap(wire.flip(), ByteBuffer.allocate(BUFFER_BYTES)).bytesProduced();
    }

    private static SSLEngine server(CertifiedKey identity) {
        SSLEngine server = TlsFixture.client(Optional.of(identity)).createSSLEngine();
        server.setUseClientMode(false);
        server.setNeedClientAuth(true);
        return server;
    }

    private SSLEngine clientPort() {
        return releasedLater(tls.newClientPortEngine());
    }

    private SSLEngine replicationPort() {
        return releasedLater(tls.newReplicationServerEngine());
    }

    private SSLEngine replicationClient() {
        return releasedLater(tls.newReplicationClientEngine("not_certified.example", 1));
    }

    private SSLEngine releasedLater(SSLEngine engine) {
        engines.add(engine);
        return engine;
    }

    private X509Certificate served() throws SSLException {
        SSLEngine client = engine(TlsFixture.client(Optional.empty()), "TLSv1.3");
        handshake(client, clientPort());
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
        assertThat(server.getHandshakeStatus()).isEqualTo(SSLEngineResult.HandshakeStatus.NOT_HANDSHAKING);
        return tls.principalOf(server.getSession());
    }

    private static int step(SSLEngine engine, ByteBuffer in, ByteBuffer out) throws SSLException {
        int work = engine.unwrap(in.flip(), ByteBuffer.allocate(BUFFER_BYTES)).bytesConsumed();
        in.compact();
        for (Runnable task = engine.getDelegatedTask(); task != null; task = engine.getDelegatedTask()) {
            task.run();
            work++;
        }
        return work + engine.wrap(ByteBuffer.allocate(0), out).bytesProduced();
    }
}
