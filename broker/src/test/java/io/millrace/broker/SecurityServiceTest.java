package io.millrace.broker;

import static io.millrace.broker.SingleBrokerTestBase.errorOf;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.StatusRuntimeException;
import io.millrace.protocol.protobuf.AclConversions;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.AclBinding;
import io.millrace.protocol.v1.AlterQuotaRequest;
import io.millrace.protocol.v1.AlterUserRequest;
import io.millrace.protocol.v1.CheckAclRequest;
import io.millrace.protocol.v1.CreateAclsRequest;
import io.millrace.protocol.v1.CreateUserRequest;
import io.millrace.protocol.v1.DeleteAclsRequest;
import io.millrace.protocol.v1.DeleteUserRequest;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.GetIdentityRequest;
import io.millrace.protocol.v1.GetIdentityResponse;
import io.millrace.protocol.v1.ListAclsRequest;
import io.millrace.protocol.v1.ListQuotasRequest;
import io.millrace.protocol.v1.ListUsersRequest;
import io.millrace.protocol.v1.QuotaListing;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.protocol.v1.SecurityServiceGrpc.SecurityServiceBlockingStub;
import io.millrace.protocol.v1.UserListing;
import io.millrace.testing.Await;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code SecurityService} over gRPC and HTTP against a real broker. */
@Tag("slow")
class SecurityServiceTest {
    private static final String PASSWORD = "hunter2hunter2";

    private static TestBroker broker;
    private static SecurityServiceBlockingStub admin;
    private static Path auditFile;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        auditFile = directory.resolve("audit.log");
        broker = TestBroker.startSecure(directory, Map.of("millrace.security.audit-file", auditFile.toString()));
        admin = SecurityServiceGrpc.newBlockingStub(broker.channel());
    }

    @AfterAll
    static void stop() {
        broker.close();
    }

    private static SecurityServiceBlockingStub as(TestBroker at, String user, String password) {
        return SecurityServiceGrpc.newBlockingStub(
                at.newChannel(Optional.of(TestBroker.basic(user, password)), Optional.empty()));
    }

    private static CreateUserRequest create(String name, boolean superUser) {
        return CreateUserRequest.newBuilder()
                .setName(name)
                .setPassword(PASSWORD)
                .setSuperUser(superUser)
                .build();
    }

    private static DeleteUserRequest delete(String name) {
        return DeleteUserRequest.newBuilder().setName(name).build();
    }

    private static AclBinding allow(String user, Operation operation, Resource resource) {
        return AclConversions.toProto(Acl.allow(Principal.user(user), operation, resource));
    }

    private static CreateAclsRequest grant(List<AclBinding> rules) {
        return CreateAclsRequest.newBuilder().addAllAcls(rules).build();
    }

    private static void assertFails(ErrorReason reason, ThrowingCallable call) {
        assertThatThrownBy(call)
                .isInstanceOfSatisfying(
                        StatusRuntimeException.class,
                        thrown -> assertThat(errorOf(thrown).reason()).isEqualTo(reason));
    }

    @Test
    void passwordsAreCreatedChangedAndDeleted() {
        GetIdentityRequest identity = GetIdentityRequest.getDefaultInstance();
        assertThat(admin.createUser(create("alice", false)).getUser().getMechanismsList())
                .containsExactly("SCRAM-SHA-256", "SCRAM-SHA-512");
        assertThat(as(broker, "alice", PASSWORD).getIdentity(identity))
                .isEqualTo(GetIdentityResponse.newBuilder()
                        .setPrincipal("User:alice")
                        .setMechanism("password")
                        .build());
        assertFails(ErrorReason.USER_ALREADY_EXISTS, () -> admin.createUser(create("alice", false)));

        admin.alterUser(AlterUserRequest.newBuilder()
                .setName("alice")
                .setPassword("another password")
                .build());
        assertThat(as(broker, "alice", "another password").getIdentity(identity).getSuperUser())
                .isFalse();
        assertFails(
                ErrorReason.NOT_AUTHENTICATED,
                () -> as(broker, "alice", PASSWORD).getIdentity(identity));

        admin.deleteUser(delete("alice"));
        assertFails(ErrorReason.UNKNOWN_USER, () -> admin.deleteUser(delete("alice")));
    }

    @Test
    void superUsersAreProtected() {
        admin.createUser(create("operator", false));
        admin.createAcls(grant(List.of(allow("operator", Operation.ALTER, Resource.CLUSTER))));
        SecurityServiceBlockingStub operator = as(broker, "operator", PASSWORD);

        operator.createUser(create("plain", false));

        assertFails(ErrorReason.NOT_AUTHORIZED, () -> operator.createUser(create("root", true)));
        assertFails(ErrorReason.NOT_AUTHORIZED, () -> operator.deleteUser(delete(TestBroker.ADMIN)));
        assertFails(ErrorReason.LAST_SUPER_USER, () -> admin.deleteUser(delete(TestBroker.ADMIN)));
    }

    @Test
    void aclsAreFilteredAndChecked() {
        AclBinding prefix = allow("reader", Operation.READ, Resource.topic("orders-")).toBuilder()
                .setPatternType(AclBinding.PatternType.PREFIXED)
                .build();
        AclBinding group = allow("reader", Operation.READ, Resource.group("orders-eu"));
        admin.createUser(create("reader", false));
        admin.createAcls(grant(List.of(prefix, group)));
        SecurityServiceBlockingStub reader = as(broker, "reader", PASSWORD);
        CheckAclRequest check = CheckAclRequest.newBuilder()
                .setOperation(AclBinding.Operation.READ)
                .setResourceType(AclBinding.ResourceType.TOPIC)
                .setResourceName("orders-eu")
                .build();
        ListAclsRequest.Builder filter =
                ListAclsRequest.newBuilder().setPrincipal("User:reader").setResourceName("orders-eu");

        assertThat(admin.listAcls(filter.build()).getAclsList()).containsExactly(prefix, group);
        assertThat(admin.listAcls(filter.setResourceType(AclBinding.ResourceType.GROUP)
                                .build())
                        .getAclsList())
                .containsExactly(group);
        assertThat(reader.checkAcl(check).getRule()).isEqualTo(prefix);
        assertFails(
                ErrorReason.NOT_AUTHORIZED,
                () -> reader.checkAcl(
                        check.toBuilder().setPrincipal("User:admin").build()));

        admin.deleteAcls(DeleteAclsRequest.newBuilder().addAcls(prefix).build());
        assertThat(reader.checkAcl(check).getAllowed()).isFalse();
    }

    @Test
    void largestAclRequestIsAcceptedAndInvalidRequestsAreNot() {
        String name = "\u20ac".repeat(Principal.NAME_LENGTH_MAX - 3);
        List<AclBinding> rules = IntStream.range(0, 1_000)
                .mapToObj(i -> allow(name, Operation.READ, Resource.group(name + i)))
                .toList();
        AclBinding invalid = AclBinding.getDefaultInstance();
        ListAclsRequest filter =
                ListAclsRequest.newBuilder().setPrincipal("User:" + name).build();

        assertFails(
                ErrorReason.INVALID_REQUEST,
                () -> admin.createAcls(
                        grant(rules).toBuilder().addAcls(rules.get(0)).build()));
        assertFails(ErrorReason.INVALID_REQUEST, () -> admin.createAcls(grant(List.of(rules.get(0), invalid))));
        for (String user : List.of("a:b", "a\nb", "*", "ANONYMOUS", "é".repeat(65))) {
            assertFails(ErrorReason.INVALID_REQUEST, () -> admin.createUser(create(user, false)));
        }
        assertThat(admin.listAcls(filter).getAclsCount()).isZero();

        admin.createAcls(grant(rules));
        assertThat(admin.listAcls(filter).getAclsCount()).isEqualTo(rules.size());
        admin.deleteAcls(DeleteAclsRequest.newBuilder().addAllAcls(rules).build());
    }

    private static HttpResponse<String> post(HttpClient client, String action, String body) throws Exception {
        return client.send(
                HttpRequest.newBuilder(broker.httpUri("/api/v1/actions/" + action))
                        .header("Authorization", TestBroker.basic(TestBroker.ADMIN, TestBroker.ADMIN_PASSWORD))
                        .header("Content-Type", "application/json")
                        .POST(HttpRequest.BodyPublishers.ofString(body))
                        .build(),
                HttpResponse.BodyHandlers.ofString());
    }

    @Test
    void httpEndpointsMatchTheSpecification() throws Exception {
        OpenApi openApi = new OpenApi(broker.http("/api/v1/openapi.yaml").body());
        HttpClient client = broker.httpClient(Optional.empty());
        String rule = "{'principal': 'User:web', 'operation': 'READ', 'resourceType': 'TOPIC', 'resourceName': 't'}";
        for (List<String> call : List.of(
                List.of("create-user", "{'name': 'web', 'password': '" + PASSWORD + "'}"),
                List.of("alter-user", "{'name': 'web', 'superUser': false}"),
                List.of("create-acls", "{'acls': [" + rule + ", " + rule.replace("READ", "WRITE") + "]}"),
                List.of("check-acl", rule),
                List.of("delete-acls", "{'acls': [" + rule + "]}"),
                List.of("check-acl", rule),
                List.of("alter-quota", "{'principal': 'User:web', 'connections': 5}"),
                List.of("delete-user", "{'name': 'web'}"))) {
            String operation = "POST /api/v1/actions/" + call.get(0);
            String body = call.get(1).replace('\'', '"');
            HttpResponse<String> response = post(client, call.get(0), body);

            openApi.checkRequest(operation, body);
            openApi.check(operation, response);
            assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
        }
        for (String page : List.of("identity", "users", "acls", "quotas")) {
            HttpResponse<String> response = broker.http("/api/v1/" + page);

            openApi.check("GET /api/v1/" + page, response);
            assertThat(response.body()).containsAnyOf("User:web", "admin");
        }
    }

    @Test
    void passwordsAppearNeitherInErrorsNorInTheAuditLog() throws Exception {
        HttpClient client = broker.httpClient(Optional.empty());
        for (String body :
                List.of("{'password': %s}", "{'password': {'x': '%s'}}", "{'%s': 1}", "'%s'", "{'superUser': '%s'}")) {
            HttpResponse<String> response =
                    post(client, "create-user", body.replace('\'', '"').replace("%s", PASSWORD));

            assertThat(response.statusCode()).isEqualTo(400);
            assertThat(response.body()).doesNotContain(PASSWORD);
        }
        admin.createUser(create("audited", false));
        admin.alterUser(AlterUserRequest.newBuilder()
                .setName("audited")
                .setPassword(PASSWORD)
                .build());

        Await.until(
                "the change is audited",
                () -> Files.readAllLines(auditFile).stream()
                        .anyMatch(line -> line.contains("alter-user") && line.contains("audited")));
        assertThat(Files.readString(auditFile)).doesNotContain(PASSWORD);
    }

    @Test
    void securityIsEnabledOnAnExistingClusterAndSurvivesARestart(@TempDir Path directory) throws Exception {
        AclBinding rule = allow("bob", Operation.READ, Resource.topic("orders"));
        try (TestBroker open = TestBroker.start(directory.resolve("data"), Map.of())) {
            SecurityServiceBlockingStub anonymous = SecurityServiceGrpc.newBlockingStub(open.channel());
            assertFails(ErrorReason.SECURITY_DISABLED, () -> anonymous.createUser(create("root", true)));
            anonymous.alterQuota(AlterQuotaRequest.newBuilder()
                    .setPrincipal("User:$job")
                    .setConnections(3)
                    .build());
            anonymous.alterQuota(AlterQuotaRequest.newBuilder()
                    .setPrincipal("User:*")
                    .setConnections(99)
                    .build());
        }
        try (TestBroker secured = TestBroker.startSecure(directory, Map.of())) {
            SecurityServiceBlockingStub initial = SecurityServiceGrpc.newBlockingStub(secured.channel());
            initial.createUser(create("root", true));
            initial.createAcls(grant(List.of(rule)));
            initial.deleteUser(delete(TestBroker.ADMIN));
        }
        try (TestBroker restarted = TestBroker.startSecure(directory, Map.of())) {
            SecurityServiceBlockingStub root = as(restarted, "root", PASSWORD);

            assertThat(root.listUsers(ListUsersRequest.getDefaultInstance()).getUsersList())
                    .extracting(UserListing::getName)
                    .containsExactly("root");
            assertThat(root.listAcls(ListAclsRequest.getDefaultInstance()).getAclsList())
                    .containsExactly(rule);
            assertThat(root.listQuotas(ListQuotasRequest.getDefaultInstance()).getQuotasList())
                    .extracting(QuotaListing::getPrincipal)
                    .containsExactly("User:*", "User:$job");
        }
    }
}
