package io.millrace.broker;

import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.Metadata;
import io.grpc.TlsChannelCredentials;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.MetadataUtils;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.HostPort;
import io.millrace.node.config.SettingsLoader;
import io.millrace.protocol.security.CertifiedKey;
import io.millrace.protocol.security.Pem;
import io.millrace.protocol.security.SecurityDirectory;
import io.millrace.protocol.security.TlsStores;
import io.millrace.requests.Apis;
import io.millrace.testing.Await;
import io.millrace.testing.ClusterLayout;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;

/** A real broker in this JVM, with gRPC and HTTP on loopback, LevelDB, and logs on disk. */
public final class TestBroker implements AutoCloseable {
    /** The super user of a secure broker. */
    public static final String ADMIN = "admin";

    public static final String ADMIN_PASSWORD = "test-admin-password";

    private final Broker broker;
    private final BrokerSettings settings;
    private final List<ManagedChannel> channels = new CopyOnWriteArrayList<>();
    private final ManagedChannel channel;

    private TestBroker(Broker broker, BrokerSettings settings) {
        this.broker = broker;
        this.settings = settings;
        this.channel = newChannel(defaultAuthorization(), Optional.empty());
    }

    /**
     * Starts a broker with security. {@link #channel()} and {@link #http} then act as {@link #ADMIN}. A second start in
     * the same directory reuses the data and the certificates.
     */
    public static TestBroker startSecure(Path directory, Map<String, String> overrides) throws Exception {
        BrokerSettings settings = secureSettings(directory, overrides);
        TestBroker started = new TestBroker(Broker.start(settings), settings);
        started.broker.whenReady().toCompletableFuture().get(Await.TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        return started;
    }

    /** Returns the settings of broker 1, with the subdirectories {@code data} and {@code security}. */
    public static BrokerSettings secureSettings(Path directory, Map<String, String> overrides) throws IOException {
        Path files = directory.resolve("security");
        SecurityDirectory security = Files.exists(files)
                ? SecurityDirectory.open(files)
                : SecurityDirectory.init(files, Map.of(1, List.of("localhost", "127.0.0.1")), ADMIN, ADMIN_PASSWORD);
        return settings(Optional.of(security.brokerConfig(1)), directory.resolve("data"), overrides);
    }

    /** Returns the value of an {@code Authorization} header. */
    public static String basic(String user, String password) {
        return "Basic " + Base64.getEncoder().encodeToString((user + ":" + password).getBytes(StandardCharsets.UTF_8));
    }

    /** Returns the files of a secure broker. */
    public SecurityDirectory security() throws IOException {
        return SecurityDirectory.open(settings.dataDir().resolveSibling("security"));
    }

    /** Returns a client certificate that a secure broker accepts as {@code User:name}. */
    public CertifiedKey issueClient(String name) throws IOException {
        Instant now = Instant.now();
        return security().authority().issueClient(name, now.minusSeconds(60), now.plus(Duration.ofDays(1)));
    }

    /** Returns a client's context that trusts a secure broker. */
    public SSLContext sslContext(Optional<CertifiedKey> certificate) {
        return TlsStores.context(certificate, authorities());
    }

    public TrustManager trustManager() {
        return TlsStores.trustManager(authorities());
    }

    /** Returns a new channel, with TLS if the broker is secure. It is closed with the broker. */
    public ManagedChannel newChannel(Optional<String> authorization, Optional<CertifiedKey> certificate) {
        int port = settings.clientListener().address().port();
        ManagedChannelBuilder<?> builder;
        if (settings.security().enabled()) {
            var tls = TlsChannelCredentials.newBuilder().trustManager(TlsStores.trustManager(authorities()));
            certificate.ifPresent(key -> tls.keyManager(TlsStores.keyManagers(key)));
            builder = Grpc.newChannelBuilderForAddress("127.0.0.1", port, tls.build());
        } else {
            builder = NettyChannelBuilder.forAddress("127.0.0.1", port).usePlaintext();
        }
        authorization.ifPresent(value -> {
            Metadata headers = new Metadata();
            headers.put(Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER), value);
            builder.intercept(MetadataUtils.newAttachHeadersInterceptor(headers));
        });
        ManagedChannel created = builder.maxInboundMessageSize(16 << 20).build();
        channels.add(created);
        return created;
    }

    private Optional<String> defaultAuthorization() {
        return settings.security().enabled() ? Optional.of(basic(ADMIN, ADMIN_PASSWORD)) : Optional.empty();
    }

    private List<X509Certificate> authorities() {
        try {
            return Pem.readCertificates(settings.security().tls().orElseThrow().ca());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public static TestBroker start(Path directory, Map<String, String> overrides) throws Exception {
        BrokerSettings settings = settings(directory, overrides);
        TestBroker started = new TestBroker(Broker.start(settings), settings);
        started.broker.whenReady().toCompletableFuture().get(Await.TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        return started;
    }

    public static TestBroker startUnready(BrokerSettings settings) {
        return new TestBroker(Broker.start(settings), settings);
    }

    /** Waits until the client port and the HTTP port are open. */
    public void awaitServing() {
        HostPort client = settings.clientListener().address();
        Await.untilNotThrown(
                "the client port is open", IOException.class, () -> new Socket(client.host(), client.port()).close());
        // An open HTTP port is not enough, because EarlyProbes holds it first, and closes it before the server starts.
        Await.untilNotThrown("the HTTP server responds", IOException.class, () -> http("/alive"));
    }

    public static BrokerSettings settings(Path directory, Map<String, String> overrides) {
        return settings(Optional.empty(), directory, overrides);
    }

    private static BrokerSettings settings(Optional<Path> file, Path directory, Map<String, String> overrides) {
        // The ports stay reserved, because tests restart a closed broker with the same settings.
        Map<String, String> all = new ClusterLayout(1).settings(1, directory);
        all.put("millrace.cluster.bootstrap-delay", "0");
        all.putAll(overrides);
        return SettingsLoader.load(file, Map.of(), all);
    }

    public ManagedChannel channel() {
        return channel;
    }

    public int clientPort() {
        return settings.clientListener().address().port();
    }

    public BrokerSettings settings() {
        return settings;
    }

    public Apis apis() {
        return broker().apis();
    }

    public Broker broker() {
        return broker;
    }

    public HttpResponse<String> http(String path) throws Exception {
        return http("GET", path);
    }

    public HttpResponse<String> http(String method, String path) throws Exception {
        return http(method, path, defaultAuthorization(), Optional.empty());
    }

    public HttpResponse<String> http(
            String method, String path, Optional<String> authorization, Optional<CertifiedKey> certificate)
            throws Exception {
        HttpRequest.Builder request =
                HttpRequest.newBuilder(httpUri(path)).method(method, HttpRequest.BodyPublishers.noBody());
        authorization.ifPresent(value -> request.header("Authorization", value));
        return httpClient(certificate).send(request.build(), HttpResponse.BodyHandlers.ofString());
    }

    public URI httpUri(String path) {
        return URI.create(
                settings.security().httpScheme() + "://" + settings.http().address() + path);
    }

    public HttpClient httpClient(Optional<CertifiedKey> certificate) {
        return settings.security().enabled()
                ? HttpClient.newBuilder().sslContext(sslContext(certificate)).build()
                : HttpClient.newHttpClient();
    }

    @Override
    public void close() {
        channels.forEach(ManagedChannel::shutdownNow);
        broker.close();
    }
}
