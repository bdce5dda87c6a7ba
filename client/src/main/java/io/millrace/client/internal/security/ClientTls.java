package io.millrace.client.internal.security;

import io.millrace.client.common.TlsSettings;
import io.millrace.protocol.security.CertifiedKey;
import io.millrace.protocol.security.Pem;
import io.millrace.protocol.security.TlsStores;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.security.GeneralSecurityException;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.TrustManager;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The factory for the client's TLS connections. All of them verify the host name. Thread-safe.
 *
 * <p>Each new connection checks whether the files have changed. A change creates a new {@link SSLContext}, because a
 * session that is resumed from the old one would still have the old certificate.
 */
public final class ClientTls {
    private static final Logger LOG = LoggerFactory.getLogger(ClientTls.class);

    private final TlsSettings settings;
    private SSLContext context;
    /** The state of the files when they were last read. */
    private List<String> fileVersions;

    ClientTls(TlsSettings settings) {
        this.settings = settings;
        this.fileVersions = fileVersions(settings);
        try {
            this.context = load(settings);
        } catch (IOException | GeneralSecurityException e) {
            throw new IllegalArgumentException("cannot set up TLS: " + e.getMessage(), e);
        }
    }

    static SSLParameters configure(SSLParameters parameters, String host) {
        parameters.setProtocols(Arrays.stream(parameters.getProtocols())
                .filter(TlsStores.PROTOCOLS::contains)
                .toArray(String[]::new));
        parameters.setEndpointIdentificationAlgorithm("HTTPS");
        // The JDK sends SNI only for names with a dot. RFC 6066 forbids it for IP addresses.
        if (host.matches("[A-Za-z]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?")) {
            parameters.setServerNames(List.of(new SNIHostName(host)));
        }
        return parameters;
    }

    synchronized SSLContext context() {
        List<String> current = fileVersions(settings);
        if (!current.equals(fileVersions)) {
            fileVersions = current;
            try {
                context = load(settings);
            } catch (IOException | GeneralSecurityException | IllegalArgumentException e) {
                LOG.warn("Cannot reload the TLS files, so the previous ones remain in use: {}", e.getMessage());
            }
        }
        return context;
    }

    private static SSLContext load(TlsSettings settings) throws IOException, GeneralSecurityException {
        if (settings.context() != null) {
            return settings.context();
        }
        Path ca = settings.caFile();
        Path certificate = settings.certificateFile();
        Path key = settings.keyFile();
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(
                certificate == null || key == null
                        ? new KeyManager[0]
                        : new KeyManager[] {new SingleKeyManager(CertifiedKey.read(certificate, key))},
                ca == null ? null : new TrustManager[] {TlsStores.trustManager(Pem.readCertificates(ca))},
                null);
        return context;
    }

    private static List<String> fileVersions(TlsSettings settings) {
        return Stream.of(settings.caFile(), settings.certificateFile(), settings.keyFile())
                .filter(Objects::nonNull)
                .map(ClientTls::versionOf)
                .toList();
    }

    private static String versionOf(Path file) {
        try {
            BasicFileAttributes attributes = Files.readAttributes(file, BasicFileAttributes.class);
            return attributes.fileKey() + " " + attributes.lastModifiedTime() + " " + attributes.size() + " "
                    + Files.isReadable(file);
        } catch (IOException e) {
            return "unreadable";
        }
    }
}
