package io.millrace.node.security.tls;

import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.SettingsLoader;
import io.millrace.protocol.security.CertificateAuthority;
import io.millrace.protocol.security.CertifiedKey;
import io.millrace.protocol.security.Pem;
import io.millrace.protocol.security.TlsStores;
import java.io.IOException;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import javax.net.ssl.SSLContext;

/** The TLS files of broker 1, with a separate authority for clients. Tests reload them explicitly. */
public final class TlsFixture {
    @SuppressWarnings("TimeInStaticInitializer") // The JDK validates certificates with the real clock.
    public static final Instant FROM = Instant.now().minusSeconds(600);

    public static final Instant UNTIL = FROM.plus(Duration.ofDays(100));
    public static final CertificateAuthority CA = CertificateAuthority.create("brokers", Duration.ofDays(200));
    public static final CertificateAuthority CLIENT_CA = CertificateAuthority.create("clients", Duration.ofDays(300));

    public final Path certificate;
    public final Path key;
    public final Path ca;
    public final Path clientCa;
    public final BrokerSettings settings;

    public TlsFixture(Path directory) throws IOException {
        this(directory, "auto");
    }

    public TlsFixture(Path directory, String provider) throws IOException {
        certificate = directory.resolve("cert.pem");
        key = directory.resolve("key.pem");
        ca = directory.resolve("ca.pem");
        clientCa = directory.resolve("client-ca.pem");
        broker(CA, 1).write(certificate, key);
        Pem.writeCertificates(ca, certificatesOf(CA));
        Pem.writeCertificates(clientCa, certificatesOf(CLIENT_CA));
        settings = SettingsLoader.load(
                Optional.empty(),
                Map.of(),
                Map.of(
                        "millrace.security.enabled",
                        "true",
                        "millrace.data-dir",
                        directory.toString(),
                        "millrace.security.tls.provider",
                        provider,
                        "millrace.security.super-users",
                        "User:ops",
                        "millrace.security.tls.certificate",
                        certificate.toString(),
                        "millrace.security.tls.key",
                        key.toString(),
                        "millrace.security.tls.ca",
                        ca.toString(),
                        "millrace.security.tls.client-ca",
                        clientCa.toString(),
                        "millrace.security.tls.reload-interval",
                        "1 day"));
    }

    public BrokerTls open() {
        return BrokerTls.open(settings).orElseThrow();
    }

    public static CertifiedKey broker(CertificateAuthority authority, int id) {
        return authority.issueBroker(id, List.of("127.0.0.1"), FROM, UNTIL);
    }

    public static List<X509Certificate> certificatesOf(CertificateAuthority... authorities) {
        return List.of(authorities).stream()
                .map(one -> one.certifiedKey().certificate())
                .toList();
    }

    /** Returns the context of a client that trusts the broker. */
    public static SSLContext client(Optional<CertifiedKey> identity) {
        return TlsStores.context(identity, certificatesOf(CA));
    }
}
