package io.millrace.copy.standby;

import static io.millrace.copy.standby.StandbyMessages.roleOf;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.cli.MillraceCli;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.MillraceException;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.copy.CopyException;
import io.millrace.copy.log.CopierStore;
import io.millrace.copy.log.LogReader;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.testing.Await;
import io.millrace.testing.CommandWords;
import io.millrace.testkit.MillraceExtension;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the standby commands on two embedded clusters. {@code StandbyClusterTest} uses processes and Kafka's clients.
 */
@Tag("slow")
@Timeout(300)
@Tag("full")
class StandbyCommandsTest {
    @RegisterExtension
    static final MillraceExtension EAST = new MillraceExtension(3, Map.of());

    @RegisterExtension
    static final MillraceExtension WEST = new MillraceExtension();

    private final MillraceClient east = EAST.cluster().client();
    private final MillraceClient west = WEST.cluster().client();
    private final List<Thread> copiers = new ArrayList<>();

    /** Returns the exit status and the output. */
    private static String run(MillraceExtension here, String arguments) {
        var out = new ByteArrayOutputStream();
        var console = new Console(
                InputStream.nullInputStream(),
                out,
                new PrintStream(out, true, StandardCharsets.UTF_8),
                Map.of(),
                false);
        String command = "standby " + arguments + " -b " + here.cluster().bootstrap() + " --from "
                + (here == EAST ? WEST : EAST).cluster().bootstrap();
        String result =
                MillraceCli.run(console, CommandWords.split(command)) + " " + out.toString(StandardCharsets.UTF_8);
        System.out.println(command + ": " + result);
        return result;
    }

    private void startCopier(MillraceExtension here, String options) {
        var standby = new StandbyClient(here.cluster().client());
        long version = standby.status().getRole().getVersion();
        Thread copier = new Thread(() -> run(here, "start" + options));
        copiers.add(copier);
        copier.start();
        Await.until(
                "the copier has caught up",
                () -> standby.status().getProgress(),
                it -> it.getRoleVersion() > version && it.getCaughtUp());
    }

    @AfterEach
    void stopCopiers() throws InterruptedException {
        for (Thread copier : copiers) {
            while (copier.isAlive()) {
                copier.interrupt();
                copier.join(1_000);
            }
        }
    }

    private static long send(MillraceClient client, String topic, String value) {
        try (Producer producer = client.newProducer()) {
            return producer.sendSync(ProducerRecord.of(topic, Bytes.utf8("key"), Bytes.utf8(value))
                            .withPartition(0))
                    .offset();
        }
    }

    /** Returns every topic with its settings, and the records of its first partition. */
    private static List<String> contents(MillraceClient client) {
        List<String> lines = new ArrayList<>();
        for (var topic : client.admin().listTopics(false)) {
            if (!topic.name().equals(CopierStore.TOPIC)) {
                lines.add(topic.name() + " " + topic.partitions().size() + " "
                        + topic.configs().get("segment.ms"));
                var reader = client.reader(topic.name(), 0);
                var range = reader.offsets().join();
                new LogReader(client)
                        .forEachRecord(
                                new TopicPartition(topic.name(), 0),
                                range.earliest(),
                                range.latest(),
                                record -> lines.add(record.offset() + " "
                                        + Objects.requireNonNull(record.value()).toUtf8()));
            }
        }
        return lines;
    }

    private void awaitEqualContents() {
        Await.untilAsserted(() -> {
            try {
                assertThat(contents(west)).isEqualTo(contents(east));
            } catch (CompletionException | MillraceException | CopyException e) {
                throw new AssertionError("the copier has just deleted a topic or records", e);
            }
        });
    }

    @Test
    void aStandbyFollowsFailsOverAndSwitchesBack(@TempDir Path directory) throws InterruptedException {
        east.admin()
                .createTopic(
                        "orders",
                        1,
                        1,
                        Map.of("deduplication.window.records", "100", "segment.ms", "7654321", "flush.policy", "os"));
        east.admin().createTopic("table", 1, 1, Map.of("cleanup.policy", "compact", "delete.retention.ms", "60000"));
        east.admin().createTopic("recreated", 1, 1);
        List.of("orders", "table", "recreated").forEach(topic -> send(east, topic, "first"));

        refusesMistakes();
        followsChanges();
        copiesPastAnOfflinePartition();
        reportsATombstoneThatItMayHaveMissed();
        failsOverWhileTheOldPrimaryRuns(directory.resolve("lost.jsonl"));

        assertThat(run(EAST, "promote")).startsWith("0 ");
        assertThat(run(EAST, "promote")).startsWith("0 ").contains("already");
        assertThat(send(east, "orders", "tail"))
                .as("no duplicate of the discarded record")
                .isEqualTo(1_003);
        assertThat(send(east, "orders", "tail")).isEqualTo(1_003);
        assertThat(run(WEST, "resume")).startsWith("1 ").contains("no longer a standby");
        assertThat(run(WEST, "failback")).startsWith("0 ").doesNotContain("deleted");
    }

    private void refusesMistakes() {
        assertThat(run(EAST, "start")).startsWith("1 ").contains("check the direction");
        assertThat(run(WEST, "start --from-cluster-id other")).startsWith("1 ").contains("not other");
        assertThat(run(WEST, "start --dry-run")).startsWith("0 ");
        for (String command : List.of("promote", "failover", "failback")) {
            assertThat(run(EAST, command)).startsWith("1 ");
        }
        assertThat(List.of(east, west))
                .allMatch(it -> roleOf(new StandbyClient(it).describe()).equals(ClusterRole.INITIAL));
    }

    private void followsChanges() throws InterruptedException {
        startCopier(WEST, "");
        startCopier(WEST, "");
        assertThatThrownBy(() -> send(west, "orders", "foreign"))
                .hasMessageContaining(EAST.cluster().bootstrap());
        assertThatThrownBy(() -> west.admin().deleteTopic("orders")).hasMessageContaining("read-only");
        assertThatThrownBy(() -> west.importer("table", 0).append(1, List.of(), 2))
                .hasMessageContaining("read-only");

        east.admin().deleteTopic("recreated");
        east.admin().createTopic("recreated", 1, 1);
        send(east, "recreated", "again");
        east.admin().alterTopic("orders", Map.of(), List.of("segment.ms"), 2);
        east.admin().deleteRecords("orders", 0, send(east, "orders", "second"));
        awaitEqualContents();
        stopCopiers();
    }

    private void copiesPastAnOfflinePartition() throws InterruptedException {
        east.admin().createTopic("spread", 3, 1);
        east.admin().createTopic("replicated", 1, 3);
        send(east, "replicated", "during");
        EAST.cluster().stopBroker(3);
        Thread copier = new Thread(() -> run(WEST, "start"));
        copiers.add(copier);
        copier.start();

        Await.until(
                "the available partition is copied",
                () -> west.admin().listTopics(false).stream()
                                .anyMatch(it -> it.name().equals("replicated"))
                        && west.importer("replicated", 0).endOffset() == 1);
        EAST.cluster().startBroker(3);
        Await.until(
                "the copier has caught up",
                () -> new StandbyClient(west).status().getProgress(),
                it -> it.getCaughtUp() && it.getProblemsCount() == 0);
        stopCopiers();
    }

    private void reportsATombstoneThatItMayHaveMissed() throws InterruptedException {
        east.importer("table", 0).append(1, List.of(), 5);
        long version = roleOf(new StandbyClient(west).describe()).version();
        try (var copier = MillraceClient.builder()
                .bootstrap(WEST.cluster().bootstrap())
                .roleVersion(version)
                .build()) {
            CopierStore.open(copier, 1).put(List.of(Lineage.SYNCED), "1");

            assertThat(run(WEST, "promote")).startsWith("1 ").contains("delete.retention.ms", "--recopy table");
            assertThatThrownBy(() -> copier.admin().deleteTopic("table")).hasMessageContaining("changed the role");
        }
        startCopier(WEST, " --recopy table");
        stopCopiers();
    }

    private void failsOverWhileTheOldPrimaryRuns(Path export) {
        east.admin().createTopic("uncopied", 1, 1);
        List.of("orders", "table", "uncopied").forEach(topic -> send(east, topic, "tail"));
        UUID orders = east.admin().describeTopic("orders").uuid();

        assertThat(run(WEST, "failover --dry-run")).startsWith("0 ");
        assertThat(run(WEST, "failover --offset-gap 1000 --drop-topic recreated"))
                .startsWith("0 ")
                .contains("the copy ends at offset 2");
        assertThat(send(west, "orders", "new")).isEqualTo(1_002);
        // One attempt to reach the old primary has only 2 seconds.
        Await.untilAsserted(() -> assertThat(run(WEST, "failover")).contains("the old primary is read-only"));
        assertThatThrownBy(() -> send(east, "orders", "late")).hasMessageContaining("read-only");

        assertThat(run(WEST, "failback")).startsWith("1 ");
        assertThat(run(EAST, "failback")).startsWith("1 ").contains("--export");
        assertThat(run(EAST, "failback --export " + export))
                .startsWith("0 ")
                .contains("items exported: 4", "topic table must be deleted");
        assertThat(run(EAST, "failback --export " + export)).startsWith("0 ");
        startCopier(EAST, "");
        awaitEqualContents();
        assertThat(east.admin().describeTopic("orders").uuid())
                .as("the common history stays")
                .isEqualTo(orders);
    }
}
