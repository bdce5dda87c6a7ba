package io.millrace.broker;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.google.common.collect.Sets;
import io.millrace.broker.listener.http.RegisteredEndpoints;
import io.millrace.protocol.v1.BeginTransactionRequest;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.DelayedMessage;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.Http;
import io.millrace.protocol.v1.HttpBinding;
import io.millrace.protocol.v1.PartitionCommit;
import io.millrace.protocol.v1.RegisterSchemaRequest;
import io.millrace.protocol.v1.ScheduleMessagesRequest;
import io.millrace.protocol.v1.SchedulerServiceGrpc;
import io.millrace.protocol.v1.SchemaDefinition;
import io.millrace.protocol.v1.SchemaServiceGrpc;
import io.millrace.protocol.v1.TransactionServiceGrpc;
import io.millrace.testing.Await;
import io.millrace.testing.Baseline;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.slf4j.LoggerFactory;

/** Tests the whole HTTP API against the openapi.yaml that the broker serves. */
@Tag("slow")
class ManagementTest extends SingleBrokerTestBase {
    private static final ObjectMapper JSON = new ObjectMapper();
    /** A client that requests an upgrade to HTTP/2 in its first request. */
    private static final HttpClient CLIENT = HttpClient.newHttpClient();

    private static OpenApi openApi;
    private static String topic;

    @BeforeAll
    static void prepare() throws Exception {
        openApi = new OpenApi(broker.http("/api/v1/openapi.yaml").body());
        topic = newTopic(1);
        messages.produce(records(topic, 0, value("x"), value("y")));
        SchedulerServiceGrpc.newBlockingStub(broker.channel())
                .scheduleMessages(ScheduleMessagesRequest.newBuilder()
                        .setTopic(topic)
                        .addMessages(DelayedMessage.newBuilder()
                                .setRecord(value("z"))
                                .setDelayMillis(3_600_000))
                        .build());
        String route = "{'name':'copy','sourceTopic':'" + newTopic(1) + "','targetTopic':'" + topic + "'}";
        postAction("create-route", route.replace('\'', '"'));
        commit("readers", topic, 1);
        postAction("alter-share-group", "{\"group\": \"readers\"}");
        openTransaction("writer");
        awaitHealthy(); // the new internal topics are still electing leaders
    }

    private static void openTransaction(String id) {
        var begun = TransactionServiceGrpc.newBlockingStub(broker.channel())
                .beginTransaction(BeginTransactionRequest.newBuilder()
                        .setTransactionalId(id)
                        .setTimeoutMillis(600_000)
                        .build());
        messages.produce(records(newTopic(1), 0, value("x")).toBuilder()
                .setTransaction(begun.getTransaction())
                .build());
    }

    private static JsonNode awaitHealthy() {
        return Await.until(
                "the broker is healthy",
                () -> json(broker.http("/api/v1/health")),
                health -> health.path("status").asText().equals("OK"));
    }

    private static void commit(String group, String of, long offset) {
        GroupServiceGrpc.newBlockingStub(broker.channel())
                .commitOffsets(CommitOffsetsRequest.newBuilder()
                        .setGroup(group)
                        .addOffsets(PartitionCommit.newBuilder().setTopic(of).setOffset(offset))
                        .build());
    }

    private static HttpResponse<String> post(String path, String body, String... headers) throws Exception {
        HttpRequest.Builder request = HttpRequest.newBuilder(
                        URI.create("http://" + broker.settings().http().address() + path))
                .POST(HttpRequest.BodyPublishers.ofString(body));
        if (headers.length > 0) {
            request.headers(headers);
        }
        return CLIENT.send(request.build(), HttpResponse.BodyHandlers.ofString());
    }

    /** Posts an action, and validates the request and the response against the specification. */
    private static HttpResponse<String> postAction(String action, String body) throws Exception {
        String path = "/api/v1/actions/" + action;
        openApi.checkRequest("POST " + path, body);
        HttpResponse<String> response = post(path, body, "Content-Type", "application/json");
        openApi.check("POST " + path, response);
        return response;
    }

    private static JsonNode json(HttpResponse<String> response) throws Exception {
        return JSON.readTree(response.body());
    }

    @Test
    void specificationListsExactlyTheExistingEndpoints() {
        assertThat(openApi.operations()).isEqualTo(new TreeSet<>(RegisteredEndpoints.of(broker.apis())));
    }

    @Test
    void everyHttpOptionHasAnEndpointAndAValidExample() throws Exception {
        Set<String> endpoints = RegisteredEndpoints.of(broker.apis());
        for (var rpc : AnyRequestClient.RPCS.values()) {
            if (rpc.getOptions().hasExtension(Http.http)) {
                HttpBinding binding = rpc.getOptions().getExtension(Http.http);
                String operation = operationOf(binding);
                assertThat(endpoints).contains(operation);
                binding.getAdditionalBindingsList()
                        .forEach(more -> assertThat(endpoints).contains(operationOf(more)));
                if (!binding.getExample().isEmpty()) {
                    openApi.checkRequest(operation, binding.getExample());
                }
            }
        }
    }

    private static String operationOf(HttpBinding binding) {
        return binding.hasPost() ? "POST " + binding.getPost() : "GET " + binding.getGet();
    }

    @Test
    void schemasCanBeReadAndDecodePayloadsWithinLimits() throws Exception {
        int id = SchemaServiceGrpc.newBlockingStub(broker.channel())
                .registerSchema(RegisterSchemaRequest.newBuilder()
                        .setSubject("a/b")
                        .setSchema(SchemaDefinition.newBuilder()
                                .setType(SchemaDefinition.Type.JSON)
                                .setText("{}"))
                        .build())
                .getId();
        for (String action : List.of("get-subject-version", "list-subject-versions", "get-schema-config")) {
            assertThat(postAction(action, "{\"subject\": \"a/b\"}").statusCode())
                    .as(action)
                    .isEqualTo(200);
        }
        assertThat(postAction("get-schema", "{\"id\": " + id + "}").statusCode())
                .isEqualTo(200);

        List<String> texts = List.of("9007199254740993", "{", '"' + "x".repeat(50_000) + '"');
        JsonNode results =
                json(postAction("decode-payloads", payloads(id, texts))).path("results");

        assertThat(results.at("/0/json").textValue()).isEqualTo(texts.get(0));
        assertThat(results.at("/1/problem").textValue()).isNotEmpty();
        assertThat(results.at("/2/json").textValue()).hasSize((128 << 10) / 3);
        assertThat(results.findValuesAsText("truncated")).containsExactly("false", "false", "true");
        JsonNode guid = json(postAction("get-schema", "{\"id\": " + id + "}")).path("guid");
        assertThat(json(postAction("decode-payloads", "{\"schemaGuid\": " + guid + ", \"payloadsBase64\": []}"))
                        .path("schemaId")
                        .asInt())
                .isEqualTo(id);
        assertThat(postAction("decode-payloads", payloads(Integer.MAX_VALUE, texts))
                        .statusCode())
                .isEqualTo(404);
        for (String invalid :
                List.of("{}", "{\"payloadsBase64\": [null]}", payloads(id, Collections.nCopies(51, "1")))) {
            assertThat(post("/api/v1/actions/decode-payloads", invalid, "Content-Type", "application/json")
                            .statusCode())
                    .isEqualTo(400);
        }
    }

    private static String payloads(int id, List<String> texts) throws Exception {
        return JSON.writeValueAsString(Map.of(
                "schemaId",
                id,
                "payloadsBase64",
                texts.stream()
                        .map(text -> text.getBytes(StandardCharsets.UTF_8))
                        .toList()));
    }

    @Test
    void overlayMatchesTheGeneratedParts() {
        assertThat(openApi.incompleteParts()).isEmpty();
    }

    /** The other tests check that requests and responses match the specification. */
    @Test
    void specificationKeepsTheOperationsAndFieldsOfTheLastRelease() {
        Baseline released = new Baseline("http-api.txt");
        released.addIfUpdating(openApi.facts());

        assertThat(released.lines()).isNotEmpty();
        assertThat(Sets.difference(released.lines(), Set.copyOf(openApi.facts())))
                .as("the lines of .ci/baseline/http-api.txt that are no longer true")
                .isEmpty();
    }

    @Test
    void operationIdsAreUnique() {
        assertThat(openApi.operationIds()).hasSameSizeAs(openApi.operations()).doesNotHaveDuplicates();
    }

    @Test
    void everySchemaObjectListsAllFields() {
        assertThat(openApi.openObjects()).isEmpty();
    }

    @Test
    void everyGetEndpointMatchesSpecification() throws Exception {
        Map<String, String> examples = Map.of(
                "{topic}",
                topic,
                "{entityType}",
                "replica-1",
                "{partition}",
                "0",
                "{route}",
                "copy",
                "{group}",
                "readers",
                "{id}",
                "writer",
                "{broker}",
                "1",
                "{message}",
                topic + ":1");
        List<String> pages = openApi.operations().stream()
                .filter(operation -> operation.startsWith("GET "))
                .toList();
        assertThat(pages).hasSizeGreaterThan(12);
        for (String page : pages) {
            String path = page.substring("GET ".length());
            for (Map.Entry<String, String> example : examples.entrySet()) {
                path = path.replace(example.getKey(), example.getValue());
            }
            HttpResponse<String> response = broker.http(path);
            openApi.check(page, response);
            boolean needsSecurity = path.matches("/api/v1/(users|access-keys|acls)");
            assertThat(response.statusCode()).as(page).isEqualTo(needsSecurity ? 409 : 200);
        }
    }

    @ParameterizedTest
    @CsvSource({
        "GET /api/v1/topics/{topic}, /api/v1/topics/nope, 404, UNKNOWN_TOPIC",
        "GET /api/v1/topics/{topic}/partitions/{partition}, /api/v1/topics/nope/partitions/0, 404, UNKNOWN_TOPIC",
        "GET /api/v1/topics/{topic}/partitions/{partition}, /api/v1/topics/x/partitions/y, 400, INVALID_REQUEST",
        "GET /api/v1/topics/{topic}/settings, /api/v1/topics/nope/settings, 404, UNKNOWN_TOPIC",
        "GET /api/v1/brokers/{broker}/disk, /api/v1/brokers/99/disk, 404, UNKNOWN_BROKER",
        "GET /api/v1/brokers/{broker}/topics, /api/v1/brokers/99/topics, 404, UNKNOWN_BROKER",
        "GET /api/v1/brokers/{broker}/configuration, /api/v1/brokers/x/configuration, 400, INVALID_REQUEST",
        "GET /api/v1/groups/{group}, /api/v1/groups/nope, 404, UNKNOWN_GROUP",
        "GET /api/v1/brokers/{broker}/configuration, /api/v1/brokers/99/configuration, 404, UNKNOWN_BROKER",
        "GET /cluster/shards/{entityType}, /cluster/shards/replica-99, 404, UNKNOWN_BROKER",
        "GET /cluster/shards/{entityType}, /cluster/shards/nope, 400, INVALID_REQUEST",
    })
    void failedGetReturnsErrorReason(String operation, String path, int status, String reason) throws Exception {
        HttpResponse<String> response = broker.http(path);

        openApi.check(operation, response);
        assertThat(response.statusCode()).isEqualTo(status);
        assertThat(json(response).path("reason").asText()).isEqualTo(reason);
    }

    @Test
    void metadataGroupIsShownLikeAPartition() throws Exception {
        JsonNode group = json(broker.http("/api/v1/metadata"));

        int self = broker.settings().brokerId();
        assertThat(group.path("leader").asInt()).isEqualTo(self);
        JsonNode replica = group.path("replicas").path(String.valueOf(self));
        assertThat(replica.path("state").asText()).isEqualTo("RUNNING");
        assertThat(replica.path("role").asText()).isEqualTo("LEADER");
        assertThat(replica.path("commitIndex").asLong()).isPositive();
    }

    @Test
    void healthyBrokerReportsNoProblems() throws Exception {
        JsonNode health = awaitHealthy();

        assertThat(health.path("problems")).isEmpty();
        assertThat(health.path("statistics").path("leaders").asInt()).isPositive();
    }

    @Test
    void topicActionsAreValidatedLikeGrpc() throws Exception {
        HttpResponse<String> created = postAction(
                "create-topic",
                "{\"name\": \"by-http\", \"partitions\": 2, \"settings\": {\"retention.ms\": \"60000\"}}");
        assertThat(created.statusCode()).as(created.body()).isEqualTo(200);
        assertThat(topicNamed("by-http").getPartitionsCount()).isEqualTo(2);
        assertThat(topicNamed("by-http").getSettingsMap()).containsEntry("retention.ms", "60000");

        HttpResponse<String> duplicate = postAction("create-topic", "{\"name\": \"by-http\", \"partitions\": 2}");
        assertThat(duplicate.statusCode()).isEqualTo(409);
        assertThat(json(duplicate).path("reason").asText()).isEqualTo("TOPIC_ALREADY_EXISTS");
        HttpResponse<String> tooMany =
                postAction("create-topic", "{\"name\": \"x\", \"partitions\": 1, \"replicationFactor\": 2}");
        assertThat(tooMany.statusCode()).isEqualTo(409);
        assertThat(json(tooMany).path("data").path("brokers").asText()).isEqualTo("1");
        String misplaced = "{\"name\": \"x\", \"assignment\": [{\"brokers\": [1]}, {\"brokers\": [9]}]}";
        assertThat(json(postAction("create-topic", misplaced))
                        .path("data")
                        .path("field")
                        .asText())
                .isEqualTo("assignment");
        assertThat(postAction("create-topic", "{\"name\": \"no spaces\", \"partitions\": 1}")
                        .statusCode())
                .isEqualTo(400);

        HttpResponse<String> altered = postAction(
                "alter-topic", "{\"name\": \"by-http\", \"resetSettings\": [\"retention.ms\"], \"partitions\": 3}");
        assertThat(altered.statusCode()).as(altered.body()).isEqualTo(200);
        assertThat(topicNamed("by-http").getPartitionsCount()).isEqualTo(3);
        assertThat(topicNamed("by-http").getSettingsMap()).doesNotContainKey("retention.ms");
        assertThat(postAction("alter-topic", "{\"name\": \"by-http\", \"partitions\": 1}")
                        .statusCode())
                .isEqualTo(400);
        messages.produce(records("by-http", 1, value("a"), value("b")));
        HttpResponse<String> trimmed =
                postAction("delete-records", "{\"topic\": \"by-http\", \"partition\": 1, \"beforeOffset\": -1}");
        assertThat(json(trimmed).path("logStartOffset").asLong()).isEqualTo(2);
        assertThat(postAction("delete-topic", "{\"name\": \"by-http\"}").statusCode())
                .isEqualTo(200);
        assertThat(postAction("delete-topic", "{\"name\": \"by-http\"}").statusCode())
                .isEqualTo(404);
        assertThat(postAction("delete-topic", "{\"name\": \"__groups\"}").statusCode())
                .isEqualTo(400);
    }

    @Test
    void leaderActionsAreValidatedLikeGrpc() throws Exception {
        HttpResponse<String> plan = postAction("rebalance-leaders", "{\"dryRun\": true}");
        HttpResponse<String> nowhere =
                postAction("transfer-leader", "{\"topic\": \"" + topic + "\", \"partition\": 0, \"brokerId\": 9}");

        assertThat(plan.statusCode()).as(plan.body()).isIn(200, 503); // 503 if the controller has no load reports yet
        assertThat(nowhere.statusCode()).as(nowhere.body()).isBetween(400, 409);
    }

    @Test
    void reassignmentActionsAreValidatedLikeGrpc() throws Exception {
        int self = broker.settings().brokerId();
        String partition = "{\"topic\": \"" + topic + "\", \"partition\": 0";

        HttpResponse<String> there = postAction(
                "reassign-partitions", "{\"partitions\": [" + partition + ", \"brokers\": [" + self + "]}]}");
        assertThat(there.statusCode()).as(there.body()).isEqualTo(200);
        assertThat(json(there).path("replicasAfter").path("" + self).asInt()).isPositive();
        assertThat(json(there).at("/brokers/0/after/replicas").asInt()).isPositive();
        HttpResponse<String> notMoving = postAction("reassign-partitions", "{\"partitions\": [" + partition + "}]}");
        assertThat(json(notMoving).path("data").path("problem").asText()).contains("not being reassigned");
        assertThat(postAction("reassign-partitions", "{\"partitions\": [" + partition + ", \"brokers\": [99]}]}")
                        .statusCode())
                .isEqualTo(404);

        HttpResponse<String> even = postAction("rebalance-replicas", "{\"dryRun\": true}");
        assertThat(even.statusCode()).as(even.body()).isEqualTo(200);
        assertThat(json(even).path("moves")).isEmpty();
        assertThat(json(even)
                        .path("brokers")
                        .get(0)
                        .path("before")
                        .path("replicas")
                        .asInt())
                .isPositive();
        assertThat(postAction("rebalance-replicas", "{\"dryRun\": true, \"stop\": true}")
                        .statusCode())
                .isEqualTo(400);
        assertThat(postAction("alter-broker-config", "{\"settings\": {\"reassignment.max-per-broker\": \"3\"}}")
                        .statusCode())
                .isEqualTo(200);
        assertThat(origin(
                        json(broker.http("/api/v1/configuration")).path("settings"),
                        "millrace.reassignment.max-per-broker"))
                .isEqualTo("DYNAMIC all brokers");
        assertThat(postAction(
                                "alter-broker-config",
                                "{\"brokerId\": 99, \"resetSettings\": [\"reassignment.max-per-broker\"]}")
                        .statusCode())
                .isEqualTo(404);
        assertThat(postAction("alter-broker-config", "{\"settings\": {\"broker-id\": \"3\"}}")
                        .statusCode())
                .isEqualTo(400);

        HttpResponse<String> alone = postAction("drain-broker", "{\"brokerId\": " + self + ", \"dryRun\": true}");
        assertThat(alone.statusCode()).isEqualTo(409);
        assertThat(json(alone).path("reason").asText()).isEqualTo("REASSIGNMENT_REFUSED");
        assertThat(postAction("undrain-broker", "{\"brokerId\": " + self + "}").statusCode())
                .isEqualTo(200);
        assertThat(postAction("undrain-broker", "{\"brokerId\": 99}").statusCode())
                .isEqualTo(404);
        assertThat(postAction("unregister-broker", "{\"brokerId\": " + self + "}")
                        .statusCode())
                .isEqualTo(409);
    }

    @Test
    void offsetsCanBeResetAndGroupsDeleted() throws Exception {
        commit("movers", topic, 2);

        HttpResponse<String> planned =
                postAction("reset-offsets", "{\"group\": \"movers\", \"earliest\": true, \"dryRun\": true}");
        HttpResponse<String> done = postAction("reset-offsets", "{\"group\": \"movers\", \"offset\": 1}");

        assertThat(json(planned).path("offsets").get(0).path("after").asText()).isEqualTo("0");
        assertThat(json(done).path("offsets").get(0).path("before").asText()).isEqualTo("2");
        assertThat(json(done).path("offsets").get(0).path("after").asText()).isEqualTo("1");
        assertThat(postAction("delete-group", "{\"group\": \"movers\"}").statusCode())
                .isEqualTo(200);
        assertThat(postAction("delete-group", "{\"group\": \"movers\"}").statusCode())
                .isEqualTo(404);
    }

    @Test
    void openTransactionCanBeAborted() throws Exception {
        openTransaction("jobs/1");
        String body = "{\"transactionalId\": \"jobs/1\"}";

        assertThat(broker.http("/api/v1/transactions/jobs%2F1").body()).contains("TRANSACTION_STATE_ONGOING");
        assertThat(json(postAction("abort-transaction", body)).path("state").asText())
                .endsWith("_ABORT");
        assertThat(postAction("abort-transaction", body.replace("1", "2")).statusCode())
                .isEqualTo(404);
    }

    @Test
    void crossSiteRequestIsRejected() throws Exception {
        String path = "/api/v1/actions/delete-topic";
        String body = "{\"name\": \"" + topic + "\"}";
        String json = "application/json";

        assertThat(post(path, body).statusCode()).isEqualTo(415);
        assertThat(post(path, body, "Content-Type", "text/plain").statusCode()).isEqualTo(415);
        assertThat(post(path, body, "Content-Type", "application/x-www-form-urlencoded")
                        .statusCode())
                .isEqualTo(415);
        assertThat(post(path, body, "Content-Type", json, "Origin", "http://localhost:9192")
                        .statusCode())
                .isEqualTo(403);
        assertThat(topicNamed(topic).getName()).isEqualTo(topic);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "{",
                "[]",
                "''",
                "null",
                "{\"name\": 5}",
                "{\"nmae\": \"x\"}",
                "{\"name\": \"x\"} {\"name\": \"y\"}"
            })
    void malformedBodyIsRejected(String body) throws Exception {
        HttpResponse<String> response =
                post("/api/v1/actions/delete-topic", String.valueOf(body), "Content-Type", "application/json");

        assertThat(response.statusCode()).as(response.body()).isBetween(400, 404);
        assertThat(response.body()).doesNotContain("Exception");
        openApi.check("POST /api/v1/actions/delete-topic", response);
    }

    @Test
    void oversizedBodyIsRejected() throws Exception {
        HttpResponse<String> response = post(
                "/api/v1/actions/delete-topic",
                "{\"name\": \"" + "x".repeat(MIB) + "\"}",
                "Content-Type",
                "application/json");

        assertThat(response.statusCode()).isEqualTo(413);
        assertThat(json(response).path("reason").asText()).isEqualTo("BODY_TOO_LARGE");
    }

    @Test
    void unsupportedMethodReturnsAllowHeader() throws Exception {
        HttpResponse<String> response = broker.http("GET", "/api/v1/actions/delete-topic");

        assertThat(response.statusCode()).isEqualTo(405);
        assertThat(response.headers().firstValue("Allow")).hasValue("POST");
    }

    @Test
    void logLevelsCanBeChanged() throws Exception {
        Logger logger = (Logger) LoggerFactory.getLogger("io.millrace.broker.ManagementTest");
        String name = logger.getName();
        try {
            HttpResponse<String> changed = postLogger("{\"logger\": \"" + name + "\", \"level\": \"DEBUG\"}");
            openApi.check("POST /api/v1/loggers", changed);
            assertThat(changed.statusCode()).as(changed.body()).isEqualTo(200);
            assertThat(logger.getLevel()).isEqualTo(Level.DEBUG);
            assertThat(broker.http("/api/v1/loggers").body()).contains(name);

            assertThat(postLogger("{\"logger\": \"" + name + "\", \"level\": \"INHERIT\"}")
                            .statusCode())
                    .isEqualTo(200);
            assertThat(logger.getLevel()).isNull();
        } finally {
            logger.setLevel(null);
        }
        assertThat(postLogger("{\"logger\": \"" + name + "\", \"level\": \"LOUD\"}")
                        .statusCode())
                .isEqualTo(400);
        assertThat(postLogger("{\"logger\": \"io.millrace.nope\", \"level\": \"INFO\"}")
                        .statusCode())
                .isEqualTo(404);
        assertThat(postLogger("{\"logger\": \"ROOT\", \"level\": \"INHERIT\"}").statusCode())
                .isEqualTo(400);
        assertThat(postLogger("{\"level\": \"INFO\"}").statusCode()).isEqualTo(400);
        assertThat(postLogger("{\"logger\": \"ROOT\", \"level\": \"INFO\", \"more\": 1}")
                        .statusCode())
                .isEqualTo(400);
    }

    private static HttpResponse<String> postLogger(String body) throws Exception {
        return post("/api/v1/loggers", body, "Content-Type", "application/json");
    }

    @Test
    void configurationShowsOriginOfEachSetting() throws Exception {
        JsonNode settings = json(broker.http("/api/v1/configuration")).path("settings");

        assertThat(origin(settings, "millrace.http.port")).isEqualTo("COMMAND_LINE -Dmillrace.http.port");
        assertThat(origin(settings, "millrace.compaction.throttle")).isEqualTo("DEFAULT ");
        assertThat(origin(settings, "millrace.journal.dir")).isEqualTo("DERIVED ");
    }

    @Test
    void topicSettingsIncludeTheDefaults() throws Exception {
        String name = newTopic(1);
        postAction("alter-topic", "{\"name\": \"" + name + "\", \"settings\": {\"retention.bytes\": \"5000000\"}}");

        Await.untilAsserted(() -> assertThat(json(broker.http("/api/v1/topics/" + name + "/settings"))
                        .path("settings"))
                .map(one -> String.join(
                        " ",
                        one.path("name").asText(),
                        one.path("value").asText(),
                        one.path("defaultValue").asText(),
                        one.path("overridden").asText()))
                .contains("retention.bytes 5000000 -1 true", "cleanup.policy delete delete false"));
    }

    @ParameterizedTest
    @CsvSource({"/", "/console/app.js", "/api/v1/topics", "/api/v1/topics/nope"})
    void responseHasTheSecurityHeadersOfTheConsole(String path) throws Exception {
        var headers = broker.http(path).headers();

        String policy = headers.firstValue("Content-Security-Policy").orElseThrow();
        assertThat(policy.split("; ", -1))
                .contains(
                        "default-src 'none'",
                        "connect-src 'self'",
                        "base-uri 'none'",
                        "form-action 'none'",
                        "frame-ancestors 'none'",
                        "require-trusted-types-for 'script'",
                        "trusted-types 'none'");
        assertThat(policy).containsPattern("script-src 'self' 'sha256-[^' ]+';").doesNotContain("unsafe", "*");
        assertThat(headers.firstValue("X-Content-Type-Options")).hasValue("nosniff");
        assertThat(headers.firstValue("Referrer-Policy")).hasValue("same-origin");
        assertThat(headers.firstValue("Cache-Control")).hasValue("no-store");
    }

    private static String origin(JsonNode settings, String key) {
        for (JsonNode setting : settings) {
            if (setting.path("key").asText().equals(key)) {
                return setting.path("origin").asText() + " "
                        + setting.path("location").asText();
            }
        }
        throw new AssertionError("no setting " + key);
    }

    @Test
    void threadDumpShowsStacksAndThreadStates() throws Exception {
        String dump = broker.http("/api/v1/threads").body();

        assertThat(dump).contains("RUNNABLE", "millrace", "    at java.base");
        assertThat(dump.lines().filter(line -> line.startsWith("\"")).count()).isGreaterThan(10);
    }

    @Test
    void contentIsTextUnlessItsFieldIsNamedBase64() throws Exception {
        String name = newTopic(1);
        String produce = "{\"topic\": \"" + name + "\", \"records\": {\"records\": [%s]}}";
        String records = """
            {"key": "test", "value": "shipped", "headers": [{"key": "a", "value": "Größe\\n"}]},
            {"keyBase64": "AAE=", "valueBase64": "/w==", "headers": [{"key": "a", "valueBase64": "/w=="}]},
            {"key": "", "value": null, "headers": []}\
            """;

        postAction("produce", produce.formatted(records));

        JsonNode fetched =
                json(postAction("fetch", "{\"topic\": \"" + name + "\"}")).path("records");
        fetched.forEach(record -> ((ObjectNode) record).remove(List.of("offset", "timestampMillis")));
        assertThat(fetched).isEqualTo(JSON.readTree("[" + records + "]"));
        String filtered = "{\"topic\": \"" + name + "\", \"filter\": \"key == 'test' && size(headers.a) == 6\"}";
        assertThat(json(postAction("fetch", filtered)).path("records")).hasSize(1);
        for (String invalid : List.of(
                "{'value': 1234}",
                "{'value': {'a': 1}}",
                "{'value': ['test']}",
                "{'value': '\\ud800'}",
                "{'valueBase64': 'not base64'}",
                "{'value': 'a', 'valueBase64': 'YQ=='}")) {
            String body = produce.formatted(invalid.replace('\'', '"'));
            assertThat(post("/api/v1/actions/produce", body, "Content-Type", "application/json")
                            .statusCode())
                    .as(invalid)
                    .isEqualTo(400);
        }
    }

    @Test
    void recordsCanBeProducedAndFetchedInPages() throws Exception {
        String name = newTopic(1);
        String start = "{\"topic\": \"" + name + "\"";
        String many = "{\"value\": \"x\"},".repeat(600) + "{\"key\": \"k\", \"headers\": [{\"key\": \"h\"}]}";

        JsonNode produced = json(postAction("produce", start + ", \"records\": {\"records\": [" + many + "]}}"));
        JsonNode page = json(postAction("fetch", start + "}"));
        JsonNode filtered = json(postAction("fetch", start + ", \"filter\": \"key == 'k'\"}"));

        assertThat(produced.at("/offsets/600").asLong()).isEqualTo(600);
        assertThat(page.path("records")).hasSize(500);
        assertThat(page.path("nextOffset").asLong()).isEqualTo(500);
        assertThat(filtered.at("/records/0/offset").asLong()).isEqualTo(600);
        assertThat(page.path("filterSkipReason").asText()).isEmpty();
        assertThat(json(postAction("fetch", start + ", \"filter\": \"headers.absent == 'x'\"}"))
                        .path("filterSkipReason")
                        .asText())
                .contains("'absent' is missing");
        assertThat(postAction("fetch", start + ", \"filter\": \"(\"}").statusCode())
                .isEqualTo(400);
        assertThat(json(postAction("list-offsets", start + "}")).path("latest").asLong())
                .isEqualTo(601);
        assertThat(json(postAction("describe-topic", "{\"name\": \"" + name + "\"}"))
                        .at("/partitions/0/highWatermark")
                        .asLong())
                .isEqualTo(601);
        assertThat(json(broker.http("/api/v1/status"))
                        .at("/brokers/0/traffic/produceRecords")
                        .asLong())
                .isGreaterThan(600);
    }
}
