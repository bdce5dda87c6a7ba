package io.millrace.broker.listener.sqs;

import static io.millrace.broker.listener.sqs.SqsTestBase.assertFails;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.broker.TestBroker;
import io.millrace.broker.listener.net.http1.Http1Text;
import io.millrace.protocol.v1.AclBinding;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.AlterQuotaRequest;
import io.millrace.protocol.v1.CreateAccessKeyRequest;
import io.millrace.protocol.v1.CreateAclsRequest;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.CreateUserRequest;
import io.millrace.protocol.v1.DeleteAccessKeyRequest;
import io.millrace.protocol.v1.DeleteAclsRequest;
import io.millrace.protocol.v1.DeleteUserRequest;
import io.millrace.protocol.v1.ListAccessKeysRequest;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.testing.Await;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.TrustManager;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.AwsCredentials;
import software.amazon.awssdk.auth.credentials.AwsSessionCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.http.apache5.Apache5HttpClient;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.ListMessageMoveTasksResultEntry;
import software.amazon.awssdk.services.sqs.model.SendMessageBatchRequestEntry;

/** Tests authentication, ACLs, the audit log and quotas with the AWS SDK on a secure broker. */
@Tag("slow")
class SqsSecurityTest {
    private static final String PASSWORD = "a long: pass/word";

    private static TestBroker broker;
    private static SecurityServiceGrpc.SecurityServiceBlockingStub security;
    private static Path auditFile;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        auditFile = directory.resolve("audit.log");
        broker = TestBroker.startSecure(directory, Map.of("millrace.security.audit-file", auditFile.toString()));
        var channel = broker.newChannel(
                Optional.of(TestBroker.basic(TestBroker.ADMIN, TestBroker.ADMIN_PASSWORD)), Optional.empty());
        for (String topic : List.of("open", "visible", "secret")) {
            var _ = AdminServiceGrpc.newBlockingStub(channel)
                    .createTopic(CreateTopicRequest.newBuilder()
                            .setName(topic)
                            .setPartitions(1)
                            .setReplicationFactor(1)
                            .build());
        }
        security = SecurityServiceGrpc.newBlockingStub(channel);
        var _ = security.createUser(CreateUserRequest.newBuilder()
                .setName("alice")
                .setPassword(PASSWORD)
                .build());
        var _ = security.createAcls(CreateAclsRequest.newBuilder()
                .addAcls(allow(AclBinding.Operation.WRITE, "open"))
                .addAcls(allow(AclBinding.Operation.DESCRIBE, "visible"))
                .build());
    }

    @AfterAll
    static void stop() {
        broker.close();
    }

    private static AclBinding.Builder allow(AclBinding.Operation operation, String topic) {
        return AclBinding.newBuilder()
                .setPrincipal("User:alice")
                .setHost("*")
                .setOperation(operation)
                .setResourceType(AclBinding.ResourceType.TOPIC)
                .setResourceName(topic);
    }

    private static SqsClient client(AwsCredentials credentials) throws IOException {
        TrustManager[] trust = {broker.trustManager()};
        return SqsTestBase.clientOf(broker)
                .credentialsProvider(StaticCredentialsProvider.create(credentials))
                .httpClientBuilder(Apache5HttpClient.builder().tlsTrustManagersProvider(() -> trust))
                .build();
    }

    private static SqsClient alice() throws IOException {
        return client(newKey("alice"));
    }

    private static AwsBasicCredentials newKey(String user) {
        var created = security.createAccessKey(
                CreateAccessKeyRequest.newBuilder().setUser(user).build());
        return AwsBasicCredentials.create(created.getAccessKey().getAccessKeyId(), created.getSecretAccessKey());
    }

    @Test
    void accessKeyNeedsItsSecretAndEndsWithItsDeletionOrItsUser() throws IOException {
        var _ = security.createUser(CreateUserRequest.newBuilder()
                .setName("carol")
                .setPassword(PASSWORD)
                .build());
        AwsBasicCredentials first = newKey("carol");
        AwsBasicCredentials second = newKey("carol");
        try (SqsClient one = client(first);
                SqsClient two = client(second);
                SqsClient mixed = client(AwsBasicCredentials.create(first.accessKeyId(), second.secretAccessKey()));
                SqsClient withToken =
                        client(AwsSessionCredentials.create(first.accessKeyId(), first.secretAccessKey(), PASSWORD))) {
            assertThat(one.listQueues().queueUrls()).isEmpty();
            assertFails("SignatureDoesNotMatch", mixed::listQueues);
            assertThat(assertFails("SignatureDoesNotMatch", withToken::listQueues))
                    .hasMessageContaining("unset AWS_SESSION_TOKEN");
            assertThat(security.listAccessKeys(ListAccessKeysRequest.getDefaultInstance())
                            .toString())
                    .contains(first.accessKeyId())
                    .doesNotContain(first.secretAccessKey());

            var _ = security.deleteAccessKey(DeleteAccessKeyRequest.newBuilder()
                    .setAccessKeyId(first.accessKeyId())
                    .build());
            assertFails("InvalidClientTokenId", one::listQueues);
            assertThat(two.listQueues().queueUrls()).isEmpty();
            var _ = security.deleteUser(
                    DeleteUserRequest.newBuilder().setName("carol").build());
            assertFails("InvalidClientTokenId", two::listQueues);
        }
        Await.untilAsserted(() -> assertThat(Files.readString(auditFile))
                .contains("the signature is wrong", "create-access-key", "delete-access-key")
                .doesNotContain(first.secretAccessKey(), second.secretAccessKey()));
    }

    /** Akka changes the case of the host, and joins a large body from several pieces. */
    @Test
    void signatureCoversTheRequestAsTheClientHasSentIt() throws IOException {
        TrustManager[] trust = {broker.trustManager()};
        try (SqsClient sqs = SqsTestBase.clientOf(broker)
                .endpointOverride(
                        URI.create("https://LocalHost:" + broker.httpUri("").getPort() + "/a%20b/c"))
                .credentialsProvider(StaticCredentialsProvider.create(newKey(TestBroker.ADMIN)))
                .httpClientBuilder(Apache5HttpClient.builder().tlsTrustManagersProvider(() -> trust))
                .build()) {
            assertThat(sqs.sendMessage(request -> request.queueUrl("secret").messageBody("\u20ac".repeat(100_000)))
                            .messageId())
                    .isNotEmpty();
        }
    }

    @Test
    void passwordIsNotAcceptedAsASessionTokenOrASecret() throws IOException {
        for (AwsCredentials wrong : List.of(
                AwsSessionCredentials.create("alice", "ignored", PASSWORD),
                AwsBasicCredentials.create("alice", PASSWORD))) {
            try (SqsClient sqs = client(wrong)) {
                assertThat(assertFails("InvalidClientTokenId", sqs::listQueues))
                        .hasMessageContaining("millrace user create-key");
            }
        }
    }

    @Test
    void sessionTokenMayBeAnOAuthToken() {
        var request = Http1Text.request(
                "POST /",
                "Authorization: AWS4-HMAC-SHA256 Credential=any/20270101/r/sqs/aws4_request",
                "X-Amz-Security-Token: eyJhbGc.eyJzdWI.c2ln-_");

        assertThat(SqsCredentials.of(request)).isEqualTo(new SqsCredentials.Http("Bearer eyJhbGc.eyJzdWI.c2ln-_"));
    }

    @Test
    void aclsDecideWhatACallerSeesAndSends() throws IOException {
        try (SqsClient sqs = alice()) {
            assertThat(sqs.listQueues().queueUrls())
                    .containsExactly(
                            broker.httpUri("/000000000000/open").toString(),
                            broker.httpUri("/000000000000/visible").toString());
            for (String hidden : List.of("secret", "missing")) {
                assertFails("AccessDenied", () -> sqs.getQueueUrl(request -> request.queueName(hidden)));
            }
            for (int delay : List.of(0, 60)) {
                assertFails(
                        "AccessDenied",
                        () -> sqs.sendMessageBatch(request -> request.queueUrl("visible")
                                .entries(SendMessageBatchRequestEntry.builder()
                                        .id("a")
                                        .messageBody("x")
                                        .delaySeconds(delay)
                                        .build())));
            }
        }
        Await.untilAsserted(() -> assertThat(Files.readAllLines(auditFile))
                .anyMatch(line -> Stream.of("authorization", "User:alice", "WRITE", "visible")
                        .allMatch(line::contains)));
        assertThat(Files.readString(auditFile)).doesNotContain(PASSWORD);
    }

    @Test
    void receiverNeedsReadOnTopicAndGroupAndAHandleGivesNoRights() throws IOException {
        try (SqsClient admin = client(newKey(TestBroker.ADMIN));
                SqsClient alice = alice()) {
            admin.sendMessage(request -> request.queueUrl("visible").messageBody("job"));
            String earlier = receiveHandle(admin);
            admin.changeMessageVisibility(request ->
                    request.queueUrl("visible").receiptHandle(earlier).visibilityTimeout(0));
            String handle = receiveHandle(admin);
            Runnable delete = () -> List.of(earlier, handle)
                    .forEach(it -> alice.deleteMessage(
                            request -> request.queueUrl("visible").receiptHandle(it)));
            var onGroup = allow(AclBinding.Operation.READ, "visible").setResourceType(AclBinding.ResourceType.GROUP);
            for (var missing : List.of(onGroup, allow(AclBinding.Operation.READ, "visible"))) {
                assertFails("AccessDenied", () -> receiveHandle(alice));
                assertFails("AccessDenied", delete::run);
                var _ = security.createAcls(
                        CreateAclsRequest.newBuilder().addAcls(missing).build());
            }

            delete.run(); // The lease belongs to another user, so this has no effect.
            admin.changeMessageVisibility(
                    request -> request.queueUrl("visible").receiptHandle(handle).visibilityTimeout(0));
            assertThat(receiveHandle(alice)).isNotEqualTo(handle);
        }
    }

    private static String receiveHandle(SqsClient sqs) {
        return sqs.receiveMessage(request ->
                        request.queueUrl("visible").waitTimeSeconds(20).visibilityTimeout(3_600))
                .messages()
                .get(0)
                .receiptHandle();
    }

    @Test
    void administrationOfAQueueNeedsEachDocumentedRightAndIsAudited() throws IOException {
        var _ = security.createUser(CreateUserRequest.newBuilder()
                .setName("bob")
                .setPassword(PASSWORD)
                .build());
        try (SqsClient sqs = client(newKey("bob"))) {
            grantToBob("GROUP DESCRIBE");
            grantToBob("TOPIC DESCRIBE");
            // A denied call must leave nothing behind, or the last one could not choose another delay.
            AtomicInteger delay = new AtomicInteger();
            assertNeeds(
                    () -> sqs.createQueue(request -> request.queueName("jobs")
                            .attributesWithStrings(Map.of("DelaySeconds", "" + delay.incrementAndGet()))),
                    "TOPIC CREATE",
                    "GROUP ALTER_CONFIGS");
            assertNeeds(() ->
                    sqs.getQueueAttributes(request -> request.queueUrl("jobs").attributeNamesWithStrings("All")));
            assertFails(
                    "AccessDenied",
                    () -> sqs.tagQueue(request -> request.queueUrl("jobs").tags(Map.of("a", "b"))));
            assertNeeds(
                    () -> sqs.setQueueAttributes(request ->
                            request.queueUrl("jobs").attributesWithStrings(Map.of("VisibilityTimeout", "5"))),
                    "TOPIC ALTER_CONFIGS");
            assertNeeds(
                    () -> sqs.purgeQueue(request -> request.queueUrl("jobs")),
                    "TOPIC READ",
                    "GROUP DELETE",
                    "TOPIC WRITE");
            assertNeeds(() -> sqs.deleteQueue(request -> request.queueUrl("jobs")), "TOPIC DELETE");
        }
        Await.untilAsserted(() -> assertThat(Files.readAllLines(auditFile).stream()
                        .filter(line -> line.contains("User:bob\",\"address") && line.contains("success"))
                        .collect(Collectors.joining()))
                .containsSubsequence(
                        "create-topic",
                        "alter-share-group",
                        "alter-share-group",
                        "alter-topic",
                        "purge-share-group",
                        "delete-topic",
                        "delete-share-group"));
    }

    @Test
    void moveTaskHasTheRightsOfItsCaller() throws IOException {
        var _ = security.createUser(CreateUserRequest.newBuilder()
                .setName("dave")
                .setPassword(PASSWORD)
                .build());
        String source = SqsQueue.arn("unpaid");
        try (SqsClient admin = client(newKey(TestBroker.ADMIN));
                SqsClient dave = client(newKey("dave"))) {
            admin.createQueue(request -> request.queueName("unpaid"));
            admin.createQueue(request -> request.queueName("bills")
                    .attributesWithStrings(Map.of(
                            "RedrivePolicy", "{\"maxReceiveCount\":1,\"deadLetterTargetArn\":\"" + source + "\"}")));
            admin.sendMessage(request -> request.queueUrl("bills").messageBody("bill"));
            for (String queue : List.of("bills", "unpaid")) {
                assertThat(admin.receiveMessage(request -> request.queueUrl(queue)
                                        .waitTimeSeconds(20)
                                        .visibilityTimeout(0))
                                .messages())
                        .hasSize(1);
            }
            Supplier<ListMessageMoveTasksResultEntry> awaitEnd = () -> Await.until(
                    "the task has ended",
                    () -> dave.listMessageMoveTasks(request -> request.sourceArn(source))
                            .results()
                            .getFirst(),
                    task -> !task.status().equals("RUNNING"));
            Supplier<ListMessageMoveTasksResultEntry> move = () -> {
                dave.startMessageMoveTask(request -> request.sourceArn(source));
                return awaitEnd.get();
            };

            for (var type : List.of(AclBinding.ResourceType.TOPIC, AclBinding.ResourceType.GROUP)) {
                assertFails("AccessDenied", move::get);
                grantToDave(allow(AclBinding.Operation.READ, "unpaid").setResourceType(type));
            }
            assertThat(move.get().failureReason())
                    .isEqualTo("User:dave lacks WRITE on topic bills from host 127.0.0.1");
            grantToDave(allow(AclBinding.Operation.WRITE, "bills"));
            assertThat(move.get().approximateNumberOfMessagesMoved()).isEqualTo(1);

            for (int i = 0; i < 15; i++) {
                admin.sendMessage(request -> request.queueUrl("unpaid").messageBody("bill"));
            }
            dave.startMessageMoveTask(request -> request.sourceArn(source)
                    .destinationArn(SqsQueue.arn("bills"))
                    .maxNumberOfMessagesPerSecond(1));
            var _ = security.deleteAcls(DeleteAclsRequest.newBuilder()
                    .addAcls(allow(AclBinding.Operation.READ, "unpaid")
                            .setResourceType(AclBinding.ResourceType.GROUP)
                            .setPrincipal("User:dave"))
                    .build());
            assertThat(awaitEnd.get().failureReason()).startsWith("User:dave lacks READ on group unpaid");
        }
    }

    private static void grantToDave(AclBinding.Builder right) {
        var _ = security.createAcls(CreateAclsRequest.newBuilder()
                .addAcls(right.setPrincipal("User:dave"))
                .build());
    }

    /** Grants the rights one by one, and checks that the call succeeds only with the last. */
    private static void assertNeeds(Runnable call, String... rights) {
        for (String right : rights) {
            assertFails("AccessDenied", call::run);
            grantToBob(right);
        }
        call.run();
    }

    private static void grantToBob(String right) {
        String[] words = right.split(" ", 2);
        var _ = security.createAcls(CreateAclsRequest.newBuilder()
                .addAcls(allow(AclBinding.Operation.valueOf(words[1]), "jobs")
                        .setPrincipal("User:bob")
                        .setResourceType(AclBinding.ResourceType.valueOf(words[0])))
                .build());
    }

    @Test
    void produceQuotaThrottlesSends() throws IOException {
        var unused = security.alterQuota(AlterQuotaRequest.newBuilder()
                .setPrincipal("User:alice")
                .setProduceBytesPerSecond(1)
                .build());
        try (SqsClient sqs = alice()) {
            // The first message causes a debt of more than a day.
            assertFails("RequestThrottled", () -> {
                for (int i = 0; i < 2; i++) {
                    sqs.sendMessage(request -> request.queueUrl("open").messageBody("x".repeat(100_000)));
                }
            });
        } finally {
            unused = security.alterQuota(AlterQuotaRequest.newBuilder()
                    .setPrincipal("User:alice")
                    .setProduceBytesPerSecond(0)
                    .build());
        }
    }
}
