package io.millrace.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.TopicDescription;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.GroupSettings;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.TransactionalProducer;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.UpgradeFeaturesRequest;
import io.millrace.testing.Await;
import io.millrace.testing.CommandWords;
import io.millrace.testkit.EmbeddedCluster;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** Tests the CLI, the HTTP API and the Java client against one in-process cluster of three brokers. */
@Timeout(180)
@SuppressWarnings("NullAway.Init") // Set before all tests.
@Tag("slow")
class CliWithBrokersTest {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final HttpClient HTTP = HttpClient.newHttpClient();
    private static final String WARNING = "2 replicas tolerate no broker failure";

    private static EmbeddedCluster cluster;
    private static MillraceClient client;

    @TempDir
    private static Path configHome;

    private record Output(String out, String err) {}

    @BeforeAll
    static void start() {
        cluster = EmbeddedCluster.start(3);
        client = cluster.client();
    }

    @AfterAll
    static void stop() {
        client.close();
        cluster.close();
    }

    @Test
    void featureLevelIsShownAndCannotExceedWhatBrokersSupport() throws Exception {
        assertThat(cli("cluster features").out()).startsWith("feature level 7\n");
        assertThat(cliJson("cluster features --json")).isEqualTo(JSON.readTree(get(1, "/api/v1/features")));
        assertThat(cli("cluster features upgrade").out()).isEqualTo("the feature level is already 7\n");
        assertThatThrownBy(() -> client.call(
                        AdminServiceGrpc.getUpgradeFeaturesMethod(),
                        UpgradeFeaturesRequest.newBuilder().setFeatureLevel(8).build()))
                .hasMessageContaining("broker 1 supports levels 6 to 7");
    }

    @Test
    void availablePartitionGetsAnOffsetGapOnlyAfterARestore() throws Exception {
        cli("topic create snapshot");
        produce("snapshot", "old\n");
        String recover = "cluster recover --partition snapshot";
        assertThat(cli(recover).out()).contains("it has a leader");

        String code = cliJson(recover + " --after-restore --json").path("code").asText();
        cli(recover + " --after-restore --confirm " + code);
        produce("snapshot", "new\n");

        assertThat(cli("consume snapshot --until-end").out()).isEqualTo("old\nnew\n");
        assertThat(cli("consume snapshot --partition 0 --offset 2 --until-end").out())
                .isEqualTo("new\n");
        cli("topic delete snapshot");
    }

    @Test
    void recoveryPlanCountsRecordsThatAreOnlyInTheRedoLog() throws Exception {
        cli("topic create replayed --partitions 12");
        for (int round = 0; round < 5; round++) {
            produce("replayed --key-separator :", "a:1\nb:1\nc:1\nd:1\ne:1\nf:1\ng:1\nh:1\ni:1\nj:1\n");
        }

        JsonNode plan = cliJson("cluster recover --partition replayed --after-restore --json");

        assertThat(plan.findValuesAsText("action")).containsOnly("RECOVERY_ACTION_RECOVER");
        assertThat(plan.findValues("endOffset").stream()
                        .mapToLong(JsonNode::asLong)
                        .sum())
                .isEqualTo(50);
        cli("topic delete replayed");
    }

    @Test
    void brokersReportTheSameVersionAsTheCli() throws Exception {
        String version = cli("--version").out().replace("millrace", "").strip();

        assertThat(cliJson("cluster status --json").findValuesAsText("version")).containsOnly(version);
    }

    @Test
    void replicationFactorFollowsReassignments() throws Exception {
        assertThat(cli("topic create shrunk --assign 0=1,2,3 --assign 1=2,3,1").err())
                .doesNotContain(WARNING);
        assertThat(cli("topic reassign shrunk:0 --to 1,2 --dry-run").err()).contains("shrunk-0: " + WARNING);
        assertThat(cli("topic reassign shrunk --replication-factor 2 --dry-run").err())
                .contains("shrunk-0, shrunk-1: " + WARNING);
        assertThat(cli("topic reassign shrunk:0 --to 1,2").err()).contains(WARNING);

        JsonNode page = awaitTopic("shrunk", "/partitions/0/replicas", 2);
        assertThat(page.path("replicationFactor").asInt()).isEqualTo(2);
        assertThat(page.path("warnings").path(0).asText()).contains(WARNING);
        TopicDescription described = client.admin().describeTopic("shrunk");
        assertThat(described.replicationFactor()).isEqualTo(2);
        assertThat(described.warnings()).hasSize(1);
        assertThat(cli("topic describe shrunk").out()).contains("replication factor 2 to 3\n");
        String remedy = "millrace topic reassign shrunk --replication-factor 3";
        assertThat(described.warnings().get(0)).contains(remedy);
        assertThat(cli("cluster status").out()).contains(WARNING, remedy);

        assertThat(cli("topic reassign shrunk --replication-factor 3").err()).doesNotContain(WARNING);
        awaitTopic("shrunk", "/partitions/0/replicas", 3);
        Output restored = cli("topic describe shrunk");
        assertThat(restored.out()).contains("replication factor 3\n");
        assertThat(restored.err()).isEmpty();
        assertThat(cli("cluster status").out()).doesNotContain(remedy);
    }

    @Test
    void mirrorAndRestoreWarnOfTwoReplicas(@TempDir Path backup) {
        try (EmbeddedCluster source = EmbeddedCluster.start(1)) {
            cli("topic create mirrored saved -p 1 -b " + source.bootstrap());
            cli("backup create --to " + backup + " -b " + source.bootstrap());

            assertThat(cli("backup restore --topic saved --replication-factor 2 --from " + backup)
                            .err())
                    .contains("saved-0: " + WARNING);
            assertThat(cli("mirror --cutover --topics mirrored --replication-factor 2 --from " + source.bootstrap())
                            .err())
                    .contains("mirrored-0: " + WARNING);
        }
    }

    @Test
    void topicListShowsPartitionsReplicasAndSizeOnlyOnATerminal() {
        cli("topic create Sized -p 2");
        produce("Sized -p 0", "x".repeat(10 * 1024));
        produce("Sized -p 1", "x".repeat(20 * 1024));
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        Console terminal = new Console(
                InputStream.nullInputStream(), out, System.err, Map.of(), true, true, prompt -> Optional.empty());

        awaitTopic("Sized", "/partitions", 2);
        // The size is unknown until the responding broker knows both leaders, and also if a leader responds late.
        Await.untilAsserted(() -> {
            out.reset();
            assertThat(MillraceCli.run(terminal, "-b", cluster.bootstrap(), "topic", "list"))
                    .isZero();
            assertThat(out.toString(UTF_8))
                    .containsPattern("^TOPIC +PARTITIONS +REPLICAS +SIZE\n")
                    .containsPattern("\nSized +2 +3 +30\\.\\d KiB\n");
        });
        assertThat(cli("topic list").out().lines()).contains("Sized");
    }

    @Test
    void votersCanBeRemovedAndAddedManually() {
        Output removed = cli("cluster voters remove 3");
        assertThat(removed.out()).isEqualTo("the metadata voters are [1, 2]\n");
        assertThat(removed.err()).contains("2 voters tolerate no more failures than 1");
        Await.until(
                "the broker that responds has learned of the change",
                () -> cli("cluster voters list").out().matches("(?s).*3 +excluded +up.*"));

        assertThat(cli("cluster voters add 3").out()).isEqualTo("the metadata voters are [1, 2, 3]\n");
    }

    @Test
    void trimDeletesTheOldestRecords() throws Exception {
        cli("topic create trimmed -p -1 -r -1");
        assertThat(client.admin().describeTopic("trimmed").replicationFactor()).isEqualTo(3);
        cli("topic alter trimmed -p 2");
        produce("trimmed -p 0", "a\nb\nc\n");
        produce("trimmed -p 1", "d\n");

        assertThat(cli("topic trim trimmed -p 0 --before-offset 2").out()).isEqualTo("trimmed-0 starts at offset 2\n");
        assertThat(cli("consume trimmed --from-beginning --until-end").out().lines())
                .containsExactlyInAnyOrder("c", "d");
        assertThat(cliJson("topic trim trimmed --before-time 2001-01-01T00:00:00Z --json")
                        .findValuesAsText("logStartOffset"))
                .containsExactly("2", "0");
        assertThat(cli("topic trim trimmed -p 1 --before-time 2999-01-01T00:00:00Z")
                        .out())
                .isEqualTo("trimmed-1 starts at offset 1\n");
        assertThat(cliJson("topic trim trimmed --all --json").findValuesAsText("logStartOffset"))
                .containsExactly("3", "1");
    }

    @Test
    void recreatedTopicHasADifferentUuid() {
        UUID first = client.admin().createTopic("reborn", 1, 1).uuid();
        client.admin().deleteTopic("reborn");

        assertThat(client.admin().createTopic("reborn", 1, 1).uuid())
                .isNotEqualTo(first)
                .matches(uuid -> uuid.version() == 4);
    }

    @Test
    void newPartitionsWithTwoReplicasCauseAWarning() {
        assertThat(cli("topic create pair -p 5 -r 2").err()).contains("pair-0, pair-1, pair-2 and 2 more: " + WARNING);
        assertThat(cli("topic create assigned --assign 0=1,2").err()).contains("assigned-0: " + WARNING);
        assertThat(cli("topic alter assigned --partitions 2").err()).contains("assigned-1: " + WARNING);
    }

    @Test
    void groupConsumesToTheInitialEndOffsetsAndCommits() {
        String consume = "consume jobs --group batch --until-end";
        cli("topic create jobs -p 3");
        assertThat(cli(consume).out()).isEmpty();
        produce("jobs -p 0", "a\nb\nc\n");
        produce("jobs -p 1", "d\n");

        // These records arrive while the command is running.
        ByteArrayOutputStream producing = new ByteArrayOutputStream() {
            @Override
            public synchronized void write(byte[] bytes, int offset, int length) {
                if (size() == 0) {
                    List.of(0, 1, 2).forEach(partition -> produce("jobs -p " + partition, "late\n"));
                }
                super.write(bytes, offset, length);
            }
        };
        assertThat(cli(consume, "", producing).out().lines()).containsExactlyInAnyOrder("a", "b", "c", "d");

        assertThat(cli(consume + " --max-messages 1").out()).isEqualTo("late\n");
        assertThat(cli(consume).out()).isEqualTo("late\nlate\n");
        assertThat(cli(consume).out()).isEmpty();
    }

    @Test
    void resettingOnePartitionLeavesTheOthers() {
        String consume = "consume replay --group replay --until-end";
        cli("topic create replay -p 2");
        produce("replay -p 0", "a\n");
        produce("replay -p 1", "b\n");
        assertThat(cli(consume).out().lines()).hasSize(2);

        cli("group reset-offsets replay --topic replay:1 --to earliest");

        assertThat(cli(consume).out()).isEqualTo("b\n");
    }

    @Test
    void untilEndDoesNotWaitForOtherGroupMembers() {
        cli("topic create shared -p 2");
        produce("shared -p 0", "a\n");
        produce("shared -p 1", "b\n");
        try (Consumer other = memberThatNeverCommits("sharing", "shared")) {
            CompletableFuture<Output> command = CompletableFuture.supplyAsync(
                    () -> cli("consume shared --group sharing --until-end"), task -> new Thread(task).start());
            while (!command.isDone()) {
                other.poll(Duration.ofMillis(50));
            }

            assertThat(command.join().out().lines()).hasSize(1);
            assertThat(command.join().err()).contains("assigned to other group members");
        }
    }

    @Test
    void consumePrintsOnlyMatchingRecordsAndCommitsPastTheOthers() throws Exception {
        cli("topic create filtered --partitions 1");
        produce("filtered", "1\n20\nnot JSON\n30\n4\n");

        assertThat(cli("consume filtered -e --filter json>10").out()).isEqualTo("20\n30\n");
        assertThat(cli("consume filtered -e --filter json>99").out()).isEmpty();
        assertThat(cli("consume filtered -e --filter json>10 -g filtered").out())
                .isEqualTo("20\n30\n");
        assertThat(cli("consume filtered -e -g filtered").out()).isEmpty();
    }

    @Test
    void operatorFindsAndAbortsTheTransactionThatHoldsConsumersBack() throws Exception {
        cli("topic create held --partitions 1");
        try (TransactionalProducer producer = client.transactionalProducer("holder")) {
            producer.inTransaction(transaction -> send(transaction, "held", "committed"));
            producer.beginTransaction();
            send(producer, "held", "open");
            produce("held", "later\n");

            assertThat(cli("consume held --until-end").out()).isEqualTo("committed\n");
            assertThat(cli("consume held --until-end --offset 3").out()).isEmpty();
            assertThat(cli("consume held --until-end --isolation read_uncommitted")
                            .out())
                    .isEqualTo("committed\nopen\nlater\n");
            assertThat(cli("transaction list --open").out()).containsPattern("holder +ONGOING");
            assertThat(cli("transaction describe holder").out()).contains("Partitions: held-0");

            cli("transaction abort holder");

            assertThat(cli("consume held --from-beginning -n 2").out()).isEqualTo("committed\nlater\n");
            assertThat(cli("consume held --group held --until-end").out()).isEqualTo("committed\nlater\n");
            assertThat(cliJson("group describe held --json")
                            .at("/partitions/0/committedOffset")
                            .asLong())
                    .as("the offset after the abort marker")
                    .isEqualTo(5);
        }
    }

    private static void send(TransactionalProducer producer, String topic, String value) {
        producer.send(ProducerRecord.of(topic, Bytes.wrap(value.getBytes(UTF_8))))
                .join();
    }

    @Test
    void allJsonFollowsOneConvention(@TempDir Path files) throws Exception {
        Path schema = Files.writeString(files.resolve("json.avsc"), "\"string\"");
        JsonConvention convention = new JsonConvention();
        JsonNode created = post("create-topic", "{\"name\": \"json\", \"partitions\": 1}");
        convention.check("create-topic", created);
        produce("json", "a\n");
        cli("consume json --group json --until-end");
        cli("context add json -b " + cluster.bootstrap());
        List<String> commands = List.of(
                "topic create json-cli",
                "topic alter json-cli -s retention.ms=-1",
                "topic trim json-cli --all",
                "topic list",
                "topic describe json",
                "group list",
                "group describe json",
                "transaction list",
                "transaction describe json",
                "cluster",
                "cluster status",
                "cluster features",
                "cluster recover --partition json",
                "cluster stalled-writes",
                "standby status",
                "cluster voters list",
                "context list",
                "whoami",
                "quota list",
                "quota usage",
                "schema register json " + schema,
                "schema check json " + schema,
                "schema list",
                "schema get json",
                "schema config",
                "schema delete json",
                "broker list",
                "broker can-stop 1",
                "broker config describe",
                "broker config describe --broker 1",
                "produce json",
                "bench json --read",
                "bench json --rate 10 --warm-up 1ms --duration 100ms");
        assertThat(commandsWithJsonOption(MillraceCli.commandLine(Console.ofProcess())))
                // WorkQueueTest checks these.
                .filteredOn(name -> !name.matches("millrace (queue (list|describe)|message trace|dlq (list|tasks))"))
                // SchedulingAndRoutingTest checks these.
                .filteredOn(name -> !name.matches("millrace (scheduled (list|show)|route (list|describe))"))
                // CliWithSecurityTest checks these, because they require security.
                .filteredOn(name -> !name.matches("millrace (user .*|acl list|acl check|security list-revoked)"))
                .allMatch(name -> commands.stream().anyMatch(command -> ("millrace " + command).startsWith(name)));
        JsonNode paths =
                new YAMLMapper().readTree(get(1, "/api/v1/openapi.yaml")).path("paths");

        try (Consumer member = memberThatNeverCommits("json", "json");
                TransactionalProducer producer = client.transactionalProducer("json")) {
            producer.beginTransaction();
            send(producer, "json", "open");
            assertThat(cliJson("group describe json --json")
                            .at("/members/0/memberId")
                            .asText())
                    .isEqualTo(member.memberId().orElseThrow());
            for (String command : commands) {
                convention.check(command, cliJson(command + " --json"));
            }
            for (Map.Entry<String, JsonNode> path : paths.properties()) {
                if (!path.getValue().has("get") || path.getValue().toString().matches(".*(text/plain|/yaml).*")) {
                    continue;
                }
                String page = path.getKey()
                        .replace("{entityType}", "replica-1")
                        .replace("{partition}", "0")
                        .replace("{broker}", "1")
                        .replaceAll("\\{\\w+}", "json");
                convention.check(page, JSON.readTree(get(1, page)));
            }
        }
        convention.check("consume", cliJson("consume json --until-end -n 1 --format json"));
        Map<String, String> requests = Map.of(
                "create-topic",
                "{\"name\": \"error\", \"partitions\": 1, \"replicationFactor\": 9}",
                "alter-topic",
                "{\"name\": \"json\", \"settings\": {\"retention.bytes\": \"-1\"}}",
                "add-voter",
                "{\"brokerId\": 1}",
                "rebalance-leaders",
                "{\"dryRun\": true}",
                "rebalance-replicas",
                "{\"dryRun\": true}",
                "reassign-partitions",
                "{\"topic\": {\"topic\": \"json\", \"replicationFactor\": 1}, \"dryRun\": true}",
                "reset-offsets",
                "{\"group\": \"json\", \"earliest\": true, \"dryRun\": true}");
        for (Map.Entry<String, String> request : requests.entrySet()) {
            convention.check(request.getKey(), post(request.getKey(), request.getValue()));
        }
        for (JsonNode example : paths.findValues("example")) {
            convention.check("an example request in openapi.yaml", example);
        }
        assertThat(convention.violations()).isEmpty();

        for (JsonNode topic : List.of(
                cliJson("topic describe json --json").path("topic"),
                JSON.readTree(get(1, "/api/v1/topics/json")).path("topic"))) {
            assertThat(fieldNames(topic)).containsAll(fieldNames(created.path("topic")));
            assertThat(fieldNames(topic.at("/partitions/0")))
                    .containsAll(fieldNames(created.at("/topic/partitions/0")));
            assertThat(topic.path("id")).isEqualTo(created.at("/topic/id"));
            assertThat(topic.path("uuid")).isEqualTo(created.at("/topic/uuid"));
        }
    }

    private static List<String> fieldNames(JsonNode object) {
        return object.properties().stream().map(Map.Entry::getKey).toList();
    }

    private static List<String> commandsWithJsonOption(CommandLine command) {
        List<String> names = new ArrayList<>();
        if (command.getCommandSpec().findOption("--json") != null) {
            names.add(command.getCommandSpec().qualifiedName());
        }
        MillraceCli.visibleSubcommands(command).forEach(subcommand -> names.addAll(commandsWithJsonOption(subcommand)));
        return names;
    }

    private static Consumer memberThatNeverCommits(String group, String topic) {
        Consumer consumer = client.newConsumer(
                ConsumerSettings.DEFAULT.withGroup(GroupSettings.of(group).withAutoCommitInterval(Duration.ZERO)));
        consumer.subscribe(List.of(topic));
        while (consumer.assignment().isEmpty()) {
            consumer.poll(Duration.ofMillis(50));
        }
        return consumer;
    }

    /** Waits until, on every broker, the array at the given JSON pointer of the topic has the given size. */
    private static JsonNode awaitTopic(String topic, String pointer, int size) {
        JsonNode page = JSON.missingNode();
        for (int broker : List.of(1, 2, 3)) {
            page = Await.until(
                    pointer + " has " + size + " elements on broker " + broker,
                    () -> JSON.readTree(get(broker, "/api/v1/topics/" + topic)).path("topic"),
                    seen -> seen.at(pointer).size() == size);
        }
        return page;
    }

    private static void produce(String arguments, String lines) {
        cli("produce " + arguments, lines, new ByteArrayOutputStream());
    }

    private static JsonNode cliJson(String command) throws Exception {
        return JSON.readTree(cli(command).out());
    }

    private static Output cli(String command) {
        return cli(command, "", new ByteArrayOutputStream());
    }

    private static Output cli(String command, String in, ByteArrayOutputStream out) {
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        Console console = new Console(
                new ByteArrayInputStream(in.getBytes(UTF_8)),
                out,
                new PrintStream(err, true, UTF_8),
                Map.of("MILLRACE_BOOTSTRAP", cluster.bootstrap(), "XDG_CONFIG_HOME", configHome.toString()),
                false);
        int status = MillraceCli.run(console, CommandWords.split(command));
        assertThat(status).as("%s: %s", command, err.toString(UTF_8)).isZero();
        return new Output(out.toString(UTF_8), err.toString(UTF_8));
    }

    private static String get(int broker, String path) throws Exception {
        HttpRequest request =
                HttpRequest.newBuilder(cluster.http(broker).resolve(path)).build();
        return HTTP.send(request, HttpResponse.BodyHandlers.ofString()).body();
    }

    private static JsonNode post(String action, String body) throws Exception {
        HttpRequest request = HttpRequest.newBuilder(cluster.http(1).resolve("/api/v1/actions/" + action))
                .header("Content-Type", "application/json")
                .POST(HttpRequest.BodyPublishers.ofString(body))
                .build();
        return JSON.readTree(
                HTTP.send(request, HttpResponse.BodyHandlers.ofString()).body());
    }
}
