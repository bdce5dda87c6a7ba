package io.millrace.broker;

import static io.millrace.protocol.security.Operation.ALL;
import static io.millrace.protocol.security.Operation.ALTER_CONFIGS;
import static io.millrace.protocol.security.Operation.DESCRIBE;
import static io.millrace.protocol.security.Operation.READ;
import static io.millrace.protocol.security.Operation.WRITE;
import static java.util.Map.entry;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.millrace.broker.listener.http.RegisteredEndpoints;
import io.millrace.protocol.protobuf.AclConversions;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.CertifiedKey;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.security.ScramCredential;
import io.millrace.protocol.security.ScramMechanism;
import io.millrace.protocol.v1.AclBinding;
import io.millrace.protocol.v1.BeginTransactionRequest;
import io.millrace.protocol.v1.CreateAclsRequest;
import io.millrace.protocol.v1.DeleteAclsRequest;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.protocol.v1.TransactionServiceGrpc;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests every request against a secure broker, with the rights that {@code permissions.md} documents. */
@Tag("slow")
class AuthorizationTest {
    private static final Principal ALICE = Principal.user("alice");
    private static final String PASSWORD = "a-secret-password";
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final String DENIED = "NOT_AUTHORIZED";
    private static final String PRODUCE = "{'topic':'$T','records':{'records':[{'value':'Zmlyc3Q='}]}}";
    private static final String COMMIT = "{'group':'$G','offsets':[{'topic':'$T'}]}";
    private static final String ACLS = "{'acls':[{'principal':'User:$U','operation':'READ','resourceType':'CLUSTER'}]}";

    private static final String SCHEMA = "{'subject':'$G','schema':{'type':'PROTOBUF','text':'message M {}'}}";
    private static final String NAME_AND_EXPIRE =
            "{'group':'$G','settings':{'dead.letter.topic':'$T-letters','dead.letter.copy':'true','ttl.ms':'1'}}";
    private static final String BY_ID = "{'transactionalId':'$G'}";
    private static final String IN_TRANSACTION = "{'transaction':$X,";

    /**
     * The bodies, by the first RPC of a row or by the request. $T, $U and $X are a topic, a user and a transaction. $G is
     * a group or a transactional id.
     */
    private static final Map<String, String> BODIES = Map.ofEntries(
            entry("Produce", PRODUCE),
            entry("ScheduleMessages", "{'topic':'$T','messages':[{'record':{},'delayMillis':3600000}]}"),
            entry("PrepareMessage", "{'topic':'$T','producerGroup':'$G','record':{},'checkIntervalMillis':3600000}"),
            entry("PollMessageChecks", "{'topic':'$T','producerGroup':'$G'}"),
            entry("ListScheduledMessages", "{'topic':'$T'}"),
            entry("CommitMessage", "{'id':'public:1'}"),
            entry("CancelScheduledMessage", "{'id':'public:1'}"),
            entry("DescribeScheduledMessage", "{'id':'public:1'}"),
            entry("ProduceStream", "{'request':" + PRODUCE + "}"),
            entry("Fetch", "{'topic':'$T'}"),
            entry("FetchStream", "{'request':{'topic':'$T'}}"),
            entry("Subscribe", "{'partitions':[{'topic':'$T'}]}"),
            entry("ListOffsets", "{'topic':'$T'}"),
            entry("Consume", "{'subscribe':{'group':'$G','topics':['$T']}}"),
            entry("Heartbeat", "{'group':'$G','memberId':'m','subscription':{'topics':['$T']}}"),
            entry("CommitOffsets", COMMIT),
            entry("Receive", "{'subscribe':{'group':'$G','topics':['$T']}}"),
            entry("DescribeShareGroup", "{'group':'$G'}"),
            entry("ListShareMessages", "{'group':'$G'}"),
            entry("TraceMessage", "{'topic':'$T','partition':0,'offset':0}"),
            entry("AlterShareGroup", "{'group':'$G','settings':{'ordering':'key'}}"),
            entry("DeleteShareGroup", "{'group':'$G'}"),
            entry("ListDeadLetters", "{'group':'$G','topic':'$T'}"),
            entry("GetDeadLetter", "{'topic':'$T'}"),
            entry("RedriveDeadLetters", "{'group':'$G','topic':'$T'}"),
            entry("RedriveDeadLetter", "{'group':'$G','topic':'$T'}"),
            entry("ResetShareGroup", "{'group':'$G','partitions':[{'topic':'$T'}],'earliest':true}"),
            entry("PurgeShareGroup", "{'group':'$G','topic':'$T'}"),
            entry("PurgeDeadLetters", "{'group':'$G','topic':'$T'}"),
            entry("ListDeadLetterTasks", "{'deadLetterTopic':'$T'}"),
            entry("CancelDeadLetterTask", "{'deadLetterTopic':'$T'}"),
            entry("LeaveGroup", "{'group':'$G','memberId':'m'}"),
            entry("FetchOffsets", "{'group':'$G','partitions':[{'topic':'$T'}]}"),
            entry("DescribeGroup", "{'group':'$G'}"),
            entry("DeleteGroup", "{'group':'$G'}"),
            entry("ResetOffsets", "{'group':'$G','partitions':[{'topic':'$T'}],'earliest':true}"),
            entry("BeginTransaction", BY_ID),
            entry("CommitTransaction", "{'transaction':$X}"),
            entry("AbortTransaction", "{'transaction':$X}"),
            entry("DescribeTransaction", BY_ID),
            entry("ForceAbortTransaction", BY_ID),
            entry("CreateTopic", "{'name':'$T','partitions':1,'replicationFactor':1}"),
            entry("RestoreTopic", "{'sourceUrl':'s3://bucket'}"),
            entry("AlterTopic", "{'name':'$T','partitions':2,'settings':{'retention.ms':'3600000'}}"),
            entry("CreateRoute", "{'name':'$G','sourceTopic':'from','targetTopic':'to','filter':'1 * 1 == 1'}"),
            entry("ImportRoute", "{'name':'$G','sourceTopic':'from','targetTopic':'to','filter':'1 * 1 == 1'}"),
            entry("ImportShareGroup", "{'group':'$G'}"),
            entry("ImportScheduledMessages", "{'topic':'$T'}"),
            entry(
                    "ImportUser",
                    "{'name':'$U','credentials':['"
                            + ScramCredential.decoy(ScramMechanism.SCRAM_SHA_256, "")
                                    .encode()
                                    .replace("$", "\\u0024") + "']}"),
            entry("ReadState", "{'kind':'ROUTE'}"),
            entry("TakeCheckpoint", "{'omitLogs':true,'omitItems':true}"),
            entry("ImportOffsetGaps", "{'topic':'absent'}"),
            entry("ImportGroupTimeouts", "{'group':'$G'}"),
            entry("RegisterSchema", SCHEMA),
            entry("LookUpSchema", SCHEMA),
            entry("CheckSchema", SCHEMA),
            entry("GetSchema", "{'id':1}"),
            entry("POST /api/v1/actions/decode-payloads", "{'schemaId':1,'payloadsBase64':['AA==']}"),
            entry("GetSubjectVersion", "{'subject':'$G'}"),
            entry("DeleteSubject", "{'subject':'$G'}"),
            entry("GetSchemaConfig", "{'subject':'$G'}"),
            entry("AlterSchemaConfig", "{'subject':'$G','config':{'compatibility':'FULL'}}"),
            entry("DescribeRoute", "{'name':'$G'}"),
            entry("PauseRoute", "{'name':'$G'}"),
            entry("ResumeRoute", "{'name':'$G'}"),
            entry("DeleteRoute", "{'name':'$G'}"),
            entry("DeleteTopic", "{'name':'$T'}"),
            entry("DeleteRecords", "{'topic':'$T','partition':0,'beforeOffset':0}"),
            entry("GetMetadata", "{'topics':['$T']}"),
            entry("DescribeTopic", "{'name':'$T'}"),
            entry("DescribeTopicSettings", "{'topic':'$T'}"),
            entry("DescribeTopicDisk", "{'topic':'$T'}"),
            entry("DescribePartition", "{'topic':'$T'}"),
            entry("ListBrokerTopics", "{'brokerId':1}"),
            entry("DescribeShardRegion", "{'entityType':'replica-1'}"),
            entry("TransferLeader", "{'topic':'$T','brokerId':9}"),
            entry("ReassignPartitions", "{'topic':{'topic':'$T','replicationFactor':1}}"),
            entry("CheckBrokerStop", "{'brokerId':1}"),
            entry("DrainBroker", "{'brokerId':9}"),
            entry("UndrainBroker", "{'brokerId':1}"),
            entry("UnregisterBroker", "{'brokerId':9}"),
            entry("DeclareBrokerLost", "{'brokerId':9}"),
            entry("RecoverPartitions", "{'partitions':[{'topic':'$T'}]}"),
            entry("ChangeRole", "{'kind':'STANDBY'}"),
            entry("UpgradeFeatures", "{'featureLevel':7}"),
            entry("AddVoter", "{'brokerId':1}"),
            entry("RemoveVoter", "{'brokerId':9}"),
            entry("AlterBrokerConfig", "{'settings':{'capacity-percent':'100'}}"),
            entry("POST /api/v1/loggers", "{'logger':'ROOT','level':'INFO'}"),
            entry("CreateUser", "{'name':'$U','password':'" + PASSWORD + "'}"),
            entry("AlterUser", "{'name':'$U','password':'" + PASSWORD + "2'}"),
            entry("DeleteUser", "{'name':'$U'}"),
            entry("CreateAccessKey", "{'user':'$U'}"),
            entry("DeleteAccessKey", "{'accessKeyId':'MRAKEXAMPLE234567ABC'}"),
            entry("CreateAcls", ACLS),
            entry("DeleteAcls", ACLS),
            entry("RevokeCertificate", "{'certificate':{'serialNumber':'1f'}}"),
            entry("UnrevokeCertificate", "{'certificate':{'serialNumber':'1f'}}"),
            entry("CheckAcl", "{'principal':'User:$U','operation':'READ','resourceType':'CLUSTER'}"),
            entry("AlterQuota", "{'principal':'User:$U','connections':5}"));

    /** The errors of the authorized requests that cannot succeed with one broker and this test's data. */
    private static final Map<String, String> ERRORS = Map.ofEntries(
            entry("RestoreTopic", "INVALID_REQUEST"),
            entry("TransferLeader", "UNKNOWN_BROKER"),
            entry("DrainBroker", "UNKNOWN_BROKER"),
            entry("UnregisterBroker", "UNKNOWN_BROKER"),
            entry("DeclareBrokerLost", "UNKNOWN_BROKER"),
            entry("SkipStalledWrite", "INVALID_REQUEST"),
            entry("WriteState", "INVALID_REQUEST"),
            entry("DeleteAccessKey", "INVALID_REQUEST"),
            entry("ImportOffsetGaps", "UNKNOWN_TOPIC"),
            entry("RedriveDeadLetter", "INVALID_REQUEST"),
            entry("CancelDeadLetterTask", "INVALID_REQUEST"),
            entry("RemoveVoter", "UNKNOWN_BROKER"),
            entry("ChangeRole", "ROLE_CHANGED"),
            entry("SealPartitions", "INVALID_REQUEST"));

    private static TestBroker broker;
    private static Map<String, PermissionsTable.Row> table;
    private static Path auditFile;
    private static AnyRequestClient admin;
    private static AnyRequestClient alice;
    private static AnyRequestClient anonymous;
    private static List<AclBinding> granted = List.of();
    private static int tests;

    private String topic = "public";
    private String group = "";
    private String transaction = "";

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        table = PermissionsTable.read();
        auditFile = directory.resolve("audit.log");
        // After receive-timeout, the broker closes the connection of the anonymous client, which can fail a request.
        broker = TestBroker.startSecure(
                directory,
                Map.of("millrace.security.audit-file", auditFile.toString(), "millrace.client.receive-timeout", "1h"));
        admin = client(TestBroker.ADMIN, TestBroker.ADMIN_PASSWORD);
        alice = client("alice", PASSWORD);
        anonymous = new AnyRequestClient(broker, Optional.empty(), Optional.empty());
        prepare("CreateUser", body("CreateUser").replace("$U", "alice"));
        prepare("CreateTopic", body("CreateTopic").replace("$T", "ledger"));
        prepare("CreateTopic", body("CreateTopic").replace("$T", "from"));
        prepare("CreateTopic", body("CreateTopic").replace("$T", "to"));
        prepare("CreateTopic", body("CreateTopic").replace("$T", "public.dlq"));
        prepare("Produce", PRODUCE.replace("$T", "public.dlq"));
        for (String name : List.of("public", "secret")) {
            prepare("CreateTopic", body("CreateTopic").replace("$T", name));
            prepare("Produce", PRODUCE.replace("$T", name));
            prepare("CommitOffsets", COMMIT.replace("$G", "mixed").replace("$T", name));
        }
        prepare("PrepareMessage", body("PrepareMessage").replace("$T", "public").replace("$G", "producers"));
        prepare("CancelScheduledMessage", body("CancelScheduledMessage"));
        prepare("RegisterSchema", SCHEMA.replace("$G", "base"));
    }

    @AfterAll
    static void stop() {
        broker.close();
    }

    @BeforeEach
    void reset() {
        group = "group-" + ++tests + "-";
        grant();
    }

    /** All requests that the broker serves. Those of libraries have no descriptor or route table of ours. */
    static Stream<String> requests() {
        return Stream.of(
                        AnyRequestClient.RPCS.keySet(),
                        RegisteredEndpoints.of(broker.apis()),
                        List.of(
                                "grpc.health.v1.Health/Check",
                                "grpc.health.v1.Health/Watch",
                                "grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
                                "grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
                                "GET /cluster/members",
                                "POST /bootstrap/v1/status",
                                "POST /bootstrap/v1/support"))
                .flatMap(names -> names.stream())
                .sorted();
    }

    @Test
    void tableListsExactlyTheRequestsOfTheBroker() {
        assertThat(table.keySet())
                .containsExactlyInAnyOrderElementsOf(requests().toList());
    }

    @ParameterizedTest
    @MethodSource("requests")
    void requestNeedsExactlyTheDocumentedRights(String name) throws Exception {
        PermissionsTable.Row row = Objects.requireNonNull(table.get(name), name + " has no row in permissions.md");
        String rpc = name.contains(" /") && !row.rpcs().isEmpty() ? row.rpcs().get(0) : name;
        prepareFor(rpc, row);
        String request = name.replace("{topic}", topic)
                .replace("{message}", "public:1")
                .replace("{route}", group)
                .replace("{group}", group)
                .replace("{id}", group)
                .replace("{entityType}", "replica-1")
                .replace("{broker}", "1")
                .replace("{partition}", "0");
        String json = fill(body(rpc));

        String unauthenticated = reason(anonymous.send(request, json));
        if (row.requires().equals("no authentication")) {
            assertThat(unauthenticated).isEmpty();
            return;
        }
        assertThat(unauthenticated).contains("AUTHENTICAT");
        if (row.requires().equals("a super user")) {
            grant(allow(ALL, Resource.CLUSTER), allow(ALL, Resource.topic("*")), allow(ALL, Resource.group("*")));
            assertThat(reason(alice.send(request, json))).isEqualTo(DENIED);
            assertThat(reason(admin.send(request, json))).isEqualTo(ERRORS.getOrDefault(rpc, ""));
            assertThat(Files.readString(auditFile))
                    .contains(row.auditAction().orElse(""))
                    .doesNotContain("SCRAM-SHA");
            return;
        }
        if (row.requires().equals("a broker certificate")) {
            assertOnlyBrokersMaySend(request);
            return;
        }
        assertThat(row.rights().isEmpty()).isEqualTo(row.requires().equals("any user"));
        long changesBefore = audit("change", ALICE).size();
        List<Acl> rights = row.rights().stream()
                .map(right -> allow(
                        right.operation(),
                        new Resource(right.type(), resource(right.type()).name() + right.nameSuffix())))
                .toList();
        for (Acl right : rights) {
            Resource resource = new Resource(right.resourceType(), right.resourceName());
            // The DENY rule shows that the request checks this operation, and not one that the right implies.
            for (List<Acl> insufficient : new LinkedHashSet<>(List.of(
                    List.<Acl>of(),
                    rights.stream().filter(other -> !other.equals(right)).toList(),
                    Stream.concat(rights.stream(), Stream.of(Acl.deny(ALICE, right.operation(), resource)))
                            .toList()))) {
                grant(insufficient.toArray(Acl[]::new));
                String response = alice.send(request, json);
                assertThat(reason(response)).as("with %s", insufficient).isEqualTo(row.omits() ? "" : DENIED);
                if (row.omits()) {
                    assertThat(response).doesNotContain(resource.name());
                }
            }
        }

        grant(rights.toArray(Acl[]::new));
        String response = alice.send(request, json);

        // The controller refuses to rebalance until it has received a report on the topics of the previous tests.
        boolean tooEarly = rpc.startsWith("Rebalance") && response.contains("has no leader");
        String error = tooEarly ? "CONTROLLER_UNAVAILABLE" : ERRORS.getOrDefault(rpc, "");
        assertThat(reason(response)).as(response).isEqualTo(error);
        assertThat(response).doesNotContain(PASSWORD);
        if (row.omits()) {
            assertThat(response).contains(rights.get(0).resourceName());
        }
        assertThat(audit("change", ALICE).stream().skip(changesBefore))
                .map(line -> line.path("action").asText() + " "
                        + line.path("outcome").asText() + " "
                        + line.path("error").asText())
                .containsExactlyElementsOf(
                        row
                                .auditAction()
                                .map(action -> action + (error.isEmpty() ? " success " : " failure " + error))
                                .stream()
                                .toList());
        assertThat(Files.readString(auditFile)).doesNotContain(PASSWORD, TestBroker.ADMIN_PASSWORD, "SCRAM-SHA");
    }

    private void prepareFor(String rpc, PermissionsTable.Row row) throws Exception {
        if (List.of("CreateTopic", "AlterTopic", "DeleteTopic").contains(rpc)) {
            topic = "topic-" + tests;
        }
        if (List.of("AlterTopic", "DeleteTopic").contains(rpc)) {
            prepare("CreateTopic", fill(body("CreateTopic")));
        } else if (rpc.contains("Route")) {
            topic = "*"; // covers both ends, and occurs in a listing as part of the filter
            prepare("CreateRoute", fill(body("CreateRoute")));
        } else if (List.of("AlterUser", "DeleteUser", "CreateAccessKey").contains(rpc)) {
            prepare("CreateUser", fill(body("CreateUser")));
        } else if (row.requires().contains("subject")) {
            prepare("RegisterSchema", fill(SCHEMA));
        } else if (rpc.contains("DeadLetter")) {
            prepare("Receive", fill(body("Receive")));
        } else if (rpc.contains("Share")) {
            prepare("AlterShareGroup", fill(body("AlterShareGroup")));
        } else if (row.requires().contains("group")) {
            prepare("CommitOffsets", fill(COMMIT));
        } else if (row.requires().contains("transactional id")) {
            beginTransaction();
            prepare("Produce", inTransaction(PRODUCE));
        }
    }

    /** Selects a topic of its own, because an open transaction blocks readers. */
    private void beginTransaction() {
        topic = "ledger";
        var begun = TransactionServiceGrpc.newBlockingStub(broker.channel())
                .beginTransaction(BeginTransactionRequest.newBuilder()
                        .setTransactionalId(group)
                        .setTimeoutMillis(600_000)
                        .build())
                .getTransaction();
        transaction = "{'transactionalId':'" + group + "','producerId':" + begun.getProducerId() + ",'producerEpoch':"
                + begun.getProducerEpoch() + "}";
    }

    private String inTransaction(String body) {
        return fill(IN_TRANSACTION + body.substring(1));
    }

    @Test
    void traceShowsOnlyTheGroupsAndDeadLettersThatTheCallerMaySee() throws Exception {
        topic = "traced";
        prepare("CreateTopic", fill(body("CreateTopic")));
        prepare("Produce", fill(PRODUCE));
        prepare("CommitOffsets", fill(COMMIT));
        prepare("AlterShareGroup", fill("{'group':'$G','settings':{'ttl.ms':'1'}}"));
        prepare("Receive", fill(body("Receive")));
        String request = fill(body("TraceMessage"));
        Acl read = allow(Operation.READ, Resource.topic(topic));
        Acl describe = allow(Operation.DESCRIBE, Resource.group(group));

        grant(read, describe, allow(Operation.READ, Resource.topic("traced.dlq")));
        String trace = Await.until(
                "the message is a dead letter",
                () -> alice.send("TraceMessage", request),
                response -> response.contains("DEAD_LETTERED"));
        assertThat(trace).contains("time to live", "Not passed");

        grant(read, describe);
        assertThat(alice.send("TraceMessage", request))
                .contains("may not read traced.dlq")
                .doesNotContain("time to live");
        grant(read);
        assertThat(alice.send("TraceMessage", request)).contains("FOUND").doesNotContain(group, "dlq");
    }

    @Test
    void deadLettersWaitWhileTheUserThatNamedTheirTopicMayNotWriteIt() throws Exception {
        Acl write = allow(WRITE, Resource.topic(prepareNamedDeadLetters("unwritable")));
        Acl alter = allow(ALTER_CONFIGS, Resource.group(group));
        Acl read = allow(READ, Resource.topic(topic));

        grant(alter, read);
        assertThat(alice.send("AlterShareGroup", fill(NAME_AND_EXPIRE))).contains(DENIED, "WRITE");
        grant(alter, read, write);
        assertThat(reason(alice.send("AlterShareGroup", fill(NAME_AND_EXPIRE)))).isEmpty();
        grant(alter, read);

        assertDeadLetterWaitsFor("User:alice lacks WRITE", read, write);
    }

    @Test
    void namedDeadLetterTopicRevealsNoRecordsWithoutTheRightToRead() throws Exception {
        Acl target = allow(ALL, Resource.topic(prepareNamedDeadLetters("unreadable")));
        grant(allow(ALTER_CONFIGS, Resource.group(group)), target);

        // The group has no topic yet, so only the write can be refused. A super user does not lend its rights.
        assertThat(reason(alice.send("AlterShareGroup", fill(NAME_AND_EXPIRE)))).isEmpty();
        prepare("AlterShareGroup", fill("{'group':'$G','settings':{'lease.ms':'5000'}}"));
        prepare("Receive", fill(body("Receive")));
        for (String change : List.of(NAME_AND_EXPIRE, "{'group':'$G','settings':{'ttl.ms':'2'}}")) {
            assertThat(alice.send("AlterShareGroup", fill(change)))
                    .contains(DENIED, "READ")
                    .doesNotContain(topic);
        }

        assertDeadLetterWaitsFor("User:alice lacks READ", target, allow(READ, Resource.topic(topic)));
    }

    /** Creates a source topic, and returns the name of a new topic that accepts dead letters. */
    private String prepareNamedDeadLetters(String source) throws Exception {
        topic = source;
        prepare("CreateTopic", fill(body("CreateTopic")));
        prepare(
                "CreateTopic",
                fill("{'name':'$T-letters','partitions':1,'replicationFactor':1,"
                        + "'settings':{'errors.deadletterqueue.group.enable':'true'}}"));
        return topic + "-letters";
    }

    private void assertDeadLetterWaitsFor(String denial, Acl... rights) throws Exception {
        String fetch = fill("{'topic':'$T-letters'}");
        prepare("Produce", fill("{'topic':'$T','records':{'records':[{'value':'Zmlyc3Q=','timestampMillis':1}]}}"));
        prepare("Receive", fill(body("Receive")));

        Await.until("the write is refused", () -> admin.send("ListStalledWrites", "{}"), it -> it.contains(denial));
        assertThat(admin.send("Fetch", fetch)).doesNotContain("first");

        grant(rights);
        Await.until("the dead letter is written", () -> admin.send("Fetch", fetch), it -> it.contains("first"));
    }

    @Test
    void validationOfPayloadsNeedsTheRightToDescribeItsSubjects() throws Exception {
        topic = "validated";
        String create = fill("{'name':'$T','partitions':1,'settings':{'value.schema.validation':'payload '}}");
        String any = fill("{'name':'$T','settings':{'schema.validation.subjects':'any'}}");
        Acl own = allow(ALL, Resource.topic(topic));

        grant(own);
        assertThat(alice.send("CreateTopic", create)).contains(DENIED, "validated-value");
        grant(own, allow(DESCRIBE, Resource.subject("validated-value")));
        assertThat(reason(alice.send("CreateTopic", create))).isEmpty();
        assertThat(alice.send("AlterTopic", any)).contains(DENIED, "SUBJECT");
        grant(own, allow(DESCRIBE, Resource.subject("*")));
        assertThat(reason(alice.send("AlterTopic", any))).isEmpty();
        grant(own);
        assertThat(reason(alice.send("AlterTopic", any))).as("a repeated value").isEmpty();
    }

    @Test
    void retentionByAShareGroupNeedsTheRightToDescribeIt() throws Exception {
        topic = "retained";
        String create = fill("{'name':'$T','partitions':1,'settings':{'retention.share.groups':'first'}}");
        String both = fill("{'name':'$T','settings':{'retention.share.groups':'first, second'}}");
        Acl own = allow(ALL, Resource.topic(topic));

        grant(own);
        assertThat(alice.send("CreateTopic", create)).contains(DENIED, "first");
        grant(own, allow(DESCRIBE, Resource.group("first")));
        assertThat(reason(alice.send("CreateTopic", create))).isEmpty();
        assertThat(alice.send("AlterTopic", both)).contains(DENIED, "second");
        grant(own, allow(DESCRIBE, Resource.group("second")));
        assertThat(reason(alice.send("AlterTopic", both))).isEmpty();
    }

    @Test
    void readerThatHoldsRecordsIsNamedOnlyWithTheRightToDescribeIt() throws Exception {
        topic = "held";
        prepare("CreateTopic", fill("{'name':'$T','partitions':1,'settings':{'retention.share.groups':'workers'}}"));
        prepare("Produce", fill(PRODUCE));
        prepare("ResetOffsets", "{'group':'holder','partitions':[{'topic':'held'}],'earliest':true}");
        String describe = fill("{'name':'$T','includeReaders':true}");
        Acl own = allow(DESCRIBE, Resource.topic(topic));

        grant(own, allow(DESCRIBE, Resource.group("holder")));
        Await.untilAsserted(
                () -> assertThat(alice.send("DescribeTopic", describe)).contains("holder"));
        grant(own);
        Await.untilAsserted(() -> assertThat(alice.send("DescribeTopic", describe))
                .contains("CONSUMER_GROUP")
                .doesNotContain("holder"));
    }

    @Test
    void referencesIdsAndRegistrySettingsNeedFurtherRights() throws Exception {
        String referring = fill("{'subject':'$G','schema':{'type':'PROTOBUF','text':'message N {}',"
                + "'references':[{'name':'m.proto','subject':'base','version':1}]}}");
        Acl own = allow(ALL, Resource.subject(group));
        grant(own, allow(Operation.READ, Resource.subject("base")));
        assertThat(alice.send("RegisterSchema", referring)).contains("id: 2");
        assertThat(alice.send("GetSchema", "{'id':2}")).contains("message M");

        grant(own);
        assertThat(alice.send("RegisterSchema", referring)).contains(DENIED, "base");
        assertThat(alice.send("GetSchema", "{'id':2}")).contains(DENIED, "base");
        assertThat(alice.send("RegisterSchema", fill("{'subject':'$G','id':9}")))
                .contains(DENIED, "CLUSTER");
        grant(allow(ALL, Resource.subject("*")));
        assertThat(alice.send("AlterSchemaConfig", "{}")).contains(DENIED, "CLUSTER");
    }

    @Test
    void recordOfAScheduledMessageNeedsTheRightToRead() throws Exception {
        String request = "{'id':'public:1','includeRecord':true}";
        String keys = fill("{'topic':'$T','includeKeys':true}");
        grant(allow(WRITE, Resource.topic(topic)));
        assertThat(reason(alice.send("ListScheduledMessages", keys))).isEqualTo(DENIED);
        assertThat(reason(alice.send("DescribeScheduledMessage", request))).isEqualTo(DENIED);
        grant(allow(Operation.READ, Resource.topic(topic)));
        assertThat(reason(alice.send("DescribeScheduledMessage", request))).isEmpty();
        assertThat(reason(alice.send("ListScheduledMessages", keys))).isEmpty();
    }

    @Test
    void plannedResetNeedsTheRightToReadItsTopics() throws Exception {
        String request = fill("{'group':'$G','plan':{'offsets':[{'topic':'$T'}]},'dryRun':true}");
        for (String rpc : List.of("ResetOffsets", "ResetShareGroup")) {
            grant(allow(Operation.READ, Resource.group(group)));
            assertThat(reason(alice.send(rpc, request))).isEqualTo(DENIED);
            grant(allow(Operation.READ, Resource.group(group)), allow(Operation.READ, Resource.topic(topic)));
            assertThat(reason(alice.send(rpc, request))).isEmpty();
        }
    }

    @Test
    void writesInATransactionAlsoNeedItsTransactionalId() throws Exception {
        beginTransaction();
        Acl id = allow(WRITE, Resource.transactionalId(group));
        Map<String, String> writes = Map.of("Produce", inTransaction(PRODUCE), "CommitOffsets", inTransaction(COMMIT));

        grant(allow(ALL, Resource.topic(topic)), allow(ALL, Resource.group(group)));
        for (var write : writes.entrySet()) {
            assertThat(alice.send(write.getKey(), write.getValue())).contains(DENIED, "TRANSACTIONAL_ID");
        }
        grant(id);
        for (var write : writes.entrySet()) {
            assertThat(reason(alice.send(write.getKey(), write.getValue()))).isEqualTo(DENIED);
        }
        assertThat(admin.send("DescribeTransaction", fill(BY_ID))).contains("EMPTY");
        grant(id, allow(ALL, Resource.topic(topic)), allow(ALL, Resource.group(group)));
        for (var write : writes.entrySet()) {
            assertThat(reason(alice.send(write.getKey(), write.getValue()))).isEmpty();
        }
        assertThat(alice.send("DescribeTransaction", fill(BY_ID))).contains(topic, "groups");

        grant(id);
        assertThat(alice.send("DescribeTransaction", fill(BY_ID)))
                .contains("ONGOING")
                .doesNotContain(topic, "groups");
        grant(allow(Operation.ALTER, Resource.CLUSTER));
        assertThat(reason(alice.send("ForceAbortTransaction", fill(BY_ID)))).isEmpty();
    }

    private static void assertOnlyBrokersMaySend(String request) throws Exception {
        grant(allow(ALL, Resource.CLUSTER));
        var tls = broker.settings().security().tls().orElseThrow();
        var peer = new AnyRequestClient(
                broker, Optional.empty(), Optional.of(CertifiedKey.read(tls.certificate(), tls.key())));

        assertThat(reason(alice.send(request, "null"))).isEqualTo(DENIED);
        assertThat(reason(admin.send(request, "null"))).isEqualTo(DENIED);
        assertThat(peer.send(request, "null")).contains("The request is null");
        assertThat(reason(peer.send("Fetch", "{'topic':'public'}"))).isEqualTo(DENIED);
    }

    /** Most empty requests are invalid, so a denial shows that authorization comes first. */
    @Test
    void authorizationComesBeforeValidation() throws Exception {
        Map<String, String> naming = new HashMap<>(Map.of(
                "GetSchema", "{'id':1}",
                "GetMetadata", "{'topics':['']}",
                "Subscribe", "{'partitions':[{}]}",
                "Consume", "{'subscribe':{}}",
                "Receive", "{'subscribe':{}}",
                "CheckAcl", "{'principal':'?'}",
                "POST /api/v1/actions/check-acl", "{'principal':'?'}",
                "POST /api/v1/loggers", "not JSON"));
        naming.put("POST /api/v1/actions/get-schema", body("GetSchema"));
        naming.put("POST /api/v1/actions/decode-payloads", body("POST /api/v1/actions/decode-payloads"));
        for (var row : table.entrySet()) {
            if (!row.getValue().rights().isEmpty() && !row.getValue().omits()) {
                String response =
                        alice.send(row.getKey().replaceAll("\\{\\w+}", "7"), naming.getOrDefault(row.getKey(), "{}"));
                assertThat(reason(response)).as(row.getKey()).isEqualTo(DENIED);
            }
        }
    }

    @Test
    void everyProtectedHttpEndpointRejectsAForeignOrigin() throws Exception {
        for (String endpoint : requests()
                .filter(name -> name.matches("\\w+ /(?!ready|alive).*"))
                .toList()) {
            assertThat(admin.sendHttp(endpoint.replaceAll("\\{\\w+}", "7"), "{}", "Origin", "http://evil.example"))
                    .as(endpoint)
                    .contains("ORIGIN_NOT_ALLOWED");
        }
    }

    @Test
    void listingsOmitWhatTheCallerMayNotDescribe() throws Exception {
        grant(
                allow(DESCRIBE, Resource.topic("public")),
                allow(DESCRIBE, Resource.group("mixed")),
                allow(DESCRIBE, Resource.CLUSTER));

        assertThat(alice.send("GetMetadata", "{}")).contains("public").doesNotContain("secret");
        assertThat(alice.send("FetchOffsets", "{'group':'mixed'}"))
                .contains("public")
                .doesNotContain("secret");
        assertThat(alice.send("GET /api/v1/groups/mixed", "")).contains(DENIED).doesNotContain("secret");
        assertThat(admin.send("GET /metrics", "")).contains("topic=\"secret\"");
        assertThat(alice.send("GET /metrics", "")).contains("topic=\"public\"").doesNotContain("secret");
        assertThat(alice.send("GET /cluster/shards", "")).contains("replica-1").doesNotContain("secret");
        assertThat(alice.send("GET /api/v1/brokers/1/topics", ""))
                .contains("public")
                .doesNotContain("secret");
        assertThat(alice.send("GET /api/v1/controller", "")).doesNotContain("secret", "topic-", "user-");
    }

    @Test
    void configurationShowsNoCredentials() throws Exception {
        assertThat(List.of(
                        admin.send("GET /api/v1/configuration", ""),
                        admin.send("GET /api/v1/brokers/1/configuration", ""),
                        admin.send("DescribeBrokerConfig", "{}")))
                .allSatisfy(shown -> assertThat(shown).contains("initial-users").doesNotContain("SCRAM-SHA"));
    }

    @Test
    void denialIsAuditedAndDoesNotRevealWhetherATopicExists() throws Exception {
        // Its own principal, because the denials of other tests exhaust alice's allowance in the audit log.
        var bob = new AnyRequestClient(broker, Optional.empty(), Optional.of(broker.issueClient("bob")));

        String existing = bob.send("Fetch", "{'topic':'secret'}");
        String missing = bob.send("Fetch", "{'topic':'secret2'}");
        bob.send("ListTopics", "{}");

        assertThat(missing.replace("secret2", "secret")).isEqualTo(existing).contains(DENIED);
        Await.untilAsserted(() -> assertThat(audit("authorization", Principal.user("bob")))
                .map(line -> line.path("operation").asText() + " "
                        + line.path("resource").asText())
                .containsExactly("READ secret", "READ secret2"));
        assertThat(admin.send("GET /metrics", "")).containsPattern("millrace_authorization_denials_total [1-9]");
    }

    @Test
    void dryRunIsNotAudited() throws Exception {
        int before = audit("change", Principal.user(TestBroker.ADMIN)).size();

        prepare("RebalanceReplicas", "{'dryRun':true}");
        prepare("ResetOffsets", "{'group':'mixed','latest':true,'dryRun':true}");

        assertThat(audit("change", Principal.user(TestBroker.ADMIN))).hasSize(before);
    }

    @Test
    void wireLogOfTheS3ClientCannotBeEnabled() throws Exception {
        assertThat(admin.send("POST /api/v1/loggers", "{'logger':'org.apache.hc.client5','level':'DEBUG'}"))
                .contains("stays off");
    }

    @Test
    void levelOfTheAuditLogCannotBeChanged() throws Exception {
        assertThat(admin.send("POST /api/v1/loggers", "{'logger':'millrace.audit','level':'OFF'}"))
                .contains("cannot be changed");
    }

    @Test
    void internalTopicsRequireClusterRights() throws Exception {
        grant(allow(ALL, Resource.topic("*")));
        assertThat(reason(alice.send("Fetch", "{'topic':'__groups'}"))).isEqualTo(DENIED);
        assertThat(alice.send("ListTopics", "{'includeInternal':true}"))
                .contains("secret")
                .doesNotContain("__groups");

        assertThat(reason(admin.send("Receive", "{'subscribe':{'group':'g','topics':['__groups']}}")))
                .isEqualTo("INVALID_TOPIC_NAME");

        grant(allow(READ, Resource.CLUSTER));
        assertThat(reason(alice.send("Fetch", "{'topic':'__groups'}"))).isEmpty();
    }

    @Test
    void routeNeedsReadOnItsSourceAndWriteOnItsTarget() throws Exception {
        prepare("CreateRoute", fill(body("CreateRoute"))); // an owner could always delete it
        for (String rpc : List.of("CreateRoute", "DeleteRoute")) {
            for (String end : List.of("from", "to")) {
                grant(allow(ALL, Resource.topic(end)));
                assertThat(reason(alice.send(rpc, fill(body(rpc))))).isEqualTo(DENIED);
                assertThat(alice.send("ListRoutes", "{}")).doesNotContain(group);
            }
            grant(allow(READ, Resource.topic("from")), allow(WRITE, Resource.topic("to")));
            assertThat(reason(alice.send(rpc, fill(body(rpc))))).isEmpty();
        }
    }

    @Test
    void impliedRightsSuffice() throws Exception {
        grant(allow(WRITE, Resource.topic("public")), allow(ALTER_CONFIGS, Resource.topic("secret")));

        assertThat(reason(alice.send("InitProducer", "{}"))).isEmpty();
        assertThat(reason(alice.send("GetMetadata", "{'topics':['public']}"))).isEmpty();
        assertThat(reason(alice.send("AlterTopic", "{'name':'secret','settings':{'retention.ms':'3600000'}}")))
                .isEmpty();
    }

    @Test
    void denialOfOneTopicLeavesTheRestOfTheRequestIntact() throws Exception {
        grant(allow(READ, Resource.topic("public")), allow(READ, Resource.group("mixed")));
        String both = "[{'topic':'public'},{'topic':'secret'}]}";

        String fetched = alice.send("Fetch", "{'partitions':" + both);
        String committed = alice.send("CommitOffsets", "{'group':'mixed','offsets':" + both);

        int secret = fetched.indexOf("secret");
        assertThat(fetched.substring(0, secret)).contains("first").doesNotContain(DENIED);
        assertThat(fetched.substring(secret)).contains(DENIED).doesNotContain("first");
        assertThat(committed).containsOnlyOnce(DENIED).containsSubsequence("secret", DENIED);
    }

    @Test
    void patternMatchesOnlyReadableTopicsAndFollowsTheRules() throws Exception {
        grant(allow(READ, Resource.group(group)), allow(READ, Resource.topic("public")));
        String member = fill("{'group':'$G','memberId':'m',");

        assertThat(alice.send("Heartbeat", member + "'subscription':{'pattern':'public|secret'}}"))
                .contains("member_epoch: 1", "public")
                .doesNotContain("secret");
        grant(allow(READ, Resource.group(group)), allow(READ, Resource.topic("*")));

        assertThat(alice.send("Heartbeat", member + "'memberEpoch':1,'maxWaitMillis':10000}"))
                .contains("secret");
    }

    @Test
    void recordsThatArriveAfterARevocationAreNotDelivered() throws Exception {
        topic = "revoked";
        prepare("CreateTopic", fill(body("CreateTopic")));
        grant(allow(READ, Resource.topic(topic)));
        try (var subscription = alice.open("Subscribe", fill(body("Subscribe")));
                var single = alice.open("Fetch", fill("{'topic':'$T','maxWaitMillis':30000}"));
                var multiple = alice.open("Fetch", fill("{'partitions':[{'topic':'$T'}],'maxWaitMillis':30000}"))) {
            assertThat(reason(subscription.next())).isEmpty();
            assertThat(reason(alice.send("Fetch", fill(body("Fetch"))))).isEmpty(); // lets the long polls start

            grant();
            prepare("Produce", fill(PRODUCE));

            assertThat(List.of(subscription.next(), single.next(), multiple.next()))
                    .allSatisfy(
                            response -> assertThat(response).contains(DENIED).doesNotContain("first"));
        }
    }

    @Test
    void queueMessagesThatArriveAfterARevocationAreNotDelivered() throws Exception {
        topic = "revoked-queue";
        prepare("CreateTopic", fill(body("CreateTopic")));
        grant(allow(READ, Resource.topic(topic)), allow(READ, Resource.group(group)));

        try (var stream = alice.open("Receive", fill("{'credits':1,'subscribe':{'group':'$G','topics':['$T']}}"))) {
            assertThat(stream.next()).contains("member_id");
            grant(allow(READ, Resource.group(group)));
            prepare("Produce", fill(PRODUCE));

            assertThat(stream.next()).contains(DENIED).doesNotContain("first");
        }
    }

    /** The streams share one test, because each waits for the end of a long poll. */
    @Test
    void idleStreamsEndAndLeaveTheirGroupWhenARightOrTheUserIsRemoved() throws Exception {
        topic = "idle";
        prepare("CreateTopic", fill(body("CreateTopic")));
        prepare("CreateUser", "{'name':'carol','password':'" + PASSWORD + "','superUser':true}");
        AnyRequestClient carol = client("carol", PASSWORD);
        grant(allow(READ, Resource.topic(topic)), allow(READ, Resource.group(group)));
        String consume = fill("{'subscribe':{'group':'$G','topics':['$T'],'sessionTimeoutMillis':600000}}");
        try (var revoked = alice.open("Consume", consume);
                var deleted = carol.open("Consume", consume);
                var subscription = carol.open("Subscribe", fill(body("Subscribe")))) {
            assertThat(reason(revoked.next() + deleted.next() + subscription.next()))
                    .isEmpty();

            grant();
            prepare("DeleteUser", "{'name':'carol'}");

            assertThat(firstError(revoked)).isEqualTo(DENIED);
            assertThat(firstError(deleted)).isEqualTo("SESSION_EXPIRED");
            assertThat(firstError(subscription)).isEqualTo("SESSION_EXPIRED");
            Await.until(
                    "the members have left",
                    () -> !admin.send("DescribeGroup", fill(body("DescribeGroup")))
                            .contains("member_id"));
        }
    }

    private static String firstError(AnyRequestClient.Call call) throws InterruptedException {
        String error = "";
        while (error.isEmpty()) {
            error = reason(call.next());
        }
        return error;
    }

    /** Returns the reason of the first error in a response, or an empty string. */
    private static String reason(String response) {
        return Pattern.compile("reason: ([A-Z_0-9]+)")
                .matcher(response)
                .results()
                .map(found -> found.group(1))
                .findFirst()
                .orElse("");
    }

    private static AnyRequestClient client(String user, String password) {
        return new AnyRequestClient(broker, Optional.of(TestBroker.basic(user, password)), Optional.empty());
    }

    private static void prepare(String request, String json) throws Exception {
        String response = admin.send(request, json);
        assertThat(reason(response)).as(response).isEmpty();
    }

    private static String body(String request) {
        return BODIES.getOrDefault(request, "{}");
    }

    private String fill(String json) {
        return json.replace("$X", transaction)
                .replace("$T", topic)
                .replace("$G", group)
                .replace("$U", "user-" + tests);
    }

    private Resource resource(Resource.Type type) {
        return type == Resource.Type.CLUSTER
                ? Resource.CLUSTER
                : new Resource(type, type == Resource.Type.TOPIC ? topic : group);
    }

    private static Acl allow(Operation operation, Resource resource) {
        return Acl.allow(ALICE, operation, resource);
    }

    /** Replaces alice's rules. A rule that she keeps is never absent. */
    private static void grant(Acl... rules) {
        var security = SecurityServiceGrpc.newBlockingStub(broker.channel());
        List<AclBinding> next = Stream.of(rules).map(AclConversions::toProto).toList();
        List<AclBinding> removed =
                granted.stream().filter(rule -> !next.contains(rule)).toList();
        if (!granted.containsAll(next)) {
            security.createAcls(CreateAclsRequest.newBuilder().addAllAcls(next).build());
        }
        if (!removed.isEmpty()) {
            security.deleteAcls(
                    DeleteAclsRequest.newBuilder().addAllAcls(removed).build());
        }
        granted = next;
    }

    private static List<JsonNode> audit(String event, Principal principal) throws IOException {
        List<JsonNode> found = new ArrayList<>();
        String fields = "\"event\":\"" + event + "\",\"principal\":\"" + principal + "\"";
        for (String line : Files.readAllLines(auditFile)) {
            if (line.contains(fields)) {
                found.add(JSON.readTree(line));
            }
        }
        return found;
    }

    @Test
    void importAlsoNeedsTheRightToAlter() throws Exception {
        grant(allow(WRITE, Resource.topic(topic)));

        assertThat(alice.send("Produce", fill("{'topic':'$T','preserveOffsets':true}")))
                .contains(DENIED, "ALTER");
    }

    @Test
    void importAlsoNeedsTheRightToChangeTheSettingsThatItBypasses() throws Exception {
        grant(allow(WRITE, Resource.topic(topic)), allow(Operation.ALTER, Resource.topic(topic)));

        assertThat(alice.send("Produce", fill("{'topic':'$T','preserveOffsets':true}")))
                .contains(DENIED, "ALTER_CONFIGS");
    }
}
