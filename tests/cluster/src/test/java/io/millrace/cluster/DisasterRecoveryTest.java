package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.Credentials;
import io.millrace.cluster.ProcessCluster.Result;
import io.millrace.protocol.TopicName;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.testing.Await;
import io.millrace.testing.CommandWords;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests of the runbook for a lost majority in {@code docs/guides/recovery.md}. */
@Order(Integer.MAX_VALUE - 2) // long tests start early; see junit-platform.properties
@Tag("slow")
class DisasterRecoveryTest {
    private static final String PASSWORD = "the password of alice";
    private static final String RECORD = """
            "timestampMillis":%d,"keyBase64":"/wA=","value":"kept","headers":[{"key":"h","value":null}]}""".formatted(System.currentTimeMillis());

    @Test
    @Tag("full")
    void staleSurvivorFencesTheRunningOldMajorityAndRegainsThreeReplicas(@TempDir Path directory) throws Exception {
        try (ProcessCluster cluster = ProcessCluster.secure(directory, 3, id -> "")) {
            cluster.startAll();
            try (MillraceClient client = cluster.client()) {
                client.security().createUser("alice", PASSWORD);
            }
            int keptSchema = register(cluster, "int");
            admin(cluster, "acl add --principal User:alice --operation READ --topic orders");
            awaitReplicas(cluster, 3, TopicName.SCHEMAS, 0);
            admin(cluster, "topic create orders --partitions 1 --replication-factor 3");
            produce(cluster, "orders --from-json", "{" + RECORD);
            awaitReplicas(cluster, 3, "orders", 0);
            assertThat(cluster.run("recover", "--data-dir", cluster.dataOf(3).toString())
                            .err())
                    .contains("in use");
            cluster.stop(3);
            produce(cluster, "orders", "lost\nlost");
            int lostSchema = register(cluster, "long");
            admin(cluster, "acl add --principal User:alice --operation READ --topic forgotten");
            admin(cluster, "topic create forgotten --partitions 1 --replication-factor 2");

            assertThat(tool(cluster, "log dump " + replicaOf(cluster, 3, "orders")))
                    .isEqualTo("{\"offset\":0," + RECORD + "\n");
            assertThat(recover(cluster, "", 3)).contains("Lost:      [1, 2]");
            cluster.start(3);
            for (int old : List.of(1, 2)) {
                assertFenced(cluster, old);
                cluster.killAndWipe(old);
            }
            cluster.awaitReady(3);
            assertThat(cluster.recoverPartitions()).contains("orders:0 from broker 3: any records from offset 1 on");
            produce(cluster, "orders", "new");
            assertThat(admin(cluster, "consume orders --until-end --partition 0 --offset 3"))
                    .as("a consumer that had read the lost records")
                    .isEqualTo("new\n");

            assertThat(admin(cluster, "schema get --id " + keptSchema)).contains("int");
            assertThat(register(cluster, "string")).isGreaterThan(lostSchema);
            assertThat(cluster.administer("schema", "get", "--id", "" + lostSchema)
                            .exitCode())
                    .isOne();

            cluster.startAll(List.of(1, 2));
            awaitReplicas(cluster, 3, "orders", 0);
            awaitThreeVoters(cluster, 3, "/api/v1/metadata");
            cluster.stop(3);
            admin(cluster, "topic create forgotten --partitions 1 --replication-factor 2");
            assertThat(admin(cluster, "consume orders --until-end")).isEqualTo("kept\nnew\n");
            try (MillraceClient alice = cluster.clientBuilder()
                    .credentials(Credentials.password("alice", PASSWORD))
                    .build()) {
                assertThat(alice.reader("orders", 0).fetch(0).join().records()).isNotEmpty();
                assertThatThrownBy(() -> alice.admin().describeTopic("forgotten"))
                        .hasMessageContaining("not authorized");
            }
        }
    }

    @Test
    @Tag("full")
    void twoOfFiveSurvivorsKeepTheirRecordsAndGroups(@TempDir Path directory) throws Exception {
        try (ProcessCluster cluster = new ProcessCluster(directory, 5)) {
            cluster.startAll();
            admin(
                    cluster,
                    "topic create orders --assign 0=1,2,3 --assign 1=1,3,4 --assign 2=2,4,5"
                            + " --assign 3=3,4,5 --assign 4=2,1,5");
            for (int partition = 0; partition < 5; partition++) {
                produce(cluster, "orders --partition " + partition, "old" + partition);
                awaitReplicas(cluster, 1, "orders", partition);
            }
            assertThat(admin(cluster, "consume orders --until-end --group g")).hasLineCount(5);
            cluster.killAll();

            String options = " --reports";
            for (int id : List.of(1, 2)) {
                Path report = directory.resolve("report-" + id);
                tool(cluster, "recover --data-dir " + cluster.dataOf(id) + " --write-report " + report);
                options += " " + report;
            }
            recover(cluster, options, 1, 2);
            cluster.startAll(List.of(1, 2));
            assertThat(cluster.recoverPartitions("--allow-empty"))
                    .contains("orders:1 from broker 1", "orders:2 from broker 2", "orders:3 has no usable log")
                    .doesNotContain("orders:0", "orders:4");
            assertThat(admin(cluster, "consume orders --until-end").lines())
                    .containsExactlyInAnyOrder("old0", "old1", "old2", "old4");

            List<Integer> lost = List.of(3, 4, 5);
            for (int id : lost) {
                cluster.start(id);
            }
            for (int id : lost) {
                assertFenced(cluster, id);
                cluster.killAndWipe(id);
            }
            cluster.startAll(lost);
            for (int partition = 0; partition < 5; partition++) {
                produce(cluster, "orders --partition " + partition, "new" + partition);
                awaitReplicas(cluster, 1, "orders", partition);
            }
            assertThat(admin(cluster, "consume orders --until-end --group g").lines())
                    .contains("new0", "new1", "new2", "new3", "new4");
            Await.until(
                    "the cluster is healthy",
                    () -> cluster.administer("cluster", "status").exitCode() == 0);
        }
    }

    @Test
    @Tag("full")
    void routesQueuesAndGroupsMissNoNewRecordsWhenLogsEndAtDifferentTimes(@TempDir Path directory) throws Exception {
        try (ProcessCluster cluster = new ProcessCluster(directory, 1)) {
            cluster.startAll();
            admin(cluster, "topic create source --partitions 1 --config deduplication.window.ms=600000");
            admin(cluster, "topic create target --partitions 1");
            admin(cluster, "route create copy --from source --to target --from-beginning");
            assertDelivered(cluster, "", "kept");
            cluster.stop(1);
            List<Path> stale = List.of(replicaOf(cluster, 1, "source"), replicaOf(cluster, 1, "__routes"));
            for (Path log : stale) {
                copyFiles(log, directory.resolve(log.getFileName()));
            }
            cluster.startAll();
            assertDelivered(cluster, " --delay 1s", "lost");
            assertDelivered(cluster, "", "also lost");
            cluster.stop(1);

            // The second recovery starts from a log that is older than the first one.
            for (int recovery = 1; recovery <= 2; recovery++) {
                for (Path log : stale) {
                    FileStorage.delete(log);
                    copyFiles(directory.resolve(log.getFileName()), log);
                }
                cluster.startAll();
                Await.untilAsserted(() ->
                        assertThat(admin(cluster, "cluster recover")).contains("source:0 from", "__routes:0 from"));
                cluster.recoverPartitions();
                assertDelivered(cluster, "", "new" + recovery);
                assertDelivered(cluster, " --delay 1s", "delayed" + recovery);
                cluster.stop(1);
            }
        }
    }

    private static void copyFiles(Path from, Path to) throws IOException {
        Files.createDirectory(to);
        for (String file : FileStorage.in(from).list()) {
            Files.copy(from.resolve(file), to.resolve(file));
        }
    }

    private static void assertDelivered(ProcessCluster cluster, String options, String value) throws IOException {
        produce(cluster, "source" + options, value);
        Await.until(
                value + " is routed",
                () -> admin(cluster, "consume target --until-end").contains(value));
        assertThat(admin(cluster, "consume source --group g --until-end")).isEqualTo(value + "\n");
        assertThat(admin(cluster, "queue consume source --group q -n 1")).isEqualTo(value + "\n");
    }

    /** Applies the first survivor's dry run on all survivors, and returns its output. */
    private static String recover(ProcessCluster cluster, String options, int... survivors) throws Exception {
        String command = "recover" + options + " --data-dir ";
        String plan = tool(cluster, command + cluster.dataOf(survivors[0])).strip();
        for (int id : survivors) {
            tool(cluster, command + cluster.dataOf(id) + plan.substring(plan.lastIndexOf(" --confirm")));
        }
        return plan;
    }

    private static void assertFenced(ProcessCluster cluster, int id) throws Exception {
        assertThat(ProcessCluster.awaitExit(cluster.process(id).orElseThrow()))
                .as(cluster.log(id))
                .isEqualTo(2);
        assertThat(cluster.log(id)).contains("this data directory is fenced");
    }

    private static void awaitReplicas(ProcessCluster cluster, int broker, String topic, int partition) {
        awaitThreeVoters(cluster, broker, "/api/v1/topics/" + topic + "/partitions/" + partition);
    }

    private static void awaitThreeVoters(ProcessCluster cluster, int broker, String path) {
        Await.until(
                path + " has two voting followers without lag",
                () -> cluster.page(broker, path).stream()
                                .flatMap(page ->
                                        StreamSupport.stream(page.path("peers").spliterator(), false))
                                .filter(peer -> peer.path("voter").asBoolean()
                                        && peer.path("lagEntries").asLong(-1) == 0)
                                .count()
                        == 2);
    }

    private static Path replicaOf(ProcessCluster cluster, int id, String topic) throws IOException {
        try (Stream<Path> replicas = Files.list(cluster.dataOf(id).resolve("replicas"))) {
            return replicas.filter(path -> path.getFileName().toString().startsWith(topic))
                    .findFirst()
                    .orElseThrow();
        }
    }

    private static void produce(ProcessCluster cluster, String arguments, String lines) throws IOException {
        admin(cluster, "produce " + arguments + " --file " + cluster.write(lines));
    }

    private static int register(ProcessCluster cluster, String type) throws IOException {
        String added =
                admin(cluster, "schema register --json --type avro " + type + " " + cluster.write('"' + type + '"'));
        return new ObjectMapper().readTree(added).required("id").intValue();
    }

    private static String admin(ProcessCluster cluster, String command) {
        return outputOf(cluster.administer(CommandWords.split(command)));
    }

    private static String tool(ProcessCluster cluster, String command) throws Exception {
        return outputOf(cluster.run(CommandWords.split(command)));
    }

    private static String outputOf(Result result) {
        assertThat(result.exitCode()).as(result.err()).isZero();
        return result.out();
    }
}
