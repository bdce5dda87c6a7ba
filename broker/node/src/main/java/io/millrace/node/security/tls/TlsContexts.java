package io.millrace.node.security.tls;

import io.millrace.protocol.security.CertificateId;
import io.millrace.protocol.security.CertificateIdentity;
import io.millrace.protocol.security.TlsStores;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.List;
import java.util.OptionalInt;
import java.util.function.Predicate;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSessionContext;
import javax.net.ssl.TrustManager;

/**
 * The JDK contexts for one version of the TLS files. Each context has its own session cache and ticket keys. A session
 * can therefore be resumed neither after a reload, nor on a port with other trust rules.
 *
 * @param clients the context of the client and HTTP ports
 * @param peers the context of the connections that only brokers may use
 */
record TlsContexts(TlsFiles files, SSLContext clients, SSLContext peers) {
    /** A resumed session skips the certificate checks, so this limits how long an expired certificate is accepted. */
    private static final int SESSION_TIMEOUT_SECONDS = 600;

    private static final int CACHED_SESSIONS_MAX = 1_024;

    /** The AEAD suites with forward secrecy, fastest first. */
    static final List<String> CIPHER_SUITES = List.of(
            "TLS_AES_128_GCM_SHA256",
            "TLS_AES_256_GCM_SHA384",
            "TLS_CHACHA20_POLY1305_SHA256",
            "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
            "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
            "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
            "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
            "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
            "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256");

    /**
     * Builds the contexts.
     *
     * @throws IOException if other brokers would not accept the certificate as that of {@code brokerId}
     */
    static TlsContexts create(TlsFiles files, int brokerId, Predicate<CertificateId> isRevoked) throws IOException {
        try {
            // A broker starts with a revoked certificate, because the revocation may have been undone.
            checkIdentity(
                    files.identity().chain(),
                    brokerId,
                    new CertificateTrust(files.brokerAuthorities(), List.of(), id -> false));
            KeyManager[] keys = TlsStores.keyManagers(files.identity());
            return new TlsContexts(
                    files,
                    context(
                            keys,
                            new CertificateTrust(files.brokerAuthorities(), files.clientAuthorities(), isRevoked)),
                    context(keys, new CertificateTrust(files.brokerAuthorities(), List.of(), isRevoked)));
        } catch (GeneralSecurityException | IllegalArgumentException e) {
            throw new IOException(e.getMessage() + " (millrace.security.tls.certificate)", e);
        }
    }

    private static void checkIdentity(List<X509Certificate> chain, int brokerId, CertificateTrust trust)
            throws CertificateException {
        X509Certificate own = chain.get(0);
        OptionalInt id = CertificateIdentity.brokerId(own);
        if (id.isEmpty()) {
            throw new CertificateException("The certificate has no broker id. It needs the subject alternative name"
                    + " URI:millrace://broker/" + brokerId);
        }
        if (id.getAsInt() != brokerId) {
            throw new CertificateException("The certificate belongs to broker " + id.getAsInt()
                    + ", but millrace.broker-id is " + brokerId + ". Use this broker's own certificate");
        }
        Instant now = Instant.now();
        if (now.isAfter(own.getNotAfter().toInstant())) {
            throw new CertificateException(
                    "The certificate expired at " + own.getNotAfter().toInstant() + ". Renew it");
        }
        if (now.isBefore(own.getNotBefore().toInstant())) {
            throw new CertificateException("The certificate is not valid before "
                    + own.getNotBefore().toInstant() + ". Check this machine's clock");
        }
        try {
            X509Certificate[] certificates = chain.toArray(X509Certificate[]::new);
            trust.checkServerTrusted(certificates, "UNKNOWN"); // the authentication type of TLS 1.3
            trust.checkClientTrusted(certificates, "UNKNOWN");
        } catch (CertificateException e) {
            throw new CertificateException(
                    "Other brokers would reject the certificate: " + e.getMessage() + ". It must chain to"
                            + " millrace.security.tls.ca, and allow both server and client authentication",
                    e);
        }
    }

    private static SSLContext context(KeyManager[] keys, TrustManager trust) throws GeneralSecurityException {
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(keys, new TrustManager[] {trust}, null);
        for (SSLSessionContext sessions :
                List.of(context.getServerSessionContext(), context.getClientSessionContext())) {
            sessions.setSessionTimeout(SESSION_TIMEOUT_SECONDS);
            sessions.setSessionCacheSize(CACHED_SESSIONS_MAX);
        }
        return context;
    }
}
