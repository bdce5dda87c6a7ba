package io.millrace.node.cluster;

import static java.net.HttpURLConnection.HTTP_FORBIDDEN;
import static java.net.HttpURLConnection.HTTP_UNAUTHORIZED;

import akka.actor.typed.ActorSystem;
import akka.actor.typed.DispatcherSelector;
import io.millrace.common.net.ClientText;
import io.millrace.common.net.RateLimitedLog;
import io.millrace.controller.metadata.Endpoint;
import io.millrace.node.security.tls.BrokerTls;
import io.millrace.protocol.security.CertificateId;
import io.millrace.protocol.security.CertificateIdentity;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.ConnectException;
import java.net.HttpURLConnection;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NoRouteToHostException;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.net.URI;
import java.net.URL;
import java.net.UnknownHostException;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.BiPredicate;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLHandshakeException;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The client side of the bootstrap protocol. Thread-safe. The futures never
 * fail, and complete within a few seconds.
 *
 * <p>In a secure cluster it uses HTTPS with this broker's certificate, and accepts only responses from a broker whose
 * certificate has the id that it claims.
 *
 * <p>It does not use Akka HTTP's connection pool, which backs off for minutes from an address that was down.
 */
final class PeerClient {
    private static final Logger LOG = LoggerFactory.getLogger(PeerClient.class);
    private static final int CONNECT_TIMEOUT_MILLIS = 2_000;
    private static final int READ_TIMEOUT_MILLIS = 5_000;
    private static final int RESPONSE_BYTES_MAX = 1 << 20;
    private static final int MISMATCHES_MAX = 1_024;
    private static final int MESSAGE_CHARS_MAX = 300;
    private static final String SAME_MODE = "Set millrace.security.enabled to the same value on all brokers";
    private static final String SAME_CA =
            "All brokers need a valid broker certificate from an authority in millrace.security.tls.ca";

    private final Executor blocking;
    private final Optional<BrokerTls> tls;
    private final Set<Endpoint> mismatches = ConcurrentHashMap.newKeySet();
    private final RateLimitedLog mismatchLog = new RateLimitedLog(LOG);

    PeerClient(ActorSystem<?> system, Optional<BrokerTls> tls) {
        this(system.dispatchers().lookup(DispatcherSelector.blocking()), tls);
    }

    PeerClient(Executor blocking, Optional<BrokerTls> tls) {
        this.blocking = blocking;
        this.tls = tls;
    }

    /** Returns the peer's status, or empty if no Millrace broker responds at that HTTP address. */
    CompletableFuture<Optional<BrokerStatus>> status(Endpoint peer, BootstrapService.StatusRequest request) {
        return CompletableFuture.supplyAsync(
                () -> post(peer, "status", request, BrokerStatus.class, (status, id) -> status.brokerId() == id),
                blocking);
    }

    /**
     * Returns the addresses at which a process runs but could not be reached because its security settings do not match
     * this broker's. The reasons are logged.
     */
    Set<Endpoint> securityMismatches() {
        return Set.copyOf(mismatches);
    }

    /** Returns whether the broker with this id grants its support. */
    CompletableFuture<Boolean> support(Endpoint peer, int brokerId, BootstrapService.SupportRequest request) {
        return CompletableFuture.supplyAsync(
                () -> post(peer, "support", request, Boolean.class, (granted, id) -> id == brokerId)
                        .orElse(false),
                blocking);
    }

    /** @param isFrom tests whether a response may come from the broker with the id in the server's certificate */
    private <T> Optional<T> post(
            Endpoint peer, String name, Object request, Class<T> responseType, BiPredicate<T, Integer> isFrom) {
        try {
            HttpURLConnection connection = open(peer, name);
            try {
                try (OutputStream out = connection.getOutputStream()) {
                    out.write(BootstrapService.JSON.writeValueAsBytes(request));
                }
                OptionalInt certified = connection instanceof HttpsURLConnection https
                        ? certifiedId((X509Certificate) https.getServerCertificates()[0])
                        : OptionalInt.empty();
                int code = connection.getResponseCode();
                if (tls.isPresent() && (code == HTTP_UNAUTHORIZED || code == HTTP_FORBIDDEN)) {
                    onMismatch(peer, "it does not accept this broker's certificate (HTTP " + code + "). " + SAME_CA);
                    return Optional.empty();
                }
                T response;
                try (InputStream in = connection.getInputStream()) {
                    response = BootstrapService.JSON.readValue(in.readNBytes(RESPONSE_BYTES_MAX), responseType);
                }
                if (tls.isPresent() && response != null && !isFrom.test(response, certified.orElseThrow())) {
                    onMismatch(peer, "it has the certificate of another broker, " + certified.orElseThrow());
                    return Optional.empty();
                }
                mismatches.remove(peer);
                return Optional.ofNullable(response);
            } finally {
                connection.disconnect();
            }
        } catch (IOException | RuntimeException e) {
            LOG.debug("The {} request to {} failed", name, peer, e);
            diagnose(peer, e);
            return Optional.empty();
        }
    }

    /** Checks for a revocation again, because a resumed session skips the trust manager. */
    private OptionalInt certifiedId(X509Certificate certificate) throws SSLHandshakeException {
        if (tls.orElseThrow().revocations().contains(CertificateId.of(certificate))) {
            throw new SSLHandshakeException("its certificate is revoked");
        }
        return CertificateIdentity.brokerId(certificate);
    }

    private HttpURLConnection open(Endpoint peer, String name) throws IOException {
        // The peer may not know the name by which this broker calls it, but it accepts every address as Host.
        String address = InetAddress.getByName(peer.host()).getHostAddress();
        String literal = address.contains(":") ? "[" + address + "]" : address;
        String scheme = tls.isPresent() ? "https" : "http";
        URL url = URI.create(scheme + "://" + literal + ":" + peer.port() + "/bootstrap/v1/" + name)
                .toURL();
        HttpURLConnection connection = (HttpURLConnection) url.openConnection(Proxy.NO_PROXY);
        if (connection instanceof HttpsURLConnection https) {
            BrokerTls own = tls.orElseThrow();
            https.setSSLSocketFactory(own.peerSocketFactory());
            // A peer is identified by its broker id, not by its host name.
            https.setHostnameVerifier((host, session) -> own.brokerIdOf(session).isPresent());
        }
        connection.setConnectTimeout(CONNECT_TIMEOUT_MILLIS);
        connection.setReadTimeout(READ_TIMEOUT_MILLIS);
        connection.setInstanceFollowRedirects(false);
        connection.setRequestProperty("Content-Type", "application/json");
        connection.setDoOutput(true);
        return connection;
    }

    /** A failure that has no clear cause, such as a reset connection, leaves an earlier diagnosis in place. */
    private void diagnose(Endpoint peer, Exception failure) {
        if (failure instanceof ConnectException
                || failure instanceof NoRouteToHostException
                || failure instanceof UnknownHostException
                || failure instanceof SocketTimeoutException) {
            mismatches.remove(peer);
        } else if (tls.isEmpty()) {
            if (usesTls(peer)) {
                onMismatch(peer, "it uses TLS, but security is off on this broker. " + SAME_MODE);
            }
        } else if (failure instanceof SSLException && !(failure.getCause() instanceof IOException)) {
            String message = ClientText.escape(String.valueOf(failure.getMessage()), MESSAGE_CHARS_MAX);
            if (failure.getCause() instanceof CertificateException) {
                onMismatch(peer, "this broker does not trust its certificate: " + message + ". " + SAME_CA);
            } else if (message.contains("unrecognized SSL message")) { // The JDK has no exception type for this.
                onMismatch(peer, "it does not use TLS, but security is on for this broker. " + SAME_MODE);
            } else if (failure instanceof SSLHandshakeException) {
                onMismatch(peer, "the TLS handshake failed: " + message + ". " + SAME_CA);
            }
        }
    }

    /** Returns whether a port responds to a TLS handshake with a certificate. The probe trusts none. */
    private static boolean usesTls(Endpoint peer) {
        try (Socket socket = new Socket()) {
            socket.connect(new InetSocketAddress(peer.host(), peer.port()), CONNECT_TIMEOUT_MILLIS);
            socket.setSoTimeout(READ_TIMEOUT_MILLIS);
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(new KeyManager[0], new TrustManager[0], null);
            ((SSLSocket) context.getSocketFactory().createSocket(socket, null, peer.port(), true)).startHandshake();
            return true;
        } catch (IOException | GeneralSecurityException e) {
            return e.getCause() instanceof CertificateException;
        }
    }

    private void onMismatch(Endpoint peer, String reason) {
        if (mismatches.size() < MISMATCHES_MAX) {
            mismatches.add(peer);
        }
        mismatchLog.warn("Cannot form a cluster with the broker at {}: {}", peer, reason);
    }
}
