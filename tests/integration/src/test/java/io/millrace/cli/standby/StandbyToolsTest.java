package io.millrace.cli.standby;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.cli.MillraceCli;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.schema.SchemaAdmin;
import io.millrace.client.admin.schema.SchemaSource;
import io.millrace.client.admin.schema.SchemaVersion;
import io.millrace.client.common.TlsSettings;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.scheduler.HalfMessageProducer;
import io.millrace.copy.CopyException;
import io.millrace.copy.replay.ExportSink;
import io.millrace.copy.replay.FailbackExport;
import io.millrace.copy.replay.FailbackExport.Range;
import io.millrace.copy.standby.PeerClients;
import io.millrace.copy.standby.StandbyClient;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.protobuf.StandbyConversions;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.security.CertifiedKey;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.CopierReport;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.testing.Await;
import io.millrace.testing.CommandWords;
import io.millrace.testkit.MillraceExtension;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.io.StringReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** The peer's client, exports, replays and the status, without a copier. The last test makes a cluster read-only. */
@Tag("slow")
@Timeout(120)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class StandbyToolsTest {
    @RegisterExtension
    static final MillraceExtension OLD = MillraceExtension.secure(1, Map.of());

    @RegisterExtension
    static final MillraceExtension NEW = new MillraceExtension();

    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final long GAP = 1_000_000_000;

    private final MillraceClient oldPrimary = OLD.cluster().client();
    private final MillraceClient newPrimary = NEW.cluster().client();
    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final Console console =
            new Console(InputStream.nullInputStream(), out, new PrintStream(out, true, UTF_8), Map.of(), false);

    @AfterEach
    void closeClients() {
        oldPrimary.close();
        newPrimary.close();
    }

    @Test
    void kafkaPropertiesConnectToAMillraceOrFail(@TempDir Path directory) throws Exception {
        String trust = "ssl.truststore.type=PEM\nssl.truststore.location="
                + OLD.cluster().securityFiles().caFile();
        String scram = "\nsecurity.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config="
                + "org.apache.kafka.common.security.scram.ScramLoginModule required username='admin' password='%s';";
        String login = scram.formatted(OLD.cluster().adminCredentials().password());
        connect(trust + login);

        TlsSettings issued = OLD.cluster().issueCertificate("admin");
        var key = CertifiedKey.read(
                Objects.requireNonNull(issued.certificateFile()), Objects.requireNonNull(issued.keyFile()));
        KeyStore store = KeyStore.getInstance("JKS");
        store.load(null, null);
        store.setKeyEntry("key", key.key(), "secret".toCharArray(), key.chain().toArray(Certificate[]::new));
        try (OutputStream file = Files.newOutputStream(directory.resolve("keys"))) {
            store.store(file, "secret".toCharArray());
        }
        connect(trust + "\nsecurity.protocol=SSL\nssl.keystore.password=secret\nssl.keystore.location="
                + directory.resolve("keys"));

        for (String wrong : List.of(trust + scram.formatted("wrong"), login, "", trust + ".missing" + login)) {
            assertThatThrownBy(() -> connect(wrong))
                    .isInstanceOf(CopyException.class)
                    .hasMessageContaining("--from-config");
        }
        Properties plaintext = new Properties();
        plaintext.put("bootstrap.servers", NEW.cluster().bootstrap());
        assertThat(PeerClients.isKafka(plaintext, TIMEOUT)).isFalse();
    }

    @Test
    void replayRestoresWhatOnlyTheOldPrimaryHad(@TempDir Path directory) throws IOException {
        oldPrimary.admin().createTopic("orders", 2, 1);
        List<StoredRecord> records = Stream.of(0L, 1L, GAP, GAP + 1)
                .map(offset ->
                        new StoredRecord(offset, System.currentTimeMillis(), null, Bytes.utf8("v" + offset), List.of()))
                .toList();
        oldPrimary.importer("orders", 1).append(0, records, Collections.nCopies(4, Compression.NONE), GAP + 2);
        oldPrimary.admin().deleteRecords("orders", 1, 1);
        List<Range> tails = List.of(
                new Range(new TopicPartition("orders", 1), 0, GAP + 1, List.of()),
                new Range(new TopicPartition("orders", 0), 0, GAP, List.of()));
        Path file = directory.resolve("export.jsonl");
        var message = ProducerRecord.of("orders", Bytes.utf8("later")).withPartition(0);
        try (var producer = oldPrimary.transactionalProducer("open")) {
            producer.beginTransaction();
            producer.send(message).join();
            assertThat(export(null, tails)).isEqualTo(3);
            assertThatThrownBy(() -> export(file, tails)).hasMessageContaining("still open");
            assertThat(directory).isEmptyDirectory();
        }
        Await.until("the transaction is aborted", () -> export(null, tails) == 2);
        var delayed =
                oldPrimary.scheduler().schedule(message, Duration.ofDays(1)).join();
        String half;
        try (var producer = oldPrimary
                .scheduler()
                .halfMessageProducer("orders", "shop", (id, record) -> HalfMessageProducer.Decision.UNKNOWN)) {
            half = producer.prepare(message);
        }
        // Producers have registered the same schema in both clusters, under different ids.
        var item = new SchemaSource(
                SchemaSource.Type.AVRO, "{\"type\":\"fixed\",\"name\":\"Item\",\"size\":1}", List.of());
        var list = new SchemaSource(
                SchemaSource.Type.AVRO,
                "{\"type\":\"array\",\"items\":\"Item\"}",
                List.of(new SchemaSource.Reference("Item", "item", 1)));
        int itemId = oldPrimary.schemas().register("item", item).id();
        int listId = oldPrimary.schemas().register("list", list).id();
        newPrimary.schemas().reserveIds(1_000);
        SchemaVersion latest = newPrimary.schemas().register("item", item);

        assertThat(export(file, tails)).isEqualTo(6);
        assertThat(export(file, List.of(tails.get(1), tails.get(0)))).isEqualTo(6);
        assertThatThrownBy(() -> export(file, List.of())).hasMessageContaining("other content");
        assertThat(Files.getPosixFilePermissions(file)).isEqualTo(PosixFilePermissions.fromString("rw-------"));

        assertThat(cli(1, "replay " + file)).contains("orders=2");
        assertThat(cli(0, "replay --topics other --skip-schemas " + file)).contains("0 records");
        newPrimary.admin().createTopic("orders", 2, 1);
        Path cut =
                Files.write(directory.resolve("cut"), Files.readAllLines(file).subList(0, 6));
        assertThat(cli(1, "replay " + cut)).contains("truncated");
        assertThat(cli(0, "replay --dry-run " + file)).contains("2 records, 2 scheduled messages and 2 schemas");
        assertThat(export(null, List.of())).isEqualTo(4);
        cli(0, "replay " + file);

        assertThat(newPrimary.reader("orders", 1).fetch(0).join().records())
                .map(it -> List.of(
                                it.timestampMillis(),
                                Objects.requireNonNull(it.value()).toUtf8())
                        .toString())
                .containsExactly(
                        "[" + records.get(1).timestampMillis() + ", v1]",
                        "[" + records.get(2).timestampMillis() + ", v" + GAP + "]");
        assertThat(newPrimary.scheduler().describe(delayed.id(), true))
                .isEqualTo(oldPrimary.scheduler().describe(delayed.id(), true));
        assertThat(newPrimary.scheduler().describe(half, false).state()).hasToString("PREPARED");
        assertThat(newPrimary.schemas().version("item", SchemaAdmin.LATEST)).isEqualTo(latest);
        assertThat(newPrimary.schemas().schema(itemId))
                .isEqualTo(oldPrimary.schemas().schema(itemId));
        assertThat(newPrimary
                        .schemas()
                        .schema(listId)
                        .source()
                        .references()
                        .get(0)
                        .subject())
                .isEqualTo("item.replayed-" + itemId);

        newPrimary.scheduler().cancel(half);
        cli(0, "replay " + file);
        assertThat(newPrimary.scheduler().list("orders", 10)).hasSize(1);
        assertThat(newPrimary.importer("orders", 1).endOffset())
                .as("a second replay adds nothing")
                .isEqualTo(2);
    }

    @Test
    void replayStopsAtARefusedRecord(@TempDir Path directory) throws IOException {
        newPrimary.admin().createTopic("small", 1, 1);
        String lines = Stream.of(3 << 20, 1, 1)
                .map(size -> new StoredRecord(0, -1, null, Bytes.utf8("x".repeat(size)), List.of()))
                .map(record -> ExportFormat.line(new TopicPartition("small", 0), record, ExportSink.Writer.CLIENT))
                .collect(Collectors.joining());
        Path file = Files.writeString(directory.resolve("large"), lines + ExportFormat.lastLine(3));
        assertThat(cli(1, "replay " + file)).contains("stopped after 0 records");
        assertThat(newPrimary.importer("small", 0).endOffset()).isZero();
    }

    @Test
    @Order(Integer.MAX_VALUE)
    void reportReachesTheStatusTheMetricsAndTheHealthCheck() throws IOException {
        assertThat(cli(0, "status")).contains("PRIMARY", "accepts writes");
        assertThat(get("/metrics")).contains("millrace_standby_lag_records NaN");
        var standby = new StandbyClient(newPrimary);
        standby.describe().getTopicsList().forEach(topic -> newPrimary.admin().deleteTopic(topic.getName()));
        standby.changeRole(ClusterRole.INITIAL
                .next(ClusterRole.Kind.STANDBY, "test")
                .withPeer(new ClusterRole.Peer("east", "east:9092")));
        var lag = new CopierReport.PartitionLag(new TopicPartition("orders", 0), 5, 12);
        Await.untilAsserted(() -> assertThat(cli(0, "status")).contains("no report", "standby start"));
        Await.untilAsserted(() -> {
            standby.report(StandbyConversions.toProto(
                    new CopierReport(1, 7, 0, true, 0, 0, List.of(lag), List.of("a problem"), true)));
            assertThat(cli(0, "status")).contains("running", "7 records", "orders-0", "a problem", "east:9092");
            assertThat(get("/api/v1/health")).contains("STANDBY_COPY_INCOMPLETE");
        });
        assertThat(cli(0, "status --json")).contains("\"kind\":\"STANDBY\"", "\"lagRecords\":7");
        assertThat(get("/metrics")).contains("millrace_standby_lag_records 7", "standby_role{role=\"STANDBY\"} 1");
        assertThat(get("/api/v1/standby").replaceAll("[\\s\"]", ""))
                .contains("kind:STANDBY", "peerAddress:east:9092", "partition:0", "sourceEnd:12", "caughtUp:true");
        assertThat(get("/ready")).isNotEmpty();
    }

    private static void connect(String properties) throws IOException {
        Properties parsed = new Properties();
        parsed.load(new StringReader(properties));
        parsed.put("bootstrap.servers", OLD.cluster().bootstrap());
        PeerClients.connect(parsed, TIMEOUT).orElseThrow().close();
    }

    private long export(@Nullable Path file, List<Range> tails) {
        var content = new FailbackExport(
                oldPrimary, newPrimary, tails, Checkpoint.getDefaultInstance(), Map.of(), file == null);
        return file == null ? ExportSink.count(content::writeTo) : new ExportFile(file, console).save(content::writeTo);
    }

    private String cli(int status, String command) {
        out.reset();
        int actual = MillraceCli.run(
                console,
                CommandWords.split("standby " + command + " -b " + NEW.cluster().bootstrap()));
        assertThat(actual).as(out.toString(UTF_8)).isEqualTo(status);
        return out.toString(UTF_8);
    }

    private static String get(String path) throws IOException {
        try (InputStream in = NEW.cluster().http(1).resolve(path).toURL().openStream()) {
            return new String(in.readAllBytes(), UTF_8);
        }
    }
}
