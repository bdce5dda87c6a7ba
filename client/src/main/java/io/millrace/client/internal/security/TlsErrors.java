package io.millrace.client.internal.security;

import io.grpc.netty.shaded.io.netty.handler.ssl.NotSslRecordException;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.HostPort;
import io.millrace.client.common.MillraceException;
import java.security.cert.CertPathBuilderException;
import java.security.cert.CertPathValidatorException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateExpiredException;
import java.security.cert.CertificateNotYetValidException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * The diagnosis of failed TLS handshakes. It recognizes only failures that a retry cannot fix. A handshake that times
 * out or is cut off is an ordinary connection error, because a broker that restarts causes the same.
 */
public final class TlsErrors {
    private static final int CAUSES_MAX = 16;
    /** The JDK reports an alert only in the message of its exception. */
    private static final Pattern ALERT = Pattern.compile("Received fatal alert: (\\w+)");
    /** Netty's message when the response to the HTTP/2 preface is a TLS alert record. */
    private static final String ALERT_INSTEAD_OF_SETTINGS = "first 5 bytes: 1503";

    private TlsErrors() {}

    /** Returns the error for a connection that failed before anything was sent, if TLS is the cause. */
    public static Optional<MillraceException> diagnose(Throwable thrown, HostPort address) {
        List<Throwable> causes = Stream.iterate(thrown, Objects::nonNull, Throwable::getCause)
                .limit(CAUSES_MAX)
                .toList();
        if (has(causes, CertificateException.class) || has(causes, CertPathValidatorException.class)) {
            return Optional.of(badCertificate(causes, address));
        }
        for (Throwable cause : causes) {
            String message = String.valueOf(cause.getMessage());
            Matcher alert = ALERT.matcher(message);
            if (message.contains(ALERT_INSTEAD_OF_SETTINGS)) {
                return Optional.of(tlsRequired(address));
            } else if (cause instanceof NotSslRecordException
                    || (cause instanceof SSLException && message.matches("(?i).*unrecognized (SSL|record).*"))) {
                return Optional.of(tlsNotSupported(address));
            } else if (cause instanceof SSLException && alert.find()) {
                return rejected(alert.group(1), address, thrown);
            }
        }
        return Optional.empty();
    }

    /** Returns the error for a plaintext client that has reached a TLS port. */
    private static MillraceException tlsRequired(HostPort address) {
        return error(
                address,
                "tls_required",
                "it requires TLS, but this client uses plaintext; enable TLS in the client and set its credentials",
                null);
    }

    /** Returns the error for a TLS client that has reached a plaintext port. */
    public static MillraceException tlsNotSupported(HostPort address) {
        return error(
                address,
                "tls_not_supported",
                "it does not use TLS, but this client does; check the port, and either set millrace.security.enabled"
                        + " on the broker or disable TLS in the client",
                null);
    }

    private static MillraceException badCertificate(List<Throwable> causes, HostPort address) {
        Throwable thrown = causes.get(0);
        String detail = String.valueOf(causes.get(causes.size() - 1).getMessage());
        if (has(causes, CertificateExpiredException.class) || has(causes, CertificateNotYetValidException.class)) {
            return error(
                    address,
                    "expired_certificate",
                    "its certificate has expired or is not valid yet (" + detail
                            + "); renew the broker's certificate, or correct this machine's clock",
                    thrown);
        }
        boolean badChain = has(causes, CertPathBuilderException.class) || has(causes, CertPathValidatorException.class);
        if (!badChain && detail.matches("No (subject alternative|name matching).*")) {
            return error(
                    address,
                    "wrong_host",
                    "its certificate is not valid for the host '" + address.host()
                            + "'; connect with a name that the certificate lists, or issue one that lists this host",
                    thrown);
        }
        return error(
                address,
                "untrusted_certificate",
                "its certificate is not trusted (" + detail + "); give the client the cluster's CA certificate",
                thrown);
    }

    private static Optional<MillraceException> rejected(String alert, HostPort address, Throwable thrown) {
        if (alert.contains("certificate") || alert.equals("unknown_ca")) {
            return Optional.of(error(
                    address,
                    "client_certificate_rejected",
                    "it rejected the client certificate (TLS alert " + alert + "); use a certificate that has not"
                            + " expired or been revoked, from the broker's millrace.security.tls.client-ca or ca",
                    thrown));
        }
        if (List.of("protocol_version", "handshake_failure", "insufficient_security")
                .contains(alert)) {
            return Optional.of(error(
                    address,
                    "handshake_rejected",
                    "it rejected the handshake (TLS alert " + alert
                            + "); check that both sides allow TLS 1.3 or 1.2 and have a cipher suite in common",
                    thrown));
        }
        return Optional.empty();
    }

    private static boolean has(List<Throwable> causes, Class<? extends Throwable> type) {
        return causes.stream().anyMatch(type::isInstance);
    }

    private static MillraceException error(HostPort address, String problem, String text, @Nullable Throwable cause) {
        return new MillraceException(
                ErrorCode.TLS_HANDSHAKE_FAILED,
                "cannot connect to " + address + ": " + text,
                Map.of("address", address.toString(), "problem", problem),
                false,
                null,
                cause);
    }
}
