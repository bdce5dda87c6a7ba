package io.millrace.client.common;

import java.nio.file.Path;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/**
 * The certificates that a client trusts and presents. The client uses TLS 1.3 or 1.2, and always verifies that a
 * broker's certificate names the host to which it connected. Immutable.
 *
 * <p>The files are in PEM format. The client reads them again for a new connection if they have changed, and keeps the
 * previous contents while they are unreadable.
 *
 * @param caFile the certificate authorities to trust, or null for those that the JVM trusts
 * @param certificateFile the client's certificate followed by any intermediate certificates, or null for none
 * @param keyFile the unencrypted private key of that certificate, or null for none
 * @param context a context to use instead of the files, or null
 */
public record TlsSettings(
        @Nullable Path caFile,
        @Nullable Path certificateFile,
        @Nullable Path keyFile,
        @Nullable SSLContext context) {
    /**
     * Creates validated settings. It does not read the files.
     *
     * @param caFile the certificate authorities to trust, or null
     * @param certificateFile the client's certificate, or null
     * @param keyFile the private key of that certificate, or null
     * @param context a context to use instead of the files, or null
     * @throws IllegalArgumentException if only one of certificate and key is set, or a file is set with a context
     */
    public TlsSettings {
        if ((certificateFile == null) != (keyFile == null)) {
            throw new IllegalArgumentException("a client certificate requires both certificateFile and keyFile");
        }
        if (context != null && (caFile != null || certificateFile != null)) {
            throw new IllegalArgumentException("an SSLContext cannot be combined with certificate files");
        }
    }

    /**
     * Trusts the certificate authorities that the JVM trusts.
     *
     * @return settings without a client certificate
     */
    public static TlsSettings systemTrust() {
        return new TlsSettings(null, null, null, null);
    }

    /**
     * Trusts only the certificate authorities in a file.
     *
     * @param caFile a PEM file, such as the {@code ca.pem} of {@code millrace security init}
     * @return settings without a client certificate
     */
    public static TlsSettings trusting(Path caFile) {
        return new TlsSettings(caFile, null, null, null);
    }

    /**
     * Uses the application's own key managers and trust managers, for example for a key store.
     *
     * @param context an initialized context. The client requests host name verification on each connection. A custom
     *     {@link javax.net.ssl.X509ExtendedTrustManager} must perform it, as the JDK's own does
     * @return settings that use no files
     */
    public static TlsSettings of(SSLContext context) {
        return new TlsSettings(null, null, null, context);
    }

    /**
     * Adds a client certificate. Unless the client also has {@link Credentials}, its principal is the certificate's
     * common name.
     *
     * @param certificate a PEM file with the certificate, followed by any intermediate certificates
     * @param key a PEM file with the unencrypted private key in PKCS#8 format
     * @return a copy with the certificate
     * @throws IllegalArgumentException if these settings have an {@link SSLContext}
     */
    public TlsSettings withClientCertificate(Path certificate, Path key) {
        return new TlsSettings(caFile, certificate, key, context);
    }
}
