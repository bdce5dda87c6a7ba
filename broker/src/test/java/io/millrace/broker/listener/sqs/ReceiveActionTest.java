package io.millrace.broker.listener.sqs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;
import static org.assertj.core.api.Assertions.tuple;

import com.google.protobuf.ByteString;
import io.millrace.protocol.v1.AlterShareGroupRequest;
import io.millrace.protocol.v1.DescribeShareGroupRequest;
import io.millrace.protocol.v1.ListShareGroupsRequest;
import io.millrace.protocol.v1.QueueServiceGrpc;
import io.millrace.protocol.v1.Record;
import io.millrace.testing.Await;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.services.sqs.model.BatchResultErrorEntry;
import software.amazon.awssdk.services.sqs.model.ChangeMessageVisibilityBatchRequestEntry;
import software.amazon.awssdk.services.sqs.model.DeleteMessageBatchRequestEntry;
import software.amazon.awssdk.services.sqs.model.Message;
import software.amazon.awssdk.services.sqs.model.ReceiptHandleIsInvalidException;
import software.amazon.awssdk.services.sqs.model.ReceiveMessageRequest;

/** Tests receiving, deleting and changing the visibility of messages that a native producer has written. */
@Tag("slow")
class ReceiveActionTest extends SqsTestBase {
    private static final String INVALID = "InvalidParameterValue";
    private static final int HOUR_SECONDS = 3_600;

    private static List<Message> receive(String queue, Consumer<ReceiveMessageRequest.Builder> options) {
        return sqs.receiveMessage(request -> request.queueUrl(urlOf(queue))
                        .maxNumberOfMessages(10)
                        .visibilityTimeout(HOUR_SECONDS)
                        .messageSystemAttributeNamesWithStrings("All")
                        .applyMutation(options))
                .messages();
    }

    private static List<Message> receive(String queue) {
        return receive(queue, request -> request.waitTimeSeconds(20));
    }

    private static List<Message> receiveWithoutWait(String queue) {
        return receive(queue, request -> request.waitTimeSeconds(0));
    }

    private static void delete(String queue, Message message) {
        sqs.deleteMessage(request -> request.queueUrl(urlOf(queue)).receiptHandle(message.receiptHandle()));
    }

    private static void changeVisibility(String queue, Message message, int seconds) {
        sqs.changeMessageVisibility(request -> request.queueUrl(urlOf(queue))
                .receiptHandle(message.receiptHandle())
                .visibilityTimeout(seconds));
    }

    /** Returns the bodies with their receive counts, such as {@code job#1}. */
    private static List<String> deliveries(List<Message> received) {
        return received.stream()
                .map(message ->
                        message.body() + "#" + message.attributesAsStrings().get("ApproximateReceiveCount"))
                .toList();
    }

    private static void produce(String queue, Record... records) {
        messages.produce(records(queue, 0, records));
    }

    private static String queueWith(String... bodies) {
        String queue = newTopic(1);
        produce(queue, Stream.of(bodies).map(body -> value(body)).toArray(Record[]::new));
        return queue;
    }

    private static Record withHeaders(Record record, String... namesAndValues) {
        Record.Builder changed = record.toBuilder();
        for (int i = 0; i < namesAndValues.length; i += 2) {
            changed.addHeadersBuilder().setKey(namesAndValues[i]).setValue(utf8(namesAndValues[i + 1]));
        }
        return changed.build();
    }

    private static Record keyed(String key, String body) {
        return value(body).toBuilder().setKey(utf8(key)).build();
    }

    private static void configure(String group, Map<String, String> settings) {
        Map<String, String> all = new HashMap<>(settings);
        all.put("defaults", "sqs");
        QueueServiceGrpc.newBlockingStub(broker.channel())
                .alterShareGroup(AlterShareGroupRequest.newBuilder()
                        .setGroup(group)
                        .putAllSettings(all)
                        .build());
    }

    /** The first poll creates the group, in the command that starts its wait. */
    private static void awaitFirstPoll(String queue) {
        Await.until(
                "the poll waits",
                () -> QueueServiceGrpc.newBlockingStub(broker.channel())
                        .listShareGroups(ListShareGroupsRequest.getDefaultInstance())
                        .getGroupsList()
                        .stream()
                        .anyMatch(group -> group.getGroup().equals(queue)));
    }

    @Test
    void receiveWithDefaultsReturnsOneMessageWithoutAttributes() throws Exception {
        String queue = newTopic(1);
        assertThat(post("ReceiveMessage", "{'QueueUrl':'" + queue + "'}").body())
                .isEqualTo("{}");
        produce(queue, withHeaders(value("first"), "color", "red"), value("second"));

        assertThat(sqs.receiveMessage(request -> request.queueUrl(urlOf(queue))).messages())
                .extracting(Message::body, Message::hasAttributes, Message::hasMessageAttributes)
                .containsExactly(tuple("first", false, false));
    }

    @Test
    void messageWithoutAVisibilityTimeoutReturnsWithItsIdUntilItIsDeleted() {
        String queue = queueWith("job");
        Message first = receive(queue, request -> request.visibilityTimeout(0)).get(0);
        Message second = receive(queue, request -> request.visibilityTimeout(0)).get(0);

        assertThat(deliveries(List.of(first, second))).containsExactly("job#1", "job#2");
        assertThat(second.messageId()).isEqualTo(first.messageId());
        assertThat(second.attributesAsStrings())
                .containsOnlyKeys(
                        "ApproximateFirstReceiveTimestamp", "ApproximateReceiveCount", "SenderId", "SentTimestamp")
                .containsEntry(
                        "ApproximateFirstReceiveTimestamp",
                        first.attributesAsStrings().get("ApproximateFirstReceiveTimestamp"));

        delete(queue, first);
        assertThat(receiveWithoutWait(queue)).isEmpty();
        delete(queue, second);
    }

    /** Otherwise a job that takes longer than its visibility timeout would repeat for as long as a worker is idle. */
    @Test
    void earlierHandleDeletesAMessageThatIsInFlightAgain() {
        String queue = queueWith("job");
        Message first = receive(queue, request -> request.visibilityTimeout(0)).get(0);
        Message second = receive(queue).get(0);

        delete(queue, first);

        assertFails(INVALID, () -> changeVisibility(queue, second, 10));
        changeVisibility(queue, second, 0);
        assertThat(receiveWithoutWait(queue)).isEmpty();
    }

    @Test
    void visibilityCanBeExtendedShortenedAndEnded() {
        String queue = queueWith("job");
        Message first = receive(queue).get(0);
        changeVisibility(queue, first, 12 * HOUR_SECONDS);
        assertThat(receiveWithoutWait(queue)).isEmpty();

        changeVisibility(queue, first, 0);
        changeVisibility(queue, first, 0); // The retry of an SDK.
        Message second = receiveWithoutWait(queue).get(0);
        changeVisibility(queue, first, 0);
        changeVisibility(queue, first, 10);
        assertThat(receiveWithoutWait(queue)).isEmpty();

        changeVisibility(queue, second, 1);
        assertThat(deliveries(receive(queue))).containsExactly("job#3");
    }

    @Test
    void lateChangeOfTheVisibilityHidesTheMessageAgain() {
        String queue = queueWith("job");
        Message late = receive(queue, request -> request.visibilityTimeout(0)).get(0);

        changeVisibility(queue, late, HOUR_SECONDS);
        assertThat(receiveWithoutWait(queue)).isEmpty();

        changeVisibility(queue, late, 0);
        assertThat(deliveries(receive(queue))).containsExactly("job#2");
    }

    @Test
    void fifoHandleExpiresWithItsVisibilityTimeout() {
        String queue = "expiring.fifo";
        create(queue, 1, 1);
        produce(queue, keyed("a", "job"));
        Message first = receive(queue, request -> request.visibilityTimeout(0)).get(0);
        assertThat(assertFails(INVALID, () -> delete(queue, first)))
                .hasMessageContaining("The receipt handle has expired");
        assertFails(INVALID, () -> changeVisibility(queue, first, 10));

        Message second = receive(queue).get(0);
        assertFails(INVALID, () -> delete(queue, first));

        delete(queue, second);
        delete(queue, second); // The retry of an SDK.
        delete(queue, first);
        assertThat(receiveWithoutWait(queue)).isEmpty();
    }

    @Test
    void repeatedAttemptGetsTheSameFifoMessagesAndHandles() {
        String queue = "attempts.fifo";
        create(queue, 1, 1);
        produce(queue, keyed("a", "a1"), keyed("a", "a2"), keyed("b", "b1"));
        Consumer<ReceiveMessageRequest.Builder> attempt =
                request -> request.maxNumberOfMessages(2).receiveRequestAttemptId("one");
        List<Message> lost = receive(queue, attempt);

        assertThat(receive(queue, attempt)).hasSize(2).isEqualTo(lost);

        lost.forEach(message -> delete(queue, message));
        assertThat(deliveries(receive(queue, attempt))).containsExactly("b1#1");
    }

    @Test
    void fifoGroupWithARetryComesLastInItsResponse() {
        String queue = "retried.fifo";
        create(queue, 1, 1);
        produce(queue, keyed("a", "a1"), keyed("a", "a2"), keyed("b", "b1"));
        receive(queue, request -> request.maxNumberOfMessages(1).visibilityTimeout(0));

        assertThat(deliveries(receive(queue))).containsExactly("b1#1", "a1#2", "a2#1");
    }

    @Test
    void messageGroupsOfAStandardQueueTakeTurnsButTheKeysOfOtherProducersDoNot() {
        String queue = newTopic(1);
        produce(queue, keyed("a", "a1"), keyed("a", "a2"), keyed("b", "b1"));
        assertThat(deliveries(receive(queue, request -> request.maxNumberOfMessages(2))))
                .containsExactly("a1#1", "a2#1");
        receive(queue);

        for (String group : List.of("noisy", "noisy", "noisy", "noisy", "quiet")) {
            sqs.sendMessage(
                    request -> request.queueUrl(urlOf(queue)).messageBody(group).messageGroupId(group));
        }
        sqs.sendMessage(request -> request.queueUrl(urlOf(queue)).messageBody("none"));
        var describe = DescribeShareGroupRequest.newBuilder().setGroup(queue).build();
        var groups = QueueServiceGrpc.newBlockingStub(broker.channel());
        Await.until(
                "all three are scanned",
                () -> groups.describeShareGroup(describe).getLargestKeysCount() == 3
                        && groups.describeShareGroup(describe).getLargestKeysList().stream()
                                        .mapToLong(key -> key.getBacklog())
                                        .sum()
                                == 9);

        assertThat(receive(queue, request -> request.maxNumberOfMessages(3)))
                .map(Message::body)
                .containsExactlyInAnyOrder("noisy", "quiet", "none");
        assertThat(groups.describeShareGroup(describe).getExpressionFailuresList())
                .isEmpty();
    }

    @Test
    void deadLetterWithAnyHeadersCanBeSentAgain() {
        String queue = newTopic(1);
        String deadLetters = newTopicWith(Map.of("errors.deadletterqueue.group.enable", "true"));
        configure(queue, Map.of("max.retries", "0", "dead.letter.topic", deadLetters, "dead.letter.headers", "true"));
        byte[] binary = new byte[900_000]; // Its Base64 form is larger than any message.
        Record record = withHeaders(
                Record.newBuilder().setValue(ByteString.copyFrom(binary)).build(),
                "größe",
                "1",
                "AWS.x",
                "1",
                "a b",
                "1");
        for (int i = 0; i < 20; i++) {
            record = withHeaders(record, "h" + i, "value");
        }
        produce(queue, record);
        Consumer<ReceiveMessageRequest.Builder> all =
                request -> request.waitTimeSeconds(20).messageAttributeNames("All");
        receive(queue, request -> request.visibilityTimeout(0));
        Message dead = receive(deadLetters, all).get(0);

        sqs.sendMessage(request ->
                request.queueUrl(urlOf(queue)).messageBody(dead.body()).messageAttributes(dead.messageAttributes()));

        Message again = receive(queue, all).get(0);
        assertThat(again.messageAttributes()).hasSize(22).isEqualTo(dead.messageAttributes());
        assertThat(again.md5OfBody()).isEqualTo(dead.md5OfBody());
        assertThat(messages.fetch(fetch(queue, 0, 1).build()).getRecords(0).getValue())
                .isEqualTo(record.getValue());
    }

    @Test
    void longPollUsesTheWaitOfTheQueue() {
        String queue = newTopicWith(Map.of(SqsQueue.RECEIVE_WAIT_SECONDS, "20"));
        var waiting = CompletableFuture.supplyAsync(() -> receive(queue, request -> {}));
        awaitFirstPoll(queue);
        produce(queue, value("job"));

        assertThat(deliveries(waiting.join())).containsExactly("job#1");
    }

    @ParameterizedTest
    @ValueSource(ints = {HOUR_SECONDS, 0})
    void closedLongPollDoesNotSwallowAMessage(int timeoutSeconds) throws Exception {
        String queue = newTopic(1);
        URI uri = broker.httpUri("/");
        String json =
                "{\"QueueUrl\":\"" + queue + "\",\"WaitTimeSeconds\":20,\"VisibilityTimeout\":" + timeoutSeconds + "}";
        try (Socket socket = new Socket(uri.getHost(), uri.getPort())) {
            String request = "POST / HTTP/1.1\r\nHost: sqs\r\nX-Amz-Target: AmazonSQS.ReceiveMessage\r\n"
                    + "Content-Length: " + json.length() + "\r\n\r\n" + json;
            socket.getOutputStream().write(request.getBytes(StandardCharsets.UTF_8));
            awaitFirstPoll(queue);
        }
        // This call follows the close through the HTTP listener. The coordinator still has the closed poll's request.
        assertThat(receiveWithoutWait(queue)).isEmpty();
        produce(queue, value("job"));

        assertThat(deliveries(receive(queue))).containsExactly("job#1");
    }

    @Test
    void attributesAreSelectedByNameAndPrefix() {
        String queue = newTopic(1);
        produce(
                queue,
                withHeaders(value("job"), "trace.id", "1", "trace.span", "2", "color", "red", "not a name", "3"));
        Map.of(
                        List.of("All"), List.of("color", "trace.id", "trace.span"),
                        List.of(".*"), List.of("color", "trace.id", "trace.span"),
                        List.of("trace.*"), List.of("trace.id", "trace.span"),
                        List.of("color", "trace", "missing"), List.of("color"))
                .forEach((requested, expected) -> assertThat(receive(
                                        queue,
                                        request -> request.visibilityTimeout(0).messageAttributeNames(requested))
                                .get(0)
                                .messageAttributes())
                        .containsOnlyKeys(expected));
    }

    @Test
    @SuppressWarnings("deprecation") // Celery and sqs-consumer send AttributeNames.
    void bothListsOfSystemAttributesApply() {
        Message message = receive(
                        queueWith("job"),
                        request -> request.attributeNamesWithStrings("SenderId", "Policy")
                                .messageSystemAttributeNamesWithStrings("SentTimestamp"))
                .get(0);

        assertThat(message.attributesAsStrings()).containsOnlyKeys("SenderId", "SentTimestamp");
    }

    @Test
    void binaryRecordIsMarkedAsBase64AndARecordWithoutAValueIsEmpty() {
        String queue = newTopic(1);
        produce(queue, Record.newBuilder().setValue(ByteString.fromHex("00ff")).build(), Record.getDefaultInstance());
        List<Message> received = receive(queue);

        assertThat(received).extracting(Message::body).containsExactly("AP8=", "");
        assertThat(received.get(0).messageAttributes()).containsOnlyKeys(MessageCodec.ENCODING_ATTRIBUTE);
    }

    @Test
    void largeMessagesAreSpreadOverResponses() {
        String queue = newTopic(1);
        String body = "\"".repeat(700_000);
        produce(queue, value(body));
        produce(queue, value(body));

        assertThat(List.of(receive(queue), receive(queue)))
                .allMatch(received ->
                        received.size() == 1 && received.get(0).body().equals(body));
    }

    @Test
    void filterAndPrioritiesOfTheGroupApply() {
        String queue = newTopic(1);
        configure(
                queue, Map.of("filter", "headers.kind != \"spam\"", "priority", "headers.kind == \"urgent\" ? 9 : 0"));
        produce(
                queue,
                Stream.of("normal", "spam", "urgent")
                        .map(kind -> withHeaders(value(kind), "kind", kind))
                        .toArray(Record[]::new));

        assertThat(deliveries(receive(queue, request -> request.maxNumberOfMessages(1))))
                .containsExactly("urgent#1");
        assertThat(deliveries(receive(queue))).containsExactly("normal#1");
    }

    @Test
    void fifoMessageWaitsForTheEarlierMessagesOfItsGroup() {
        String queue = "ordered.fifo";
        create(queue, 1, 1);
        produce(queue, keyed("a", "a1"), keyed("a", "a2"), keyed("a", "a3"));
        List<Message> first = receive(queue, request -> request.receiveRequestAttemptId("attempt"));
        assertThat(deliveries(first)).containsExactly("a1#1", "a2#1", "a3#1");
        assertThat(first.get(1).attributesAsStrings())
                .contains(entry("MessageGroupId", "a"), entry("SequenceNumber", "10000000000000000001"))
                .containsKey("MessageDeduplicationId");

        produce(queue, keyed("a", "a4"), value("keyless"));
        delete(queue, first.get(1));
        List<Message> others = receive(queue);
        assertThat(deliveries(others)).containsExactly("keyless#1");
        assertThat(others.get(0).attributesAsStrings()).containsKey("MessageGroupId");

        changeVisibility(queue, first.get(0), 0);
        List<Message> again = receive(queue);
        assertThat(deliveries(again)).containsExactly("a1#2");
        changeVisibility(queue, first.get(2), 0);
        assertThat(receiveWithoutWait(queue)).isEmpty();

        changeVisibility(queue, again.get(0), 0);
        assertThat(deliveries(receive(queue))).containsExactly("a1#3", "a3#2", "a4#1");
    }

    @Test
    void fifoResponseIsFilledFromOneGroupSoThatEachWorkerGetsOne() {
        String queue = "ten-groups.fifo";
        create(queue, 1, 1);
        produce(
                queue,
                IntStream.range(0, 200)
                        .mapToObj(i -> keyed("g" + i % 10, "g" + i % 10 + "/" + i / 10))
                        .toArray(Record[]::new));

        for (int worker = 0; worker < 10; worker++) {
            String group = "g" + worker;
            assertThat(receiveWithoutWait(queue))
                    .map(Message::body)
                    .isEqualTo(IntStream.range(0, 10)
                            .mapToObj(i -> group + "/" + i)
                            .toList());
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 6})
    void jobsThatAlwaysFailTakeTurnsWithHealthyOnes(int badJobs) {
        String queue = queueWith(IntStream.range(0, badJobs + 20)
                .mapToObj(i -> (i < badJobs ? "bad" : "healthy") + i)
                .toArray(String[]::new));

        List<String> bodies = new ArrayList<>();
        for (int i = 0; i < 2 * (badJobs + 20); i++) {
            Message message = receive(
                            queue, request -> request.maxNumberOfMessages(1).waitTimeSeconds(20))
                    .getFirst();
            bodies.add(message.body());
            if (message.body().startsWith("bad")) {
                changeVisibility(queue, message, 0);
            } else {
                delete(queue, message);
            }
        }

        assertThat(Set.copyOf(bodies)).as("each job").hasSize(badJobs + 20);
        assertThat(bodies).filteredOn(body -> body.startsWith("bad")).hasSize(2 * badJobs + 20);
    }

    @Test
    void messageMovesToTheDeadLetterQueueAfterItsLastReceive() {
        String queue = newTopic(1);
        String deadLetters = newTopicWith(Map.of("errors.deadletterqueue.group.enable", "true"));
        configure(queue, Map.of("max.retries", "1", "dead.letter.topic", deadLetters, "dead.letter.headers", "true"));
        produce(queue, withHeaders(value("poison"), "color", "red"));
        List<Message> failed = new ArrayList<>(receive(queue, request -> request.visibilityTimeout(0)));
        failed.addAll(receive(queue, request -> request.visibilityTimeout(0)));
        assertThat(deliveries(failed)).containsExactly("poison#1", "poison#2");

        Message dead = receive(
                        deadLetters, request -> request.waitTimeSeconds(20).messageAttributeNames("All"))
                .get(0);
        assertThat(dead.body()).isEqualTo("poison");
        assertThat(dead.messageAttributes()).containsOnlyKeys("color");
        assertThat(dead.attributesAsStrings()).containsEntry("DeadLetterQueueSourceArn", SqsQueue.arn(queue));
        assertThat(receiveWithoutWait(queue)).isEmpty();
    }

    @Test
    void batchReportsEachEntryAndMaySpanSeveralReceives() {
        String queue = queueWith("a", "b", "c");
        List<Message> received = new ArrayList<>(receive(queue, request -> request.maxNumberOfMessages(1)));
        received.addAll(receive(queue));
        List<String> handles = received.stream().map(Message::receiptHandle).toList();

        var deleted = sqs.deleteMessageBatch(request -> request.queueUrl(urlOf(queue))
                .entries(
                        deletion("a", handles.get(0)),
                        deletion("bad", "nonsense"),
                        deletion("b", handles.get(1)),
                        deletion("again", handles.get(1))));
        assertThat(deleted.successful()).map(entry -> entry.id()).containsExactly("a", "b", "again");
        assertThat(deleted.failed())
                .extracting(BatchResultErrorEntry::id, BatchResultErrorEntry::code, BatchResultErrorEntry::senderFault)
                .containsExactly(tuple("bad", "ReceiptHandleIsInvalid", true));

        var changed = sqs.changeMessageVisibilityBatch(request -> request.queueUrl(urlOf(queue))
                .entries(
                        change("b", handles.get(1), 5),
                        change("long", handles.get(2), 43_201),
                        change("c", handles.get(2), 0)));
        assertThat(changed.failed())
                .extracting(BatchResultErrorEntry::id, BatchResultErrorEntry::code)
                .containsExactly(tuple("b", INVALID), tuple("long", INVALID));
        assertThat(deliveries(receive(queue))).containsExactly("c#2");
    }

    private static DeleteMessageBatchRequestEntry deletion(String id, String handle) {
        return DeleteMessageBatchRequestEntry.builder()
                .id(id)
                .receiptHandle(handle)
                .build();
    }

    private static ChangeMessageVisibilityBatchRequestEntry change(String id, String handle, int seconds) {
        return ChangeMessageVisibilityBatchRequestEntry.builder()
                .id(id)
                .receiptHandle(handle)
                .visibilityTimeout(seconds)
                .build();
    }

    @Test
    void invalidRequestsGetTheErrorsOfSqs() {
        String queue = queueWith("job");
        Message message = receive(queue).get(0);
        List.<Consumer<ReceiveMessageRequest.Builder>>of(
                        request -> request.maxNumberOfMessages(0),
                        request -> request.maxNumberOfMessages(11),
                        request -> request.waitTimeSeconds(21),
                        request -> request.visibilityTimeout(-1))
                .forEach(options -> assertFails(INVALID, () -> receive(queue, options)));

        assertFails("AWS.SimpleQueueService.NonExistentQueue", () -> receive("missing"));
        assertThat(assertFails("ReceiptHandleIsInvalid", () -> delete(newTopic(1), message)))
                .isInstanceOf(ReceiptHandleIsInvalidException.class);
        assertFails("MissingParameter", () -> sqs.deleteMessage(request -> request.queueUrl(urlOf(queue))));
        assertFails(
                "MissingParameter",
                () -> sqs.changeMessageVisibility(
                        request -> request.queueUrl(urlOf(queue)).receiptHandle(message.receiptHandle())));
        assertFails(
                "AWS.SimpleQueueService.EmptyBatchRequest",
                () -> sqs.deleteMessageBatch(request -> request.queueUrl(urlOf(queue))));
    }
}
