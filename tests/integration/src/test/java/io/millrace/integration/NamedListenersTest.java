package io.millrace.integration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.broker.Broker;
import io.millrace.cli.MillraceCli;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.NewTopic;
import io.millrace.client.common.Credentials;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.common.TlsSettings;
import io.millrace.client.serialization.Serdes;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.SettingsLoader;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Pem;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.security.SecurityDirectory;
import io.millrace.protocol.security.TlsStores;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.GetIdentityRequest;
import io.millrace.protocol.v1.GetIdentityResponse;
import io.millrace.protocol.v1.ListBrokersRequest;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.testing.Await;
import io.millrace.testing.ClusterLayout;
import io.millrace.testing.CommandWords;
import io.millrace.testing.Ports;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.FetchRequestData;
import org.apache.kafka.common.message.FindCoordinatorRequestData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.FetchRequest;
import org.apache.kafka.common.requests.FetchResponse;
import org.apache.kafka.common.requests.FindCoordinatorRequest;
import org.apache.kafka.common.requests.FindCoordinatorResponse;
import org.apache.kafka.common.requests.MetadataRequest;
import org.apache.kafka.common.requests.MetadataResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Three secure brokers with a listener for each security protocol. Broker 3 lacks the listener "partial". */
@Tag("slow")
@Timeout(120)
class NamedListenersTest {
    private static final String PASSWORD = "the-admin-password";
    private static final Credentials ADMIN = Credentials.password("admin", PASSWORD);
    private static final Map<String, String> LISTENERS = Map.of(
            "open", "PLAINTEXT", "partial", "PLAINTEXT", "sasl", "SASL_PLAINTEXT", "mutual", "SSL", "tls", "SASL_SSL");
    private static final ClusterLayout LAYOUT = new ClusterLayout(3);
    private static final Map<String, Integer> PORTS = new HashMap<>();
    private static final Map<Integer, Broker> BROKERS = new HashMap<>();

    private static Path directory;
    private static SecurityDirectory security;
    private static TlsSettings certificate;

    @BeforeAll
    static void start(@TempDir Path temporary) throws Exception {
        directory = temporary;
        List<String> hosts = List.of("localhost", "127.0.0.1");
        security = SecurityDirectory.init(
                directory.resolve("security"), Map.of(1, hosts, 2, hosts, 3, hosts), "admin", PASSWORD);
        var key = security.authority()
                .issueClient(
                        "admin", Instant.now().minusSeconds(60), Instant.now().plusSeconds(3_600));
        certificate = TlsSettings.of(TlsStores.context(Optional.of(key), Pem.readCertificates(security.caFile())));
        for (int id = 1; id <= 3; id++) {
            BROKERS.put(id, Broker.start(settings(id, Map.of())));
        }
        BROKERS.values()
                .forEach(broker -> broker.whenReady().toCompletableFuture().join());
        try (var admin = client("sasl").credentials(ADMIN).build()) {
            admin.security()
                    .createAcls(List.of(
                            Acl.allow(Principal.ANONYMOUS, Operation.ALL, Resource.topic("public")),
                            Acl.allow(Principal.ANONYMOUS, Operation.ALL, Resource.topic("copy")),
                            Acl.allow(Principal.ANONYMOUS, Operation.ALL, Resource.group("*")),
                            Acl.allow(Principal.ANONYMOUS, Operation.ALL, Resource.transactionalId("*")),
                            Acl.allow(Principal.ANY_USER, Operation.ALL, Resource.topic("private"))));
            admin.admin().createTopic("copy", 1, 1);
            admin.admin().createTopic("private", 1, 1);
            // Each broker elects its leader after it has applied the changes above.
            admin.admin().createTopic(new NewTopic("public", List.of(List.of(1), List.of(2), List.of(3))));
        }
    }

    @BeforeEach
    void awaitLeaders() throws Exception {
        Await.until(
                "all partitions have leaders",
                () -> metadata("open", 12).errorCounts().keySet().equals(Set.of(Errors.NONE)));
    }

    @AfterAll
    static void stop() {
        BROKERS.values().stream()
                .map(broker -> CompletableFuture.runAsync(broker::close, task -> new Thread(task).start()))
                .toList()
                .forEach(CompletableFuture::join);
    }

    @ParameterizedTest
    @ValueSource(strings = {"open", "sasl", "tls"})
    void kafkaClientsStayOnTheirListener(String listener) throws Exception {
        Map<String, Object> config = kafka(listener);
        try (Admin admin = Admin.create(config);
                var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
                var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            assertThat(admin.describeCluster().nodes().get()).hasSize(3).allMatch(node -> isOn(listener, node));
            assertThat(producer.partitionsFor("public")).allMatch(partition -> isOn(listener, partition.leader()));
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("public", 2, listener, "x".repeat(200_000)))
                    .get();
            producer.commitTransaction();
            consumer.subscribe(List.of("public"));
            assertThat(consumer.poll(Duration.ofSeconds(60))).isNotEmpty();
            assertThat(admin.describeConsumerGroups(List.of(listener))
                            .all()
                            .get()
                            .values())
                    .allMatch(group -> isOn(listener, group.coordinator()));
        }
    }

    @Test
    void eachListenerAcceptsOnlyItsKindOfCredentials() {
        Map<String, MillraceClient.Builder> accepted = Map.of(
                "open",
                client("open"),
                "partial",
                client("partial"),
                "sasl",
                client("sasl").credentials(ADMIN),
                "mutual",
                client("mutual").tls(certificate),
                "tls",
                client("tls").tls(certificate).credentials(ADMIN));
        accepted.forEach((listener, builder) -> {
            try (var client = builder.build();
                    var producer = client.newProducer(Serdes.string(), Serdes.string())) {
                IntStream.range(0, 12)
                        .mapToObj(key -> producer.send("public", "key" + key, "value"))
                        .toList()
                        .forEach(CompletableFuture::join);
                assertThat(client.admin().describeCluster().brokers())
                        .hasSize(listener.equals("partial") ? 2 : 3)
                        .allMatch(broker -> broker.address().port() == port(listener, broker.id()));
            }
        });
        for (var builder : List.of(
                client("open").credentials(ADMIN),
                client("sasl"),
                client("mutual").tls(TlsSettings.trusting(security.caFile())),
                client("mutual").tls(certificate).credentials(ADMIN),
                client("tls").tls(certificate))) {
            try (var client = builder.build()) {
                assertFails(() -> identityOf(client), ErrorCode.NOT_AUTHENTICATED);
            }
        }
        assertThatThrownBy(() -> metadata("sasl", 12)).isInstanceOf(IOException.class);
    }

    @Test
    void anonymousClientIsAnOrdinaryUser() {
        try (var client = client("open").build()) {
            assertThat(identityOf(client))
                    .isEqualTo(GetIdentityResponse.newBuilder()
                            .setPrincipal(Principal.ANONYMOUS.toString())
                            .setMechanism("anonymous")
                            .build());
            assertFails(() -> client.admin().describeTopic("private"), ErrorCode.NOT_AUTHORIZED);
            assertFails(
                    () -> client.call(AdminServiceGrpc.getListBrokersMethod(), ListBrokersRequest.getDefaultInstance()),
                    ErrorCode.NOT_AUTHORIZED);
            assertThat(client.admin().describeCluster().brokers())
                    .allMatch(broker -> broker.listeners().isEmpty());
            assertThat(client.routes().create("copy", "public", "copy", "false").owner())
                    .isEqualTo("User:ANONYMOUS");
        }
    }

    @Test
    void brokerWithoutTheListenerIsOmitted() throws Exception {
        MetadataResponse response = metadata("partial", 12);
        assertThat(response.brokers())
                .hasSize(2)
                .allMatch(node -> isOn("partial", node))
                .contains(response.controller());
        var topic = response.data().topics().find("public");
        assertThat(topic.partitions()).extracting(one -> one.leaderId()).containsExactly(1, 2, -1);
        assertThat(topic.partitions().get(2).offlineReplicas()).containsExactly(3);
        assertThat(response.errorCounts()).containsOnlyKeys(Errors.NONE, Errors.LISTENER_NOT_FOUND);
        assertThat(metadata("partial", 5).errorCounts()).containsOnlyKeys(Errors.NONE, Errors.LEADER_NOT_AVAILABLE);

        var wanted = new FetchRequestData.FetchTopic().setTopicId(topic.topicId());
        IntStream.of(1, 2)
                .forEach(number -> wanted.partitions()
                        .add(new FetchRequestData.FetchPartition()
                                .setPartition(number)
                                .setPartitionMaxBytes(100)));
        var fetched = (FetchResponse)
                call("partial", new FetchRequest(new FetchRequestData().setTopics(List.of(wanted)), (short) 16));
        assertThat(List.copyOf(fetched.data().nodeEndpoints()))
                .extracting(node -> node.port())
                .containsExactly(port("partial", 2));

        var find = new FindCoordinatorRequestData()
                .setCoordinatorKeys(
                        IntStream.range(0, 30).mapToObj(i -> "group" + i).toList());
        var found =
                (FindCoordinatorResponse) call("partial", new FindCoordinatorRequest.Builder(find).build((short) 4));
        assertThat(found.coordinators())
                .allMatch(one -> one.errorCode() == Errors.COORDINATOR_NOT_AVAILABLE.code()
                        || one.port() == port("partial", one.nodeId()));
    }

    @Test
    void listenerThatIsAddedByARestartIsRegisteredAndDescribed() throws Exception {
        Objects.requireNonNull(BROKERS.get(2)).close();
        Broker restarted = Broker.start(settings(
                2,
                Map.of(
                        "listeners.late.port",
                        port("late", 2),
                        "listeners.late.advertised-host",
                        "localhost",
                        "listeners.late.security-protocol",
                        "SASL_PLAINTEXT")));
        BROKERS.put(2, restarted);
        restarted.whenReady().toCompletableFuture().join();
        String address = "localhost:" + port("late", 2);

        Await.until(
                "the new listener is advertised",
                () -> cli("cluster -b " + address).matches("(?s).*2 +late +" + address + " +SASL_PLAINTEXT.*"));
        assertThat(cli("broker list -b " + address)).containsPattern("1 +- +up").contains(address);
        try (Admin admin = Admin.create(kafka("sasl"))) {
            var broker = new ConfigResource(ConfigResource.Type.BROKER, "2");
            var config = admin.describeConfigs(List.of(broker))
                    .all()
                    .get()
                    .values()
                    .iterator()
                    .next();
            assertThat(config.get("advertised.listeners").value())
                    .startsWith("DEFAULT://")
                    .contains(",LATE://" + address);
            assertThat(config.get("listeners").value()).contains("LATE://127.0.0.1:");
        }
    }

    @Test
    void certificateMustNameTheAdvertisedHost() {
        assertThatThrownBy(() -> Broker.start(settings(1, Map.of("listeners.tls.advertised-host", "example.org"))))
                .hasMessageContainingAll("not for the advertised host example.org", "listeners.tls.advertised-host");
    }

    private static BrokerSettings settings(int id, Map<String, Object> changes) {
        Map<String, Object> all = new HashMap<>(Map.of("cache-heap-percent", 5, "cluster.bootstrap-delay", 0));
        List.of("http.host", "client.host", "cluster.host").forEach(key -> all.put(key, "127.0.0.1"));
        LISTENERS.forEach((name, protocol) -> {
            if (id != 3 || !name.equals("partial")) {
                all.put("listeners." + name + ".port", port(name, id));
                all.put("listeners." + name + ".security-protocol", protocol);
            }
        });
        all.putAll(changes);
        Map<String, String> overrides = LAYOUT.settings(id, directory.resolve("broker-" + id));
        all.forEach((key, value) -> overrides.put("millrace." + key, value.toString()));
        return SettingsLoader.load(Optional.of(security.brokerConfig(id)), Map.of(), overrides);
    }

    private static int port(String listener, int broker) {
        return PORTS.computeIfAbsent(listener + broker, key -> Ports.reserveOne());
    }

    private static boolean isOn(String listener, Node node) {
        return node.port() == port(listener, node.id());
    }

    private static MillraceClient.Builder client(String listener) {
        return MillraceClient.builder()
                .bootstrap("127.0.0.1:" + port(listener, 1))
                .allowPlaintextCredentials();
    }

    private static Map<String, Object> kafka(String listener) {
        return Map.of(
                "bootstrap.servers",
                "127.0.0.1:" + port(listener, 1),
                "security.protocol",
                Objects.requireNonNull(LISTENERS.get(listener)),
                "ssl.truststore.type",
                "PEM",
                "ssl.truststore.location",
                security.caFile().toString(),
                "sasl.mechanism",
                "SCRAM-SHA-256",
                "sasl.jaas.config",
                "org.apache.kafka.common.security.scram.ScramLoginModule required username=admin password=\"" + PASSWORD
                        + "\";",
                "group.id",
                listener,
                "transactional.id",
                listener,
                "auto.offset.reset",
                "earliest");
    }

    private static MetadataResponse metadata(String listener, int version) throws IOException {
        return (MetadataResponse)
                call(listener, new MetadataRequest.Builder(List.of("public"), false).build((short) version));
    }

    private static AbstractResponse call(String listener, AbstractRequest request) throws IOException {
        var header = new RequestHeader(request.apiKey(), request.version(), "test", 1);
        ByteBuffer bytes = request.serializeWithHeader(header);
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port(listener, 1))) {
            socket.getOutputStream()
                    .write(ByteBuffer.allocate(4 + bytes.remaining())
                            .putInt(bytes.remaining())
                            .put(bytes)
                            .array());
            var in = new DataInputStream(socket.getInputStream());
            return AbstractResponse.parseResponse(ByteBuffer.wrap(in.readNBytes(in.readInt())), header);
        }
    }

    private static String cli(String command) {
        var out = new ByteArrayOutputStream();
        Console console = new Console(
                InputStream.nullInputStream(),
                out,
                new PrintStream(out, true, StandardCharsets.UTF_8),
                Map.of("XDG_CONFIG_HOME", directory.toString()),
                false,
                false,
                prompt -> Optional.of(PASSWORD));
        int status = MillraceCli.run(console, CommandWords.split(command + " --user admin --sasl-plaintext"));
        assertThat(status).as("%s", out).isZero();
        return out.toString(StandardCharsets.UTF_8);
    }

    private static void assertFails(Runnable call, ErrorCode expected) {
        assertThatThrownBy(call::run)
                .isInstanceOfSatisfying(
                        MillraceException.class, e -> assertThat(e.errorCode()).isEqualTo(expected));
    }

    private static GetIdentityResponse identityOf(MillraceClient client) {
        return client.call(SecurityServiceGrpc.getGetIdentityMethod(), GetIdentityRequest.getDefaultInstance());
    }
}
