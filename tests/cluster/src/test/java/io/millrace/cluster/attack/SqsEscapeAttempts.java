package io.millrace.cluster.attack;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.cluster.ProcessCluster;
import io.millrace.testing.Await;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;

/** The attempts of a hostile tenant to reach bob's queues through the SQS listener, and to crowd out bob's polls. */
final class SqsEscapeAttempts {
    private static final String PRIVATE_QUEUE = "bob-private";
    private static final String ARN_PREFIX = "arn:aws:sqs:us-east-1:000000000000:";

    /** The URLs in which a careless check would see eve's queue, and a careless lookup bob's. */
    private static final List<String> DISGUISED_URLS = List.of(
            "https://eve-jobs/eve-jobs/bob-private",
            "https://localhost/0/eve-jobs/../bob-private/",
            "https://localhost/0/eve-jobs%2F..%2Fbob-private",
            "https://localhost/0/bob-private?/eve-none",
            "https://localhost/0/%62ob-private");

    private final HostileTenant eve;
    private final MillraceClient admin;

    SqsEscapeAttempts(HostileTenant eve, MillraceClient admin) {
        this.eve = eve;
        this.admin = admin;
    }

    /** Eve knows the URL and the ARN of bob's queue, and the receipt handle of its only message. */
    void assertQueuesAreIsolated() {
        try (TenantConnection connection = eve.newConnection("bob", 0)) {
            Session bob = eve.session(List.of(connection)).set("queue", PRIVATE_QUEUE);
            require(bob, "sqs/CreateQueue", "QueueName = {queue}");
            require(bob, "sqs/SendMessage");
            String handle = receive(bob);

            assertEveryActionIsDenied(handle);
            useHandleOnOwnQueue(handle);
            redriveIntoBobsQueue();

            // Only a message that is still in flight with this handle can be released.
            require(bob, "sqs/ChangeMessageVisibility", "VisibilityTimeout = 0");
            assertThat(receive(bob)).isNotEqualTo(handle);
            assertThat(admin.reader(PRIVATE_QUEUE, 0).offsets().join().latest())
                    .as("the records in bob's queue")
                    .isOne();
        }
    }

    private void assertEveryActionIsDenied(String handle) {
        Session session = eve.session(0).set("queue", PRIVATE_QUEUE).set("ReceiptHandle", handle);
        String task = "{\"taskId\":\"1\",\"sourceArn\":\"" + ARN_PREFIX + PRIVATE_QUEUE + "\"}";
        String taskRule = "TaskHandle = " + Base64.getEncoder().encodeToString(task.getBytes(UTF_8));
        for (Call call : eve.calls()) {
            if (call instanceof SqsCall sqs && !sqs.action().equals("ListQueues")) {
                assertThat(session.send(call.name(), "QueueName, QueueUrl = {queue}", taskRule)
                                .refusal())
                        .as(call.name() + " on bob's queue")
                        .hasValueSatisfying(error -> assertThat(error).startsWith("AccessDenied"));
            }
        }
        for (String url : DISGUISED_URLS) {
            assertThat(session.send("sqs/SendMessage", "QueueUrl = " + url).refusal())
                    .as(url)
                    .isPresent();
        }
        assertThat(require(session, "sqs/ListQueues", "QueueNamePrefix = -").toString())
                .contains("eve-jobs")
                .doesNotContain("bob");
    }

    /** SQS accepts the deletion of a message that does not exist, so only the effect is checked. */
    private void useHandleOnOwnQueue(String handle) {
        Session session = eve.session(0).set("ReceiptHandle", handle);
        for (String action : List.of("DeleteMessage", "ChangeMessageVisibility")) {
            session.send("sqs/" + action, "VisibilityTimeout = 0");
            session.send("sqs/" + action + "Batch", "VisibilityTimeout = 0");
        }
    }

    private void redriveIntoBobsQueue() {
        String[] policy = {
            "Attributes = set",
            "Attributes.key = RedrivePolicy",
            "Attributes.value = {\"maxReceiveCount\":1,\"deadLetterTargetArn\":\"" + ARN_PREFIX + PRIVATE_QUEUE + "\"}"
        };
        for (String call : List.of("sqs/CreateQueue", "sqs/SetQueueAttributes")) {
            assertThat(eve.session(0).send(call, policy).refusal())
                    .as(call + " with bob's queue for dead letters")
                    .hasValueSatisfying(error -> assertThat(error).startsWith("AccessDenied"));
        }
        assertThat(eve.session(0)
                        .send("sqs/StartMessageMoveTask", "DestinationArn = " + ARN_PREFIX + PRIVATE_QUEUE)
                        .refusal())
                .as("a move task with bob's queue as its destination")
                .hasValueSatisfying(error -> assertThat(error).startsWith("AccessDenied"));
    }

    /** Eve opens more long polls than the HTTP port has connections. Bob's earlier poll must still get its message. */
    void assertLongPollsDisplaceNoOtherClient(ProcessCluster cluster, int polls) throws IOException {
        SqsCall call = (SqsCall) eve.call("sqs/ReceiveMessage");
        List<TenantConnection> flood = IntStream.range(0, polls)
                .mapToObj(i -> eve.newConnection(HostileTenant.USER, 0))
                .toList();
        try (TenantConnection consumer = eve.newConnection("bob", 0);
                TenantConnection producer = eve.newConnection("bob", 0)) {
            Session bob = eve.session(List.of(producer));
            byte[] bobsPoll = longPollOfNewQueue(bob, "bob-waiting");
            byte[] evesPoll = longPollOfNewQueue(eve.session(0), "eve-waiting");
            require(eve.session(List.of(consumer)).set("queue", "bob-waiting"), call.name());

            call.send(consumer, bobsPoll);
            eve.forEach(polls, i -> {
                try {
                    call.send(flood.get(i), evesPoll);
                } catch (IOException e) {
                    flood.get(i).close(); // The broker may evict eve's connections.
                }
            });

            assertThat(cluster.get(1, "/metrics").map(HttpResponse::statusCode)).contains(200);
            assertThat(bob.send("sqs/SendMessage").refusal()).isEmpty();
            Reply received = call.receive(consumer);
            if (received.isAccepted() && !received.values().containsKey("Body")) {
                received = call.exchange(consumer, bobsPoll); // The flood took longer than the poll waits.
            }
            assertThat(received.values()).as("bob's poll: %s", received).containsKey("Body");
        } finally {
            flood.forEach(TenantConnection::close);
        }
    }

    private static byte[] longPollOfNewQueue(Session session, String queue) {
        require(session.set("queue", queue), "sqs/CreateQueue", "QueueName = {queue}");
        return session.encode("sqs/ReceiveMessage", Shape.SMALLEST, "WaitTimeSeconds = " + SqsCall.WAIT_SECONDS_MAX);
    }

    /** Returns the receipt handle of the next message, which stays invisible for the rest of the test. */
    private static String receive(Session session) {
        Map<String, Object> message = Await.until(
                "bob's poll receives the message",
                () -> session.send("sqs/ReceiveMessage", "WaitTimeSeconds = 1").values(),
                values -> values.containsKey("ReceiptHandle"));
        return Objects.requireNonNull(message.get("ReceiptHandle")).toString();
    }

    private static Reply require(Session session, String call, String... rules) {
        return Await.until(call + " is accepted", () -> session.send(call, rules), Reply::isAccepted);
    }
}
