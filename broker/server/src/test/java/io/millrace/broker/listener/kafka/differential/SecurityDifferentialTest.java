package io.millrace.broker.listener.kafka.differential;

import com.fasterxml.jackson.databind.JsonNode;
import io.millrace.broker.TestBroker;
import io.millrace.shaded.kafka.common.protocol.ApiKeys;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class SecurityDifferentialTest extends DifferentialTest {
    private static final int ANY = 1;

    SecurityDifferentialTest() {
        super(
                ApiKeys.CREATE_ACLS,
                ApiKeys.DESCRIBE_ACLS,
                ApiKeys.DELETE_ACLS,
                ApiKeys.ALTER_CLIENT_QUOTAS,
                ApiKeys.DESCRIBE_CLIENT_QUOTAS,
                ApiKeys.ALTER_USER_SCRAM_CREDENTIALS,
                ApiKeys.DESCRIBE_USER_SCRAM_CREDENTIALS);
    }

    @Override
    TestBroker startBroker(Path directory) throws Exception {
        return TestBroker.startSecure(directory, Map.of());
    }

    @Test
    void aclsAreValidated() throws Exception {
        compare(side -> {
            for (int operation = 2; operation <= 15; operation++) {
                createAcl(
                                side,
                                ", resourceName: 'kafka-cluster', resourceType: " + (2 + operation % 6)
                                        + ", operation: " + operation)
                        .compare("operation " + operation);
            }
            JsonNode all = filter(side, null, ANY);
            settle(side);
            side.request(ApiKeys.DESCRIBE_ACLS, "?", all).compare("all");
            deleteAcls(side, all, all).compare("overlapping filters");
            for (String field : List.of(
                    "resourceName: ''",
                    "resourceType: 4",
                    "principal: 'a'",
                    "principal: 'Group:a'",
                    "host: 'example.com'",
                    "host: '10.0.0.1'",
                    "resourceName: 'a*', resourcePatternType: 4")) {
                createAcl(side, ", " + field).compare(field);
            }
        });
    }

    @Test
    void randomAclsAndFilters() throws Exception {
        compare(side -> {
            List<String> names = List.of("a", "ab", "abc", "b");
            createAcl(side, ", resourceName: '*'").compare("wildcard");
            for (int i = 0; i < 15; i++) {
                createAcl(
                                side,
                                ", resourceName: '" + names.get(side.random.nextInt(4)) + "', resourcePatternType: "
                                        + (3 + side.random.nextInt(2)) + ", permissionType: "
                                        + (2 + side.random.nextInt(2)))
                        .compare("random");
                JsonNode filter = filter(side, names.get(side.random.nextInt(4)), 1 + side.random.nextInt(4));
                if (side.random.nextBoolean()) {
                    deleteAcls(side, filter).compare("random");
                } else {
                    settle(side);
                    side.request(ApiKeys.DESCRIBE_ACLS, "?", filter).compare("random");
                }
            }
        });
    }

    @Test
    void quotas() throws Exception {
        compare(side -> {
            String user = side.name("u");
            for (String ops : List.of(
                    "",
                    "{key: 'producer_byte_rate', value: 1024}",
                    "{key: 'consumer_byte_rate', value: 0}",
                    "{key: 'consumer_byte_rate', value: 1.5}",
                    "{key: 'consumer_byte_rate', value: 1e30}",
                    "{key: 'consumer_byte_rate', value: 1}, {key: 'consumer_byte_rate', value: 2}",
                    "{key: 'x', value: 1}",
                    "{key: 'request_percentage', remove: true}",
                    "{key: 'controller_mutation_rate', remove: true}",
                    "{key: 'producer_byte_rate', remove: true}")) {
                alterQuota(side, "user", user, ops).compare(ops);
                settle(side);
                side.request(ApiKeys.DESCRIBE_CLIENT_QUOTAS, "{components: [{entityType: 'user', match: ?}]}", user)
                        .compare("after " + ops);
            }
            alterQuota(side, "user", user, "{key: 'request_percentage', value: 50}")
                    .compare("request_percentage");
            for (String type : List.of("client-id", "ip", "x")) {
                side.request(ApiKeys.DESCRIBE_CLIENT_QUOTAS, "{components: [{entityType: ?, match: ?}]}", type, user)
                        .compare(type);
                alterQuota(side, type, user, "{key: 'producer_byte_rate', value: 1}")
                        .compare(type);
            }
        });
    }

    @Test
    void scramCredentials() throws Exception {
        compare(side -> {
            String user = side.name("u");
            for (int iterations : List.of(4095, 4096, 16_384, 16_385)) {
                upsert(side, user, 1, iterations).compare("iterations " + iterations);
            }
            upsert(side, user, 0, 4096).compare("unknown mechanism");
            upsert(side, "", 1, 4096).compare("no name");
            upsert(side, side.name("CN=a b,O=c/é"), 1, 4096).compare("unusual name");
            upsert(side, user, 1, 4096)
                    .with("{deletions: [{name: ?, mechanism: 1}]}", user)
                    .compare("twice");
            side.request(ApiKeys.DESCRIBE_USER_SCRAM_CREDENTIALS, "{users: [{name: ?}, {name: ?}]}", user, user)
                    .compare("twice");
            for (int i = 0; i < 10; i++) {
                int mechanism = 1 + side.random.nextInt(2);
                Side.Call change = side.random.nextBoolean()
                        ? upsert(side, user, mechanism, 4096 + i)
                        : side.request(
                                ApiKeys.ALTER_USER_SCRAM_CREDENTIALS,
                                "{deletions: [{name: ?, mechanism: ?}]}",
                                user,
                                mechanism);
                change.compare("random");
                settle(side);
                side.request(ApiKeys.DESCRIBE_USER_SCRAM_CREDENTIALS, "{users: [{name: ?}, {name: 'missing'}]}", user)
                        .compare("random");
            }
        });
    }

    /** The fields replace those of a rule that allows reading a topic. */
    private static Side.Call createAcl(Side side, String fields) {
        return side.request(
                ApiKeys.CREATE_ACLS,
                "{creations: [{resourceType: 2, resourceName: 'a', resourcePatternType: 3, principal: ?, host: '*', "
                        + "operation: 3, permissionType: 3" + fields + "}]}",
                "User:" + side.name("u"));
    }

    private static JsonNode filter(Side side, String name, int patternType) {
        return Messages.json(
                "{resourceTypeFilter: 1, resourceNameFilter: ?, patternTypeFilter: ?, principalFilter: ?, "
                        + "hostFilter: null, operation: 1, permissionType: 1}",
                name,
                patternType,
                "User:" + side.name("u"));
    }

    private static Side.Call deleteAcls(Side side, JsonNode... filters) {
        return side.request(ApiKeys.DELETE_ACLS, "{filters: ?}", List.of(filters));
    }

    private static Side.Call alterQuota(Side side, String type, String name, String ops) {
        return side.request(
                ApiKeys.ALTER_CLIENT_QUOTAS,
                "{entries: [{entity: [{entityType: ?, entityName: ?}], ops: [" + ops + "]}]}",
                type,
                name);
    }

    private static Side.Call upsert(Side side, String user, int mechanism, int iterations) {
        return side.request(
                ApiKeys.ALTER_USER_SCRAM_CREDENTIALS,
                "{upsertions: [{name: ?, mechanism: ?, iterations: ?, salt: ?, saltedPassword: ?}]}",
                user,
                mechanism,
                iterations,
                new byte[16],
                new byte[32 * mechanism]);
    }

    /** Waits until a later change is visible, and with it all earlier ones. */
    private static void settle(Side side) {
        String marker = "User:" + side.name("marker" + side.random.nextInt());
        createAcl(side, ", principal: '" + marker + "'").get();
        side.request(ApiKeys.DESCRIBE_ACLS, "?", filter(side, null, ANY))
                .with("{principalFilter: ?}", marker)
                .until(response -> !response.get("resources").isEmpty())
                .get();
    }
}
