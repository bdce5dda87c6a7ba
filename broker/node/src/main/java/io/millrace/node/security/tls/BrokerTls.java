package io.millrace.node.security.tls;

import io.millrace.common.net.PeriodicTask;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.SecuritySettings;
import io.millrace.node.security.tls.BoringSslContexts.Role;
import io.millrace.node.storage.NativeLibraries;
import io.millrace.node.storage.StartupException;
import io.millrace.protocol.security.CertificateId;
import io.millrace.protocol.security.CertificateIdentity;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.TlsStores;
import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The source of TLS engines for all of a broker's ports.
 *
 * <p>It reads the files periodically and compares their content, so it does not matter how they are replaced. New
 * files take effect together, and only if they are valid together. They apply to new connections only.
 *
 * <p>The client and replication ports use BoringSSL if they can. Their engines must be released, which Netty's {@code
 * SslHandler} does. Akka never releases an engine, so its ports always use the JDK.
 *
 * <p>Thread-safe.
 */
public final class BrokerTls implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(BrokerTls.class);

    private static final long REVOCATION_CHECK_MILLIS = 500;
    private static final String HTTP2 = "h2";

    /** The files that hold certificates. */
    public enum CertificateFile {
        CERTIFICATE,
        CA,
        /** The authorities of clients, which come from {@code ca} unless {@code client-ca} is set. */
        CLIENT_CA
    }

    private final SecuritySettings.Tls settings;
    private final int brokerId;
    private final BrokerSettings.ClientListener listeners;
    private final ScheduledExecutorService reloader = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().name("tls-reload").daemon().factory());

    private final RevocationList revocations;

    /** The certificate with which each other broker has last authenticated. Only the CA can add keys. */
    private final Map<Integer, CertificateId> peerCertificates = new ConcurrentHashMap<>();

    /** Why BoringSSL cannot be used with any files. */
    private final Optional<String> jdkReason;

    private volatile TlsContexts current;
    private volatile Optional<BoringSslContexts> boringSsl = Optional.empty();
    private volatile Optional<String> reloadFailure = Optional.empty();

    private BrokerTls(
            SecuritySettings.Tls settings, int brokerId, BrokerSettings.ClientListener listeners, Path dataDirectory) {
        this.settings = settings;
        this.brokerId = brokerId;
        this.listeners = listeners;
        this.revocations = new RevocationList(dataDirectory);
        this.current = load(settings, brokerId, revocations::contains);
        this.jdkReason = settings.jdkOnly()
                ? Optional.of("millrace.security.tls.provider is jdk")
                : NativeLibraries.loadBoringSsl(dataDirectory);
    }

    /**
     * Loads the files and starts to reload them periodically.
     *
     * @return empty if security is off
     * @throws StartupException if the files cannot be used
     */
    public static Optional<BrokerTls> open(BrokerSettings settings) {
        return settings.security().tls().map(files -> {
            BrokerTls tls = new BrokerTls(files, settings.brokerId(), settings.clientListener(), settings.dataDir());
            tls.selectProvider();
            tls.logLoaded();
            var _ = PeriodicTask.retrying("tls-reload", tls::reload).start(tls.reloader, files.reloadInterval());
            var unusedToo = PeriodicTask.retrying("revocation-check", tls.revocations::refresh)
                    .start(tls.reloader, Duration.ZERO, Duration.ofMillis(REVOCATION_CHECK_MILLIS));
            return tls;
        });
    }

    /** Throws a {@link StartupException} if {@link #open} would, or if the certificate lacks a listener's host. */
    public static void check(BrokerSettings settings) {
        settings.security()
                .tls()
                .map(files -> load(files, settings.brokerId(), id -> false))
                .flatMap(loaded -> uncoveredListener(loaded, settings.clientListener()))
                .ifPresent(problem -> {
                    throw new StartupException(problem);
                });
    }

    private static Optional<String> uncoveredListener(TlsContexts loaded, BrokerSettings.ClientListener listeners) {
        return listeners.named().stream()
                .filter(listener -> listener.security().usesTls())
                .flatMap(listener ->
                        uncovered(loaded, listener.advertised().host(), listener.key("advertised-host")).stream())
                .findFirst();
    }

    private static Optional<String> uncovered(TlsContexts loaded, String host, String key) {
        List<String> hosts = CertificateIdentity.hosts(loaded.files().identity().certificate());
        return hosts.stream().anyMatch(name -> covers(name, host))
                ? Optional.empty()
                : Optional.of("The TLS certificate is valid for " + hosts + ", but not for the advertised host " + host
                        + ", so clients will reject it. Issue a certificate for that host, or change millrace." + key);
    }

    private static TlsContexts load(SecuritySettings.Tls settings, int brokerId, Predicate<CertificateId> isRevoked) {
        try {
            return TlsContexts.create(TlsFiles.read(settings), brokerId, isRevoked);
        } catch (IOException e) {
            throw new StartupException("cannot use the TLS files: " + e.getMessage(), e);
        }
    }

    /** Replaces BoringSSL's contexts with those for the current files. In between, new connections use the JDK. */
    private void selectProvider() {
        boringSsl.ifPresent(BoringSslContexts::close);
        Optional<String> reason = jdkReason.or(() -> BoringSslContexts.findUnsupported(current.files())
                .map(certificate -> "BoringSSL does not support the key of " + certificate.getSubjectX500Principal()
                        + ". Set millrace.security.tls.provider to jdk on all brokers, so that they accept it"));
        if (reason.isEmpty()) {
            try {
                boringSsl = Optional.of(new BoringSslContexts(current.files(), revocations::contains));
            } catch (IOException | GeneralSecurityException | RuntimeException e) {
                reason = Optional.of("BoringSSL cannot use the TLS files: " + e);
            }
        }
        LOG.info(
                "The TLS provider of the client and replication ports is {}",
                reason.map(text -> "the JDK, because " + text).orElse("BoringSSL"));
    }

    /** Returns an engine with the rules of {@link #newServerEngine}. It also supports ALPN, which gRPC requires. */
    public SSLEngine newClientPortEngine() {
        return newBoringSslEngine(Role.CLIENT_PORT, null, -1).orElseGet(() -> {
            SSLEngine engine = newServerEngine();
            engine.setHandshakeApplicationProtocolSelector((_, offered) -> offered.contains(HTTP2) ? HTTP2 : "");
            return engine;
        });
    }

    /** Returns an engine with the rules of {@link #newPeerServerEngine}. */
    public SSLEngine newReplicationServerEngine() {
        return newBoringSslEngine(Role.REPLICATION_SERVER, null, -1).orElseGet(this::newPeerServerEngine);
    }

    /** Returns an engine with the rules of {@link #newPeerClientEngine}. */
    public SSLEngine newReplicationClientEngine(String host, int port) {
        return newBoringSslEngine(Role.REPLICATION_CLIENT, host, port).orElseGet(() -> newPeerClientEngine(host, port));
    }

    private Optional<SSLEngine> newBoringSslEngine(Role role, @Nullable String host, int port) {
        Optional<SSLEngine> engine = boringSsl.flatMap(contexts -> contexts.newEngine(role, host, port));
        engine.ifPresent(revocations::track);
        return engine;
    }

    /** Returns an engine for the HTTP port. A client may present a certificate, which must then be valid. */
    public SSLEngine newServerEngine() {
        SSLEngine engine = configure(current.clients().createSSLEngine(), false);
        engine.setWantClientAuth(true);
        return engine;
    }

    /** Returns an engine that accepts only clients with a broker's certificate. */
    public SSLEngine newPeerServerEngine() {
        SSLEngine engine = configure(current.peers().createSSLEngine(), false);
        engine.setNeedClientAuth(true);
        return engine;
    }

    /** Returns an engine that accepts any broker as the server. The caller checks its id with {@link #principalOf}. */
    public SSLEngine newPeerClientEngine(String host, int port) {
        return configure(current.peers().createSSLEngine(host, port), true);
    }

    /** Returns a factory with the rules of {@link #newPeerClientEngine}. Do not keep it: it does not see reloads. */
    public SSLSocketFactory peerSocketFactory() {
        return current.peers().getSocketFactory();
    }

    private SSLEngine configure(SSLEngine engine, boolean isClient) {
        revocations.track(engine);
        engine.setUseClientMode(isClient);
        SSLParameters parameters = engine.getSSLParameters();
        parameters.setProtocols(TlsStores.PROTOCOLS.toArray(String[]::new));
        parameters.setCipherSuites(TlsContexts.CIPHER_SUITES.toArray(String[]::new));
        parameters.setUseCipherSuitesOrder(true);
        engine.setSSLParameters(parameters);
        return engine;
    }

    /**
     * Returns the identity of the other side of a session that one of this object's engines or sockets has established.
     * A broker principal is always vouched for by {@code ca}.
     *
     * @return empty if the other side presented no certificate, a revoked one, or one without a usable name
     */
    public Optional<Principal> principalOf(SSLSession session) {
        Optional<X509Certificate> accepted =
                certificateOf(session).filter(certificate -> !revocations.contains(CertificateId.of(certificate)));
        accepted.ifPresent(certificate -> CertificateIdentity.brokerId(certificate)
                .ifPresent(id -> peerCertificates.put(id, CertificateId.of(certificate))));
        return accepted.flatMap(CertificateIdentity::principal);
    }

    /** Returns the id of the broker that {@link #principalOf} finds. */
    public OptionalInt brokerIdOf(SSLSession session) {
        return principalOf(session).stream()
                .filter(principal -> principal.type().equals(Principal.BROKER))
                .mapToInt(principal -> Integer.parseInt(principal.name()))
                .findFirst();
    }

    public RevocationList revocations() {
        return revocations;
    }

    public CertificateId ownCertificate() {
        return CertificateId.of(current.files().identity().certificate());
    }

    /** Returns this broker's id if it uses a certificate, or the id of a live broker that last connected with it. */
    public Optional<Integer> brokerUsing(CertificateId certificate, IntPredicate isAlive) {
        return certificate.matches(ownCertificate())
                ? Optional.of(brokerId)
                : peerCertificates.entrySet().stream()
                        .filter(peer -> certificate.matches(peer.getValue()))
                        .map(Map.Entry::getKey)
                        .filter(id -> id != brokerId && isAlive.test(id))
                        .findAny();
    }

    /** Returns the verified certificate of the other side of a session, if it presented one. */
    public static Optional<X509Certificate> certificateOf(SSLSession session) {
        try {
            return Optional.of((X509Certificate) session.getPeerCertificates()[0]);
        } catch (SSLPeerUnverifiedException e) {
            return Optional.empty();
        }
    }

    /** Returns the certificate that expires first among those in use from a file. */
    public X509Certificate firstToExpire(CertificateFile file) {
        TlsFiles files = current.files();
        List<X509Certificate> certificates = switch (file) {
            case CERTIFICATE -> files.identity().chain();
            case CA -> files.brokerAuthorities();
            case CLIENT_CA -> files.clientAuthorities();
        };
        return certificates.stream()
                .min(Comparator.comparing(X509Certificate::getNotAfter))
                .orElseThrow();
    }

    /** Returns why the files on disk are not in use, or empty if they are. */
    public Optional<String> reloadFailure() {
        return reloadFailure;
    }

    /** Reads the files now, and uses them if they have changed and are valid. */
    public synchronized void reload() {
        try {
            TlsFiles files = TlsFiles.read(settings);
            if (!files.equals(current.files()) && !reloader.isShutdown()) {
                checkPeersAccept(files);
                current = TlsContexts.create(files, brokerId, revocations::contains);
                selectProvider();
                logLoaded();
            }
            reloadFailure = Optional.empty();
        } catch (IOException | RuntimeException e) {
            Optional<String> failure =
                    Optional.of(e instanceof IOException ? String.valueOf(e.getMessage()) : e.toString());
            if (!failure.equals(reloadFailure)) {
                LOG.warn("Cannot reload the TLS files, so the previous ones stay in use: {}", failure.get());
            }
            reloadFailure = failure;
        }
    }

    /** This broker could fall back to the JDK, but the others would reject its next replication connection. */
    private void checkPeersAccept(TlsFiles files) throws IOException {
        if (!settings.jdkOnly()
                && BoringSslContexts.findUnsupported(current.files()).isEmpty()
                && !BoringSslContexts.supports(files.identity().certificate().getPublicKey())) {
            throw new IOException(
                    "BoringSSL does not support the type of the new key; first set millrace.security.tls.provider to jdk on all brokers");
        }
    }

    private void logLoaded() {
        X509Certificate own = current.files().identity().certificate();
        Instant expiry = own.getNotAfter().toInstant();
        List<String> hosts = CertificateIdentity.hosts(own);
        LOG.info(
                "Loaded the TLS certificate {} for {}, which is valid until {}",
                own.getSerialNumber().toString(16),
                hosts,
                expiry);
        uncovered(current, listeners.advertised().host(), "client.advertised-host")
                .ifPresent(LOG::warn);
        uncoveredListener(current, listeners).ifPresent(LOG::warn);
    }

    /** Returns whether a subject alternative name matches a host (RFC 6125). It performs no DNS lookup. */
    static boolean covers(String name, String host) {
        if (name.contains(":") && host.contains(":")) {
            try {
                return InetAddress.getByName("[" + name + "]").equals(InetAddress.getByName("[" + host + "]"));
            } catch (UnknownHostException e) {
                return false;
            }
        }
        return name.equalsIgnoreCase(host) || name.equalsIgnoreCase(host.replaceFirst("^[^.]+\\.", "*."));
    }

    /** Stops reloading. Engines can still be created, but only the JDK's. */
    @Override
    public synchronized void close() {
        reloader.shutdown();
        boringSsl.ifPresent(BoringSslContexts::close);
        revocations.refresh();
    }
}
