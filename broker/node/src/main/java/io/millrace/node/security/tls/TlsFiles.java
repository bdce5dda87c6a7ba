package io.millrace.node.security.tls;

import io.millrace.node.config.SecuritySettings;
import io.millrace.protocol.security.CertifiedKey;
import io.millrace.protocol.security.Pem;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.util.List;

/**
 * The parsed content of the TLS files. Instances are equal if the files have the same keys and certificates.
 *
 * @param clientAuthorities the same as {@code brokerAuthorities} unless {@code client-ca} is set
 */
record TlsFiles(
        CertifiedKey identity, List<X509Certificate> brokerAuthorities, List<X509Certificate> clientAuthorities) {

    static TlsFiles read(SecuritySettings.Tls settings) throws IOException {
        CertifiedKey identity;
        try {
            identity = CertifiedKey.read(settings.certificate(), settings.key());
        } catch (IOException e) {
            throw new IOException(e.getMessage() + " (millrace.security.tls.certificate and key)", e);
        }
        List<X509Certificate> brokers = authorities(settings.ca(), "ca");
        List<X509Certificate> clients = settings.clientCa().isPresent()
                ? authorities(settings.clientCa().get(), "client-ca")
                : brokers;
        for (X509Certificate client : clients) {
            if (!brokers.contains(client) && isIssuedByAny(client, brokers)) {
                throw new IOException("the authority '" + client.getSubjectX500Principal()
                        + "' in millrace.security.tls.client-ca is issued by one in millrace.security.tls.ca, so it"
                        + " could issue broker certificates; put only the brokers' own authority in tls.ca");
            }
        }
        return new TlsFiles(identity, brokers, clients);
    }

    private static boolean isIssuedByAny(X509Certificate certificate, List<X509Certificate> authorities) {
        for (X509Certificate authority : authorities) {
            try {
                certificate.verify(authority.getPublicKey());
                return true;
            } catch (GeneralSecurityException e) {
                // It has another issuer.
            }
        }
        return false;
    }

    private static List<X509Certificate> authorities(Path file, String setting) throws IOException {
        try {
            return Pem.readCertificates(file);
        } catch (IOException e) {
            throw new IOException(e.getMessage() + " (millrace.security.tls." + setting + ")", e);
        }
    }
}
