package io.millrace.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.schema.SchemaSource;
import io.millrace.client.admin.schema.SchemaVersion;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.copy.schema.RegistrySnapshot;
import io.millrace.copy.schema.SchemaImporter;
import io.millrace.integration.SchemaHeaders;
import io.millrace.protocol.Bytes;
import io.millrace.testing.Await;
import io.millrace.testing.CommandWords;
import io.millrace.testkit.MillraceExtension;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Schemas in the command line, backups and the mirror. Only imports add ids to the target. */
@Tag("slow")
@Timeout(120)
class SchemaToolsTest {
    @RegisterExtension
    static final MillraceExtension SOURCE = new MillraceExtension();

    @RegisterExtension
    static final MillraceExtension TARGET = new MillraceExtension();

    private static final String ORDER = "{\"amount\":250}\n";

    private final MillraceClient source = SOURCE.cluster().client();
    private final MillraceClient target = TARGET.cluster().client();

    @Test
    void checkDistinguishesIncompatibleFromFailed() {
        String check = "schema check checked - --type avro";
        run(SOURCE, 0, check, order("int"));
        register("checked", order("int"));
        run(SOURCE, 0, check, order("long"));
        assertThat(run(SOURCE, 3, check + " --json", order("string"))).contains("\"problems\":[\"", "amount");
        run(SOURCE, 1, check, "{");
        run(SOURCE, 2, "schema config checked --set compatibility=SOME", "");
        cli("schema config checked --set compatibility=NONE");
        run(SOURCE, 0, check, order("string"));
    }

    @Test
    void commandsDecodeRecordsAndTheJsonFormatCopiesThemExactly() {
        register("orders-value", order("int"));
        cli("topic create orders --partitions 1");
        assertThat(run(SOURCE, 1, "produce orders --schema orders-value", ORDER + "{\"amount\":true}"))
                .contains("line 2", "amount");
        String json = cli("consume orders -e --format json");
        assertThat(json).contains("\"valueDecoded\":" + ORDER.strip());
        run(SOURCE, 0, "produce orders --from-json", json);

        var records = source.reader("orders", 0).fetch(0).join().records();
        assertThat(records.get(1).value()).isEqualTo(records.get(0).value());
        assertThat(cli("consume orders -e")).isEqualTo(ORDER + ORDER);
        assertThat(cli("consume orders -e --raw")).startsWith("\0");
        assertThat(cli("message trace orders -p 0 --offset 0")).contains(ORDER.strip());
        assertThat(cli("queue consume orders -g workers -n 1")).isEqualTo(ORDER);
    }

    @Test
    void produceSelectsTheProtobufMessageAndNamesTheBadField() {
        String schema = "syntax = 'proto3'; message Other {} message Order { string id = 1; int32 amount = 2; }";
        run(SOURCE, 0, "schema register proto - --type protobuf", schema);
        cli("topic create proto --partitions 1");
        String lines = ORDER + "{\"id\":\"a\",\"amount\":\"x\"}";
        assertThat(run(SOURCE, 1, "produce proto --schema proto --message Order", lines))
                .contains("line 2", "field amount");
        assertThat(cli("consume proto -e")).contains("\"amount\":250");

        int id = source.schemas().version("proto", 1).id();
        String bootstrap = SOURCE.cluster().bootstrap();
        var headers =
                List.of(SchemaHeaders.of(bootstrap, "key", id, "00"), SchemaHeaders.of(bootstrap, "value", id, "0202"));
        try (var producer = source.newProducer()) {
            producer.sendSync(SchemaHeaders.add(
                    ProducerRecord.of("proto", Bytes.utf8(""), Bytes.wrap(new byte[] {16, 7})), headers));
        }
        String json = cli("consume proto -e --format json");
        assertThat(json).contains("\"keyDecoded\":{}", "\"valueSchemaGuid\"", "\"amount\":7");
        run(SOURCE, 0, "produce proto --from-json", json);
        assertThat(cli("consume proto -e").lines().filter(line -> line.contains("\"amount\":7")))
                .hasSize(2);
    }

    @Test
    void restoreKeepsIdsAndRefusesConflicts(@TempDir Path backup) {
        registerWithReference("saved");
        cli("topic create saved --partitions 1");
        run(SOURCE, 0, "produce saved", "before validation");
        cli("topic alter saved --config value.schema.validation=id --config schema.validation.subjects=any");
        run(SOURCE, 0, "produce saved --schema saved-z", ORDER);
        cli("schema delete saved-a");
        cli("schema delete saved-z");
        cli("schema config saved-z --set compatibility=FULL --set mode=READONLY");
        source.schemas().reserveIds(500_000);
        register("purged", "\"float\"");
        cli("schema delete purged");
        cli("schema delete purged --permanent");
        cli("backup create --to " + backup);
        var quiet = new Console(System.in, OutputStream.nullOutputStream(), System.err, Map.of(), false);
        assertThat(MillraceCli.run(quiet, "backup", "prune", "--keep=1", "--from=" + backup))
                .isZero();
        String restore = "backup restore --topic saved --from " + backup;

        // This also leaves the mode that a killed import would.
        run(TARGET, 0, "schema config saved-a --set mode=IMPORT", "");
        target.schemas().register("saved-a", avro("\"int\""), 9_000, 1);
        assertThat(run(TARGET, 1, restore, "")).contains("saved-a version 1", "id 9000");
        assertThat(target.admin().listTopics(false))
                .noneMatch(topic -> topic.name().equals("saved"));
        run(TARGET, 0, "schema delete saved-a", "");
        run(TARGET, 0, "schema delete saved-a --permanent", "");
        run(TARGET, 0, restore, "");

        assertCopied("saved-a", "saved-z");
        assertThat(target.schemas().lastId()).isEqualTo(500_001);
        assertThat(run(TARGET, 0, "consume saved -e", "")).isEqualTo("before validation\n" + ORDER);
        assertThat(target.admin().describeTopic("saved").configs()).containsEntry("value.schema.validation", "id");
    }

    @Test
    void importComparesTheSchemasOfExistingVersions() {
        SchemaVersion version = source.schemas().register("compared", avro(order("int")));
        Function<String, List<SchemaVersion>> importing = text -> new SchemaImporter(source.schemas(), false)
                .run(new RegistrySnapshot(List.of(version), Map.of(version.id(), avro(text)), Map.of(), 0));
        assertThat(importing.apply(" " + order("int"))).isEmpty();
        assertThatThrownBy(() -> importing.apply(order("long"))).hasMessageContaining("another schema with this id");
    }

    @Test
    void refusedSubjectDoesNotStopTheImportOfOthers() {
        int id = source.schemas().lastId() + 1;
        var versions = List.of(
                new SchemaVersion("refused", 1, id + 1, SchemaSource.Type.AVRO, false),
                new SchemaVersion("accepted", 1, id + 2, SchemaSource.Type.AVRO, false));
        var schemas = Map.of(id + 1, avro("invalid"), id + 2, avro("\"double\""));
        List<String> refused = new ArrayList<>();

        new SchemaImporter(source.schemas(), false)
                .run(new RegistrySnapshot(versions, schemas, Map.of(), 0), (subject, e) -> refused.add(subject));

        assertThat(refused).containsExactly("refused");
        assertThat(source.schemas().version("accepted", 1).id()).isEqualTo(id + 2);
    }

    @Test
    void mirrorCopiesTheRegistryAndItsLaterChanges() {
        registerWithReference("a/b");
        cli("schema config a/b-z --set compatibility=NONE");
        mirror("first");
        assertCopied("a/b-a", "a/b-z");

        register("a/b-z", order("string"));
        cli("schema delete a/b-a");
        cli("schema delete a/b-z 1");
        cli("schema config a/b-z --reset compatibility");
        mirror("second");
        assertThat(target.schemas().lastId())
                .isGreaterThanOrEqualTo(source.schemas().version("a/b-z", 2).id() + 100_000);
        assertCopied("a/b-a", "a/b-z");
    }

    @Test
    void mirrorCopiesASchemaBeforeItsRecordsAndPassesUnknownIds() throws InterruptedException {
        source.admin().createTopic("live", 1, 1);
        run(SOURCE, 0, "produce live", "plain");
        String command = "mirror --subjects live --topics live --from %s --schema-registry %s -b %s"
                .formatted(
                        SOURCE.cluster().bootstrap(),
                        SOURCE.cluster().http(1),
                        TARGET.cluster().bootstrap());
        var quiet = new Console(System.in, OutputStream.nullOutputStream(), System.err, Map.of(), false);
        Thread mirror = new Thread(() -> MillraceCli.run(quiet, CommandWords.split(command)));
        mirror.start();
        try {
            awaitCopies("live", 1);
            register("live", order("double"));
            run(SOURCE, 0, "produce live --schema live", ORDER);
            run(SOURCE, 0, "produce live", "\0unknown id");
            awaitCopies("live", 2);
            assertCopied("live");
            awaitCopies("live", 3);
        } finally {
            mirror.interrupt();
            mirror.join();
        }
    }

    private void awaitCopies(String topic, int count) {
        Await.until(
                topic + " exists",
                () -> target.admin().listTopics(false).stream()
                        .anyMatch(it -> it.name().equals(topic)));
        Await.until(
                count + " records are copied", () -> target.importer(topic, 0).endOffset() >= count);
    }

    private void mirror(String topic) {
        source.admin().createTopic(topic, 1, 1);
        String from = SOURCE.cluster().bootstrap() + " --schema-registry "
                + SOURCE.cluster().http(1);
        run(TARGET, 0, "mirror --cutover --subjects a/b.* --topics " + topic + " --from " + from, "");
    }

    private void assertCopied(String... subjects) {
        for (String subject : subjects) {
            List<SchemaVersion> versions = source.schemas().list(subject, true);
            assertThat(target.schemas().list(subject, true)).isNotEmpty().isEqualTo(versions);
            assertThat(target.schemas().settings(subject))
                    .isEqualTo(source.schemas().settings(subject));
            versions.forEach(it -> assertThat(target.schemas().schema(it.id()))
                    .isEqualTo(source.schemas().schema(it.id())));
        }
    }

    /** Registers a schema that is listed before the one that it refers to. */
    private static void registerWithReference(String prefix) {
        register(prefix + "-z", order("int"));
        register(prefix + "-a --reference Order=" + prefix + "-z:1", "{\"type\":\"array\",\"items\":\"Order\"}");
    }

    private static void register(String arguments, String schema) {
        run(SOURCE, 0, "schema register --type avro " + arguments + " -", schema);
    }

    private static SchemaSource avro(String text) {
        return new SchemaSource(SchemaSource.Type.AVRO, text, List.of());
    }

    private static String order(String type) {
        return "{\"type\":\"record\",\"name\":\"Order\",\"fields\":[{\"name\":\"amount\",\"type\":\"" + type + "\"}]}";
    }

    private static String cli(String command) {
        return run(SOURCE, 0, command, "");
    }

    private static String run(MillraceExtension cluster, int status, String command, String input) {
        var out = new ByteArrayOutputStream();
        var in = new ByteArrayInputStream(input.getBytes(UTF_8));
        Console console = new Console(in, out, new PrintStream(out, true, UTF_8), Map.of(), false);
        assertThat(MillraceCli.run(
                        console,
                        CommandWords.split(command + " -b " + cluster.cluster().bootstrap())))
                .as("%s: %s", command, out.toString(UTF_8))
                .isEqualTo(status);
        return out.toString(UTF_8);
    }
}
