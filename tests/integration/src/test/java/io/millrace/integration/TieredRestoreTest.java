package io.millrace.integration;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.broker.offline.OfflineTools;
import io.millrace.cli.MillraceCli;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.OffsetReset;
import io.millrace.client.admin.schema.SchemaSource;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.TransactionalProducer;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.RestoreTopicRequest;
import io.millrace.testing.Await;
import io.millrace.testing.CommandWords;
import io.millrace.testkit.EmbeddedCluster;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.AdminClient;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.requests.AlterConfigsRequest;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Two clusters that share a directory store. The source has uploaded "orders" in a later term than the first. */
@Tag("slow")
@Timeout(120)
@SuppressWarnings("NullAway.Init")
class TieredRestoreTest {
    static final Map<String, String> TIERED =
            Map.of("remote.storage.enable", "true", "remote.upload.interval.ms", "0", "local.retention.ms", "1");

    private static final long GAP = 1_000_000_000;
    private static final String URL = "millrace.remote-storage.url";
    private static final String RETENTION = "millrace.retention-time";

    @TempDir
    private static Path directory;

    private static String store;
    private static EmbeddedCluster source;
    private static EmbeddedCluster target;
    private static MillraceClient from;
    private static MillraceClient to;

    @BeforeAll
    static void start() throws IOException {
        Path root = directory.resolve("store");
        store = "file://" + root;
        source = EmbeddedCluster.start(1, Map.of(URL, store, RETENTION, "unlimited"));
        target = EmbeddedCluster.start(1, Map.of(URL, store, RETENTION, "1ms"));
        to = target.client();
        try (MillraceClient client = source.client()) {
            client.admin().createTopic("orders", 1, 1, TIERED);
        }
        source.stopBroker(1);
        Files.move(root, directory.resolve("away"));
        Files.createFile(root);
        assertThatThrownBy(() -> EmbeddedCluster.start(1, Map.of(URL, store))).hasMessageContainingAll(URL, store);
        source.startBroker(1); // Unlike that new broker, a member starts during the outage.
        Files.delete(root);
        Files.move(directory.resolve("away"), root);

        from = source.client();
        from.admin().growTopic("orders", 2);
        write(from, "orders", "a");
        try (TransactionalProducer producer = from.transactionalProducer("payer")) {
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(record("orders", "aborted")).join();
            producer.abortTransaction();
            producer.inTransaction(
                    transaction -> transaction.send(record("orders", "b")).join());
        }
        awaitOnlyRemote(from, "orders", 5);
    }

    @AfterAll
    static void stop() {
        from.close();
        to.close();
        source.close();
        target.close();
    }

    @Test
    void kafkaGroupReadsAndCommitsAcrossTheRestoredEnd() {
        assertThat(cli(target, "topic restore orders --as read --offset-gap " + GAP + " --from " + store))
                .containsPattern("0 +0 +5 +1000000005\\s+1 +0 +0 +1000000000")
                .doesNotContain("no manifest", "has failed");
        assertThat(to.admin().describeTopic("read").partitions().get(0).leaderTerm())
                .isLessThan(
                        from.admin().describeTopic("orders").partitions().get(0).leaderTerm());

        assertThat(consumeAndCommit(1)).containsExactly("0:a");
        write(to, "read", "c");
        assertThat(consumeAndCommit(2)).containsExactly("3:b", (GAP + 5) + ":c");
        write(to, "read", "d");
        assertThat(consumeAndCommit(1)).containsExactly((GAP + 6) + ":d");

        awaitOnlyRemote(to, "read", GAP + 7);
        assertThat(dump(urlOf(to, "read"), "--format=value")).isEqualTo("a\nb\nc\nd\n");
        Path own = Path.of(URI.create(urlOf(to, "read")));
        to.admin().deleteTopic("read");
        Await.until(own + " is deleted", () -> Files.notExists(own));
        assertThat(dump(urlOf(from, "orders"), "--format=value")).isEqualTo("a\nb\n");
    }

    @Test
    void secondRestoreReusesNoOffsetOfTheFirst() {
        cli(target, "topic restore orders --as first --from " + store);
        write(to, "first", "c");
        long position = to.importer("first", 0).endOffset();

        cli(target, "topic restore orders --as second --from " + store);
        write(to, "second", "d");

        assertThat(to.importer("second", 0).endOffset()).isGreaterThan(position);
    }

    @Test
    void readerOfRecordsThatWereNotUploadedSkipsNoNewRecord() {
        from.admin().createTopic("cut", 1, 1, TIERED);
        write(from, "cut", "uploaded");
        awaitOnlyRemote(from, "cut", 1);
        from.admin().alterTopic("cut", Map.of("remote.log.copy.disable", "true"), List.of());
        write(from, "cut", "lost");

        restore(to, store, "cut");
        write(to, "cut", "new");

        assertThat(cli(target, "consume cut --partition 0 --offset 2 --until-end"))
                .isEqualTo("new\n");
        to.admin().resetOffsets("late", List.of("cut"), new OffsetReset.Target.Offset(2), false);
        assertThat(to.admin().describeGroup("late").partitions().get(0).lag()).hasValue(1);
    }

    @Test
    void restoredTopicOutlivesItsSource() {
        for (String topic : List.of("moved", "unused")) {
            from.admin().createTopic(topic, 1, 1, TIERED);
            write(from, topic, "a");
            awaitOnlyRemote(from, topic, 1);
        }
        Path collectedLast = Path.of(URI.create(urlOf(from, "unused")));

        restore(to, store, "moved");
        from.admin().deleteTopic("moved");
        from.admin().deleteTopic("unused");
        Await.until(collectedLast + " is deleted", () -> Files.notExists(collectedLast));

        assertThat(to.reader("moved", 0).fetch(0).join().records()).hasSize(1);
    }

    @Test
    void restoredTopicKeepsItsRecordsAndSchemasWhenItsSourceLosesThem() {
        SchemaSource money = avro("{'type':'record','name':'Money','fields':[{'name':'cents','type':'long'}]}");
        from.schemas().register("money", money);
        SchemaSource payment = new SchemaSource(
                SchemaSource.Type.AVRO,
                avro("{'type':'record','name':'Payment','fields':[{'name':'amount','type':'Money'}]}")
                        .text(),
                List.of(new SchemaSource.Reference("Money", "money", 1)));
        int keyId = from.schemas().register("payments-key", avro("'boolean'")).id();
        int id = from.schemas().register("payments-value", payment).id();
        int taken = from.schemas().register("clashes-value", avro("'string'")).id();
        var keySchema = SchemaHeaders.of(source.bootstrap(), "key", keyId, "");
        for (var topic : Map.of("payments", id, "clashes", taken).entrySet()) {
            from.admin().createTopic(topic.getKey(), 1, 1, TIERED);
            try (Producer producer = from.newProducer()) {
                byte[] value = {0, 0, 0, 0, topic.getValue().byteValue(), 10};
                producer.sendSync(SchemaHeaders.add(
                        ProducerRecord.of(topic.getKey(), Bytes.wrap(new byte[] {1}), Bytes.wrap(value)),
                        List.of(keySchema)));
            }
            awaitOnlyRemote(from, topic.getKey(), 1);
        }

        cli(target, "topic restore payments --from " + store);
        cli(source, "topic trim payments --all");
        Path data = Path.of(URI.create(urlOf(from, "payments") + "0/data"));
        Await.until(data + " is deleted", () -> Files.notExists(data));
        assertThat(to.schemas().register("logins-value", avro("'long'")).id()).isEqualTo(taken);

        assertThat(cli(target, "consume payments --until-end")).contains("{\"amount\":{\"cents\":5}}");
        assertThat(cli(target, "consume payments --until-end --format key-value"))
                .startsWith("true");
        assertThatThrownBy(() -> restore(to, store, "clashes")).hasMessageContaining("need schema " + taken);
        assertThat(to.admin().listTopics(false)).noneMatch(topic -> topic.name().equals("clashes"));
    }

    private static SchemaSource avro(String text) {
        return new SchemaSource(SchemaSource.Type.AVRO, text.replace('\'', '"'), List.of());
    }

    @Test
    void logDumpListsTopicsAndPrintsRecords() {
        String topic = urlOf(from, "orders");
        assertThat(dump(store).lines()).contains(topic);
        assertThat(dump(URI.create(topic).resolve("..").toString().replace("file:", "file://"))
                        .lines())
                .containsExactly(topic);
        assertThat(dump(topic)).startsWith("{\"partition\":0,\"offset\":0,").hasLineCount(2);
        assertThat(dump(topic + "0", "--format=value", "--uncommitted", "--from-offset=1"))
                .isEqualTo("aborted\nb\n");
    }

    @Test
    void sourceMustBeOneTopicOfAnotherClusterInTheStore() throws IOException {
        for (String url : List.of(store + "2", store + "/../store", store + "/%2e%2e", "s3://key:secret@bucket")) {
            assertThatThrownBy(() -> restore(to, url, "orders"))
                    .hasMessageContaining("must be the brokers' object store")
                    .hasMessageNotContaining("secret");
        }
        assertThatThrownBy(() -> restore(from, store, "orders")).hasMessageContaining("belongs to this cluster");
        assertThatThrownBy(() -> restore(to, store, "unknown")).hasMessageContaining("no such topic");

        String copy = "/twice/1-" + new UUID(0, 0);
        for (String cluster : List.of("one", "two")) {
            Path manifests = Files.createDirectories(directory.resolve("store/" + cluster + copy + "/1/manifests"));
            try (Stream<Path> files = Files.list(Path.of(URI.create(urlOf(from, "orders") + "1/manifests")))) {
                Files.copy(files.findFirst().orElseThrow(), manifests.resolve("1-1"));
            }
        }
        assertThatThrownBy(() -> restore(to, store, "twice"))
                .hasMessageContainingAll(store + "/one" + copy, store + "/two" + copy);
        assertThat(cli(target, "topic restore --as partial --from " + store + "/one"))
                .contains("partitions [0] have no manifest");
    }

    @Test
    void copiesOfARestoredTopicDoNotGetItsSource(@TempDir Path backup) throws Exception {
        Map<String, String> configs = to.call(
                        AdminServiceGrpc.getRestoreTopicMethod(),
                        RestoreTopicRequest.newBuilder()
                                .setSourceUrl(urlOf(from, "orders"))
                                .setName("copied")
                                .setReplicationFactor(1)
                                .build())
                .getTopic()
                .getSettingsMap();
        assertThatThrownBy(() -> to.admin().createTopic("forged", 1, 1, configs))
                .hasMessageContaining("remote.restore.source is set only by");
        try (AdminClient kafka = AdminClient.create(Map.of("bootstrap.servers", target.bootstrap()))) {
            var topic = new ConfigResource(ConfigResource.Type.TOPIC, "copied");
            Config described = Objects.requireNonNull(
                    kafka.describeConfigs(List.of(topic)).all().get().get(topic));
            assertThat(described.entries()).extracting(ConfigEntry::name).doesNotContain("remote.restore.source");
            for (String name : List.of("remote.restore.source", "remote.storage.enable")) {
                var removal = new AlterConfigOp(new ConfigEntry(name, ""), AlterConfigOp.OpType.DELETE);
                assertThatThrownBy(() -> kafka.incrementalAlterConfigs(Map.of(topic, List.of(removal)))
                                .all()
                                .get())
                        .hasMessageContainingAll("InvalidConfigurationException", name + " cannot be");
            }
        }

        replaceConfigs("copied", Map.of("remote.storage.enable", "true", "retention.ms", "-1"));
        assertThat(to.admin().describeTopic("copied").configs())
                .containsKey("remote.restore.source")
                .doesNotContainKey("local.retention.ms");
        to.admin().alterTopic("copied", configs, List.of());

        cli(target, "backup create --to " + backup);
        cli(source, "backup restore --topic copied --from " + backup);
        awaitOnlyRemote(from, "copied", 5);
        assertThat(dump(urlOf(from, "copied"), "--format=value")).isEqualTo("a\nb\n");
        try (EmbeddedCluster plain = EmbeddedCluster.start()) {
            assertThat(cli(plain, "backup restore --topic copied --from " + backup))
                    .contains("copied is not tiered", URL);
        }
    }

    @Test
    void urlWithCredentialsIsRefusedAndNotRepeated() {
        assertThatThrownBy(() -> EmbeddedCluster.start(1, Map.of(URL, "s3://key:hunter/2@bucket")))
                .hasMessageContaining("must not contain credentials")
                .hasMessageNotContaining("hunter");
    }

    /** Waits until partition 0 has uploaded the records before an offset, and has deleted its own copy of them. */
    static void awaitOnlyRemote(MillraceClient client, String topic, long offset) {
        Await.until(
                "the local log of " + topic + " starts at " + offset,
                () -> client.admin()
                        .describeTopic(topic)
                        .partitions()
                        .get(0)
                        .remote()
                        .filter(remote -> remote.localStartOffset() >= offset)
                        .isPresent());
    }

    private static List<String> consumeAndCommit(int count) {
        Map<String, Object> config = Map.of(
                "bootstrap.servers", target.bootstrap(),
                "group.id", "billing",
                "group.protocol", "consumer",
                "auto.offset.reset", "earliest",
                "isolation.level", "read_committed",
                "max.poll.records", 1);
        List<String> read = new ArrayList<>();
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("read"));
            while (read.size() < count) {
                consumer.poll(Duration.ofSeconds(1)).forEach(one -> read.add(one.offset() + ":" + one.value()));
            }
            consumer.commitSync();
        }
        return read;
    }

    private static String urlOf(MillraceClient client, String topic) {
        return client.admin().describeTopic(topic).remoteUrl().orElseThrow();
    }

    private static ProducerRecord record(String topic, String value) {
        return ProducerRecord.of(topic, Bytes.utf8(value)).withPartition(0);
    }

    private static void write(MillraceClient client, String topic, String value) {
        try (Producer producer = client.newProducer()) {
            producer.sendSync(record(topic, value));
        }
    }

    private static String dump(String... arguments) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        String[] all =
                Stream.concat(Stream.of("log", "dump"), Stream.of(arguments)).toArray(String[]::new);
        assertThat(OfflineTools.run(new PrintStream(out, true, UTF_8), false, System.err, all))
                .isZero();
        return out.toString(UTF_8);
    }

    /** Sends AlterConfigs, which Kafka's Admin no longer offers, and waits for the response. */
    private static void replaceConfigs(String topic, Map<String, String> configs) throws IOException {
        var entries = new AlterConfigsRequest.Config(configs.entrySet().stream()
                .map(one -> new AlterConfigsRequest.ConfigEntry(one.getKey(), one.getValue()))
                .toList());
        var request = new AlterConfigsRequest.Builder(
                        Map.of(new ConfigResource(ConfigResource.Type.TOPIC, topic), entries), false)
                .build();
        ByteBuffer bytes = request.serializeWithHeader(new RequestHeader(request.apiKey(), request.version(), "", 1));
        try (Socket socket = new Socket(
                InetAddress.getLoopbackAddress(),
                URI.create("//" + target.bootstrap()).getPort())) {
            socket.getOutputStream()
                    .write(ByteBuffer.allocate(4 + bytes.limit())
                            .putInt(bytes.limit())
                            .put(bytes)
                            .array());
            assertThat(socket.getInputStream().read()).isNotNegative();
        }
    }

    private static String cli(EmbeddedCluster cluster, String command) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        Map<String, String> environment = Map.of("XDG_CONFIG_HOME", directory.toString());
        var console =
                new Console(InputStream.nullInputStream(), out, new PrintStream(out, true, UTF_8), environment, false);
        assertThat(MillraceCli.run(console, CommandWords.split(command + " -b " + cluster.bootstrap())))
                .as("%s", out)
                .isZero();
        return out.toString(UTF_8);
    }

    private static void restore(MillraceClient client, String url, String topic) {
        client.call(
                AdminServiceGrpc.getRestoreTopicMethod(),
                RestoreTopicRequest.newBuilder()
                        .setSourceUrl(url)
                        .setSourceTopic(topic)
                        .build());
    }
}
