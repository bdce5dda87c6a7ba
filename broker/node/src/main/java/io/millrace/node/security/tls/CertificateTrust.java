package io.millrace.node.security.tls;

import io.millrace.protocol.security.CertificateId;
import io.millrace.protocol.security.CertificateIdentity;
import io.millrace.protocol.security.TlsStores;
import java.net.Socket;
import java.security.cert.CertPathValidatorException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.X509ExtendedTrustManager;
import org.jspecify.annotations.Nullable;

/**
 * A trust manager that selects the authorities by the identity that a certificate claims. A certificate with a broker
 * id must chain to the brokers' authorities, and any other certificate to those of the clients. After a handshake, the
 * claimed identity is therefore the verified one.
 *
 * <p>A server must always be a broker. Host names are not verified, because the broker id identifies a peer.
 */
final class CertificateTrust extends X509ExtendedTrustManager {
    private final X509ExtendedTrustManager brokers;
    private final @Nullable X509ExtendedTrustManager clients;
    private final List<X509Certificate> issuers;
    private final Predicate<CertificateId> isRevoked;

    /** Creates a trust manager. Without client authorities, it accepts only brokers. */
    CertificateTrust(
            List<X509Certificate> brokerAuthorities,
            List<X509Certificate> clientAuthorities,
            Predicate<CertificateId> isRevoked) {
        this.isRevoked = isRevoked;
        this.brokers = TlsStores.trustManager(brokerAuthorities);
        this.clients = clientAuthorities.isEmpty() ? null : TlsStores.trustManager(clientAuthorities);
        this.issuers = Stream.concat(brokerAuthorities.stream(), clientAuthorities.stream())
                .distinct()
                .toList();
    }

    private X509ExtendedTrustManager forServer(X509Certificate[] chain) throws CertificateException {
        if (CertificateIdentity.brokerId(chain[0]).isEmpty()) {
            throw new CertificateException(
                    "The certificate is not a broker's: it has no subject alternative name millrace://broker/ID");
        }
        checkNotRevoked(chain[0]);
        return brokers;
    }

    private X509ExtendedTrustManager forClient(X509Certificate[] chain) throws CertificateException {
        checkNotRevoked(chain[0]);
        return clients != null && CertificateIdentity.brokerId(chain[0]).isEmpty() ? clients : forServer(chain);
    }

    private void checkNotRevoked(X509Certificate certificate) throws CertificateException {
        CertificateId id = CertificateId.of(certificate);
        if (isRevoked.test(id)) {
            // The cause makes both providers send the alert certificate_revoked.
            throw new CertificateException(
                    "The certificate " + id.serialNumber() + " is revoked",
                    new CertPathValidatorException(
                            "revoked", null, null, -1, CertPathValidatorException.BasicReason.REVOKED));
        }
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType) throws CertificateException {
        forClient(chain).checkClientTrusted(chain, authType);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType, Socket socket)
            throws CertificateException {
        forClient(chain).checkClientTrusted(chain, authType, socket);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
            throws CertificateException {
        forClient(chain).checkClientTrusted(chain, authType, engine);
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType) throws CertificateException {
        forServer(chain).checkServerTrusted(chain, authType);
    }

    // The JDK would verify the host name if it were given the socket or engine of an HTTPS client.

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType, Socket socket)
            throws CertificateException {
        checkServerTrusted(chain, authType);
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
            throws CertificateException {
        checkServerTrusted(chain, authType);
    }

    @Override
    public X509Certificate[] getAcceptedIssuers() {
        return issuers.toArray(X509Certificate[]::new);
    }
}
