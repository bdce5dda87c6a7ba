package io.millrace.broker;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.common.memory.MemoryPool;
import io.millrace.testing.Await;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests that one principal can neither take a whole capacity of a secure broker nor act as another's member. */
@Tag("slow")
@Timeout(120)
class FairSharesTest {
    private static final String PASSWORD = "a-secret-password";
    private static final String ERROR = "reason: ";

    /** It logs several lines for each response that has a map. */
    private static final Logger TEXT_FORMAT = Logger.getLogger("com.google.protobuf.TextFormat");

    private static TestBroker broker;
    private static AnyRequestClient admin;
    private static AnyRequestClient eve;
    private static AnyRequestClient bob;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        TEXT_FORMAT.setLevel(Level.WARNING);
        broker = TestBroker.startSecure(directory, Map.of("millrace.scheduler.max-pending", "20"));
        admin = client(TestBroker.ADMIN, TestBroker.ADMIN_PASSWORD);
        for (String user : List.of("eve", "bob")) {
            succeed(admin, "CreateUser", "{'name':'" + user + "','password':'" + PASSWORD + "'}");
        }
        allow("ALL", "TOPIC", "*");
        allow("ALL", "TRANSACTIONAL_ID", "*");
        allow("READ", "GROUP", "*");
        allow("ALTER_CONFIGS", "GROUP", "*");
        eve = client("eve", PASSWORD);
        bob = client("bob", PASSWORD);
        for (String topic : List.of("t", "u", "v")) {
            succeed(eve, "CreateTopic", "{'name':'" + topic + "','partitions':1}");
        }
    }

    @AfterAll
    static void stop() {
        broker.close();
    }

    @Test
    void onePrincipalGetsNineTenthsOfTheScheduledMessagesOfAllSchedulers() throws Exception {
        String request = "{'topic':'t','messages':[{'record':{},'delayMillis':3600000}]}";
        for (int i = 0; i < 18; i++) {
            succeed(eve, "ScheduleMessages", request);
        }
        assertThat(eve.send("ScheduleMessages", request)).contains("TOO_MANY_SCHEDULED_MESSAGES", "fair share");
        Await.until("the broker has refreshed the counts", () -> gauge("used", "scheduled_messages") == 18);
        assertThat(eve.send("ScheduleMessages", request.replace("'t'", "'u'"))).contains("fair share");
        assertThat(eve.send("ScheduleMessages", request.replace("'t'", "'v'"))).contains("fair share");
        succeed(bob, "ScheduleMessages", request);
    }

    @Test
    void onePrincipalDoesNotGetAllPartitions() throws Exception {
        MemoryPool.Kind topics = broker.broker().memory().replicatedState().kind("topic_bytes");
        long bytesOfOtherTopics = topics.available("User:eve");
        topics.add("User:eve", bytesOfOtherTopics);
        try {
            assertThat(eve.send("CreateTopic", "{'name':'big','partitions':1000}"))
                    .contains("POLICY_VIOLATION", "User:eve has used up its fair share of topic_bytes", "more heap");
            assertThat(eve.send("AlterTopic", "{'name':'t','partitions':1000}"))
                    .contains("POLICY_VIOLATION", "User:eve has used up its fair share of topic_bytes", "more heap");
            succeed(bob, "CreateTopic", "{'name':'small','partitions':1}");
        } finally {
            topics.add("User:eve", -bytesOfOtherTopics);
        }
    }

    @Test
    void anotherPrincipalCannotActAsAMember() throws Exception {
        String member = "{'group':'shared','memberId':'m'";
        String commit = member + ",'memberEpoch':1,'offsets':[{'topic':'t'}]";
        succeed(bob, "Heartbeat", member + ",'subscription':{'topics':['t']}}");
        String begun = succeed(eve, "BeginTransaction", "{'transactionalId':'x'}");
        String inTransaction = commit + ",'transaction':{'transactionalId':'x','producerId':"
                + (begun.contains("producer_id") ? number(begun, "producer_id: ") : 0) + "}}";

        assertThat(List.of(
                        eve.send("Heartbeat", member + ",'memberEpoch':1}"),
                        eve.send("CommitOffsets", commit + "}"),
                        eve.send("CommitOffsets", inTransaction),
                        eve.send("LeaveGroup", member + "}")))
                .allMatch(response -> response.contains("UNKNOWN_MEMBER"));

        succeed(bob, "CommitOffsets", commit + "}");
        allow("ALTER", "GROUP", "shared");
        succeed(eve, "CommitOffsets", inTransaction);
        succeed(admin, "LeaveGroup", member + "}");
        assertThat(bob.send("CommitOffsets", commit + "}")).contains("UNKNOWN_MEMBER");
    }

    @Test
    void anotherPrincipalCannotSettleAMembersLease() throws Exception {
        String subscribe = "{'subscribe':{'group':'queue','topics':['u'],'memberId':'m'},";
        String settle =
                subscribe + "'correlationId':7,'settlements':[{'topic':'u','offsets':[0],'action':'ACKNOWLEDGE'}]}";
        try (var holder = bob.open("Receive", subscribe + "'credits':1}")) {
            assertThat(holder.next()).doesNotContain(ERROR);
            succeed(bob, "Produce", "{'topic':'u','records':{'records':[{'value':'Zmlyc3Q='}]}}");
            nextWith(holder, "first");
            try (var thief = eve.open("Receive", settle)) {
                assertThat(nextWith(thief, "correlation_id")).contains("LEASE_EXPIRED");
            }
            try (var reconnected = bob.open("Receive", settle)) {
                assertThat(nextWith(reconnected, "correlation_id")).doesNotContain(ERROR);
            }
        }
    }

    private static String nextWith(AnyRequestClient.Call call, String text) throws InterruptedException {
        String response = call.next();
        return response.contains(text) || response.contains(ERROR) ? response : nextWith(call, text);
    }

    private static long gauge(String name, String capacity) throws Exception {
        return number(broker.http("/metrics").body(), "millrace_capacity_" + name + "{capacity=\"" + capacity + "\"} ");
    }

    private static long number(String text, String prefix) {
        Matcher matcher = Pattern.compile(Pattern.quote(prefix) + "(\\d+)").matcher(text);
        assertThat(matcher.find()).as(prefix).isTrue();
        return Long.parseLong(matcher.group(1));
    }

    private static void allow(String operation, String type, String name) throws Exception {
        succeed(
                admin,
                "CreateAcls",
                "{'acls':[{'principal':'User:*','operation':'%s','resourceType':'%s','resourceName':'%s'}]}"
                        .formatted(operation, type, name));
    }

    private static String succeed(AnyRequestClient client, String request, String json) throws Exception {
        String response = client.send(request, json);
        assertThat(response).doesNotContain(ERROR);
        return response;
    }

    private static AnyRequestClient client(String user, String password) {
        return new AnyRequestClient(broker, Optional.of(TestBroker.basic(user, password)), Optional.empty());
    }
}
