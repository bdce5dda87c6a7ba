package io.millrace.broker.listener.sqs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.millrace.protocol.v1.DeadLetter;
import io.millrace.protocol.v1.DeleteRecordsRequest;
import io.millrace.protocol.v1.GetDeadLetterRequest;
import io.millrace.protocol.v1.ListDeadLettersRequest;
import io.millrace.protocol.v1.MessageTrace;
import io.millrace.protocol.v1.PurgeDeadLettersRequest;
import io.millrace.protocol.v1.QueueServiceGrpc;
import io.millrace.protocol.v1.Record;
import io.millrace.protocol.v1.RedriveDeadLetterRequest;
import io.millrace.protocol.v1.RedriveDeadLettersRequest;
import io.millrace.protocol.v1.RegisterSchemaRequest;
import io.millrace.protocol.v1.SchemaDefinition;
import io.millrace.protocol.v1.SchemaServiceGrpc;
import io.millrace.protocol.v1.ShareMessage.State;
import io.millrace.protocol.v1.TraceMessageRequest;
import io.millrace.protocol.v1.TraceServiceGrpc;
import io.millrace.testing.Await;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.services.sqs.model.ListMessageMoveTasksResultEntry;
import software.amazon.awssdk.services.sqs.model.Message;
import software.amazon.awssdk.services.sqs.model.MessageAttributeValue;
import software.amazon.awssdk.services.sqs.model.MessageSystemAttributeName;
import software.amazon.awssdk.services.sqs.model.QueueAttributeName;

/** Tests the dead letters of queues with a RedrivePolicy: their list, their redrives, move tasks and traces. */
@Tag("slow")
class RedriveTest extends SqsTestBase {
    private final QueueServiceGrpc.QueueServiceBlockingStub queues = QueueServiceGrpc.newBlockingStub(broker.channel());

    @Test
    void lettersOfQueuesThatShareADeadLetterQueueAreListedAndRedrivenSeparately() {
        create("shared", "");
        create("photos", "shared");
        create("videos", "shared");
        List<String> ids = fail("photos", "p0", "p1");
        fail("videos", "v0");
        fail("photos", "p2", "p3");

        assertThat(letters("photos")).map(DeadLetter::getOriginalOffset).containsExactly(0L, 1L, 2L, 3L);
        DeadLetter second = letters("photos").get(1);
        assertThat(second.getMessageId()).isEqualTo(ids.get(1));
        assertThat(second.getDeliveryCount()).isEqualTo(1);
        assertThat(second.getLastConsumer()).isEqualTo("127.0.0.1");
        var show = GetDeadLetterRequest.newBuilder().setTopic("photos").setOffset(1);
        assertThat(queues.getDeadLetter(show.build()).getRecord().getValue().toStringUtf8())
                .isEqualTo("p1");

        redriveOne("photos", 1);
        assertThatThrownBy(() -> redriveOne("photos", 1)).hasMessageContaining("already redriven");
        assertThatThrownBy(() -> redriveOne("photos", 2)).hasMessageContaining("not a dead letter of this group");
        Message redriven = consume("photos", 1).getFirst();
        assertThat(redriven.body()).isEqualTo("p1");
        assertThat(redriven.messageId()).isNotEqualTo(ids.get(1));
        assertThat(redriven.messageAttributes()).containsOnlyKeys("size");
        assertThat(redriven.attributesAsStrings())
                .containsEntry("ApproximateReceiveCount", "1")
                .doesNotContainKey("DeadLetterQueueSourceArn");

        Message held = receive("shared", 600);
        assertThat(letters("photos")).map(DeadLetter::getInFlight).containsExactly(true, false, false);
        assertThatThrownBy(() -> redriveOne("photos", 0)).hasMessageContaining("a worker of shared holds");
        delete("shared", held);
        assertThat(letters("photos")).hasSize(2);

        queues.redriveDeadLetters(RedriveDeadLettersRequest.newBuilder()
                .setGroup("photos")
                .setTopic("photos")
                .build());
        assertThat(consume("photos", 2)).map(Message::body).containsExactly("p2", "p3");
        assertThat(awaitEnd("shared").approximateNumberOfMessagesMoved()).isEqualTo(2);
        assertThat(letters("photos")).isEmpty();
        assertThat(visible("shared")).isEqualTo(1);

        queues.purgeDeadLetters(PurgeDeadLettersRequest.newBuilder()
                .setGroup("videos")
                .setTopic("videos")
                .build());
        Await.until("the letter is purged", () -> visible("shared") == 0);
        assertThat(letters("videos")).isEmpty();
        assertThat(visible("videos")).isZero();
    }

    @Test
    void moveTaskReturnsFifoMessagesInOrderDespiteTheirDeduplicationIds() {
        create("failed.fifo", "");
        create("orders.fifo", "failed.fifo");
        fail("orders.fifo", "a", "b", "c");

        for (int round = 0; round < 2; round++) {
            sqs.startMessageMoveTask(request -> request.sourceArn(SqsQueue.arn("failed.fifo")));
            ListMessageMoveTasksResultEntry task = awaitEnd("failed.fifo");
            assertThat(task.status()).isEqualTo("COMPLETED");
            assertThat(task.approximateNumberOfMessagesMoved()).isEqualTo(3);
            assertThat(task.approximateNumberOfMessagesToMove()).isEqualTo(3);
            assertThat(task.taskHandle()).isNull();
            assertThat(visible("failed.fifo")).isZero();

            List<Message> again = failNext("orders.fifo", 3);
            assertThat(again).map(Message::body).containsExactly("a", "b", "c");
            assertThat(letters("orders.fifo"))
                    .map(DeadLetter::getMessageId)
                    .isEqualTo(again.stream().map(Message::messageId).toList());
        }
        assertThat(sqs.listMessageMoveTasks(request ->
                                request.sourceArn(SqsQueue.arn("failed.fifo")).maxResults(10))
                        .results())
                .hasSize(2);
    }

    @Test
    void cancelledTaskLeavesTheOtherMessagesAndAFailedOneSaysWhy() {
        create("slow", "");
        create("mail", "slow");
        create("other", "");
        fail("mail", "0", "1", "2", "3", "4", "5", "6", "7", "8", "9");
        String source = SqsQueue.arn("slow");

        String handle = sqs.startMessageMoveTask(request -> request.sourceArn(source)
                        .destinationArn(SqsQueue.arn("other"))
                        .maxNumberOfMessagesPerSecond(1))
                .taskHandle();
        assertFails("InvalidParameterValue", () -> sqs.startMessageMoveTask(request -> request.sourceArn(source)));
        assertThat(latestTask("slow").taskHandle()).isEqualTo(handle);
        sqs.cancelMessageMoveTask(request -> request.taskHandle(handle));

        ListMessageMoveTasksResultEntry cancelled = awaitEnd("slow");
        assertThat(cancelled.status()).isEqualTo("CANCELLED");
        assertThat(cancelled.destinationArn()).isEqualTo(SqsQueue.arn("other"));
        assertThat(visible("other")).isEqualTo(cancelled.approximateNumberOfMessagesMoved());
        assertThat(visible("other") + visible("slow")).isEqualTo(10);
        assertFails("InvalidParameterValue", () -> sqs.cancelMessageMoveTask(request -> request.taskHandle(handle)));

        send("slow", "without a source");
        sqs.startMessageMoveTask(request -> request.sourceArn(source));
        assertThat(awaitEnd("slow").failureReason()).isEqualTo("CouldNotDetermineMessageSource");
        assertThat(visible("other") + visible("mail")).isEqualTo(10);
        assertThat(consume("slow", 1)).map(Message::body).containsExactly("without a source");
    }

    @Test
    void lettersThatBreakTheSchemaOfTheDestinationStay() {
        create("untyped", "");
        create("raw", "untyped");
        String typed = newTopicWith(Map.of("value.schema.validation", "payload"));
        int schemaId = SchemaServiceGrpc.newBlockingStub(broker.channel())
                .registerSchema(RegisterSchemaRequest.newBuilder()
                        .setSubject(typed + "-value")
                        .setSchema(SchemaDefinition.newBuilder()
                                .setType(SchemaDefinition.Type.JSON)
                                .setText("{\"type\":\"integer\"}"))
                        .build())
                .getId();
        ByteString prefix = ByteString.copyFrom(ByteBuffer.allocate(5).putInt(1, schemaId));
        for (String json : List.of("true", "7")) {
            var record = Record.newBuilder().setValue(prefix.concat(ByteString.copyFromUtf8(json)));
            messages.produce(records("raw", 0, record.build()));
        }
        failNext("raw", 2);

        assertOnlyTheFirstLetterStays("raw", "untyped", typed, "schema validation");
    }

    @Test
    void lettersThatAreTooLargeForTheDestinationStay() {
        create("oversized", "");
        create("scans", "oversized");
        fail("scans", "x".repeat(5_000), "small");

        String destination = newTopicWith(Map.of("max.message.bytes", "4096"));
        assertOnlyTheFirstLetterStays("scans", "oversized", destination, "limit is 4096");
    }

    private void assertOnlyTheFirstLetterStays(String queue, String deadLetters, String destination, String problem) {
        queues.redriveDeadLetters(RedriveDeadLettersRequest.newBuilder()
                .setGroup(queue)
                .setTopic(queue)
                .setDestination(destination)
                .build());
        ListMessageMoveTasksResultEntry task = awaitEnd(deadLetters);
        assertThat(task.approximateNumberOfMessagesMoved()).isEqualTo(1);
        assertThat(task.failureReason()).contains("dead letter 0:0", problem);

        var single = RedriveDeadLetterRequest.newBuilder()
                .setGroup(queue)
                .setTopic(queue)
                .setDestination(destination);
        assertThatThrownBy(() -> queues.redriveDeadLetter(single.build())).hasMessageContaining(problem);
        assertThat(letters(queue)).map(DeadLetter::getOriginalOffset).containsExactly(0L);
    }

    @Test
    void invalidMoveTasksGetTheErrorsOfSqs() {
        create("plain", "");
        create("typed.fifo", "");
        String plain = SqsQueue.arn("plain");
        String absent = SqsQueue.arn("absent");
        String invalid = "InvalidParameterValue";
        String notFound = "ResourceNotFoundException";

        assertThat(assertFails(invalid, () -> sqs.startMessageMoveTask(it -> it.sourceArn(plain))))
                .hasMessageContaining("dead-letter queue");
        create("feeder", "plain");
        assertFails(invalid, () -> sqs.startMessageMoveTask(it -> it.sourceArn("plain")));
        assertFails(
                invalid,
                () -> sqs.startMessageMoveTask(it -> it.sourceArn(plain).maxNumberOfMessagesPerSecond(501)));
        assertFails(
                invalid,
                () -> sqs.startMessageMoveTask(it -> it.sourceArn(plain).destinationArn(SqsQueue.arn("typed.fifo"))));
        assertFails(
                notFound,
                () -> sqs.startMessageMoveTask(it -> it.sourceArn(plain).destinationArn(absent)));
        assertFails(notFound, () -> sqs.listMessageMoveTasks(it -> it.sourceArn(absent)));
        assertFails(
                invalid,
                () -> sqs.listMessageMoveTasks(it -> it.sourceArn(plain).maxResults(11)));
        assertFails(invalid, () -> sqs.cancelMessageMoveTask(it -> it.taskHandle("foobared")));
        String unknown = new MoveTaskActions.Handle("no such task", plain).encode();
        assertFails(notFound, () -> sqs.cancelMessageMoveTask(it -> it.taskHandle(unknown)));
    }

    @Test
    void traceSaysWhatHappenedToAJobWithAMessageId() {
        create("lost-jobs", "");
        create("jobs", "lost-jobs");
        String done = send("jobs", "done");
        assertThat(stateOf(done)).isEqualTo(State.NOT_READ);
        consume("jobs", 1);
        String held = send("jobs", "held");
        receive("jobs", 600);
        String failed = fail("jobs", "failed").getFirst();
        String waiting = send("jobs", "waiting");
        sqs.purgeQueue(request -> request.queueUrl(urlOf("jobs")));

        assertThat(List.of(done, held, failed, waiting))
                .map(this::stateOf)
                .containsExactly(State.DONE, State.PURGED, State.DEAD_LETTERED, State.PURGED);
        assertThat(trace(failed).getShareGroups(0).getSummary())
                .contains("lost-jobs at offset 0", "threshold).", "127.0.0.1");
        redriveOne("jobs", 0);
        assertThat(stateOf(failed)).isEqualTo(State.UNKNOWN);

        admin.deleteRecords(DeleteRecordsRequest.newBuilder()
                .setTopic("jobs")
                .setBeforeOffset(4)
                .build());
        assertThat(trace(failed).getSummary()).contains("lost-jobs at offset 0", "and then redriven");
        assertThat(trace(failed).getOffset()).isEqualTo(2);
        assertThat(trace(done).getStatus()).isEqualTo(MessageTrace.Status.ID_NOT_FOUND);
    }

    @Test
    void traceOfARedrivenLetterDoesNotCallItAcknowledged() {
        create("returned", "");
        create("parcels", "returned");
        fail("parcels", "parcel");
        redriveOne("parcels", 0);
        consume("parcels", 1);

        Await.until(
                "the move has ended",
                () -> traceFirst("returned").getShareGroups(0).getState() != State.DEAD_LETTERING);
        assertThat(traceFirst("returned").getShareGroups(0).getSummary()).contains("redriven");
    }

    @Test
    void traceOfADeletedOffsetIgnoresTheLettersOfAnEarlierQueueWithTheName() {
        create("remains", "");
        create("reborn", "remains");
        fail("reborn", "old");
        var deletion = DeleteRecordsRequest.newBuilder().setTopic("reborn").setBeforeOffset(1);
        admin.deleteRecords(deletion.build());
        assertThat(traceFirst("reborn").hasDeadLetter()).isTrue();

        sqs.deleteQueue(request -> request.queueUrl(urlOf("reborn")));
        create("reborn", "remains");
        send("reborn", "new");
        consume("reborn", 1);
        admin.deleteRecords(deletion.build());

        assertThat(traceFirst("reborn").hasDeadLetter()).isFalse();
    }

    private MessageTrace traceFirst(String topic) {
        return TraceServiceGrpc.newBlockingStub(broker.channel())
                .traceMessage(TraceMessageRequest.newBuilder()
                        .setTopic(topic)
                        .setPartition(0)
                        .setOffset(0)
                        .build());
    }

    private MessageTrace trace(String messageId) {
        return TraceServiceGrpc.newBlockingStub(broker.channel())
                .traceMessage(TraceMessageRequest.newBuilder()
                        .setTopic("jobs")
                        .setMessageId(messageId)
                        .build());
    }

    private State stateOf(String messageId) {
        return trace(messageId).getShareGroups(0).getState();
    }

    /** @param deadLetterQueue gets a message after its first receive; empty for none */
    private static void create(String name, String deadLetterQueue) {
        Map<String, String> attributes = new HashMap<>(SqsQueue.isFifo(name) ? Map.of("FifoQueue", "true") : Map.of());
        if (!deadLetterQueue.isEmpty()) {
            attributes.put(
                    "RedrivePolicy",
                    "{\"maxReceiveCount\":1,\"deadLetterTargetArn\":\"" + SqsQueue.arn(deadLetterQueue) + "\"}");
        }
        sqs.createQueue(request -> request.queueName(name).attributesWithStrings(attributes));
    }

    private static String send(String queue, String body) {
        var size = MessageAttributeValue.builder().dataType("Number").stringValue("7");
        return sqs.sendMessage(request -> request.queueUrl(urlOf(queue))
                        .messageBody(body)
                        .messageAttributes(Map.of("size", size.build()))
                        .messageGroupId(SqsQueue.isFifo(queue) ? "group" : null)
                        .messageDeduplicationId(SqsQueue.isFifo(queue) ? body : null))
                .messageId();
    }

    /** Sends messages that become dead letters, and returns their ids. */
    private List<String> fail(String queue, String... bodies) {
        List<String> ids =
                List.of(bodies).stream().map(body -> send(queue, body)).toList();
        failNext(queue, bodies.length);
        return ids;
    }

    private List<Message> failNext(String queue, int count) {
        int expected = letters(queue).size() + count;
        List<Message> received = new ArrayList<>();
        while (received.size() < count) {
            received.add(receive(queue, 0));
        }
        Await.until("the dead letters are written", () -> letters(queue).size() == expected);
        return received;
    }

    private static Message receive(String queue, int visibilitySeconds) {
        return sqs.receiveMessage(request -> request.queueUrl(urlOf(queue))
                        .waitTimeSeconds(20)
                        .visibilityTimeout(visibilitySeconds)
                        .messageAttributeNames("All")
                        .messageSystemAttributeNames(MessageSystemAttributeName.ALL))
                .messages()
                .getFirst();
    }

    private static List<Message> consume(String queue, int count) {
        List<Message> received = new ArrayList<>();
        while (received.size() < count) {
            received.add(receive(queue, 600));
            delete(queue, received.getLast());
        }
        return received;
    }

    private static void delete(String queue, Message message) {
        sqs.deleteMessage(request -> request.queueUrl(urlOf(queue)).receiptHandle(message.receiptHandle()));
    }

    private static long visible(String queue) {
        QueueAttributeName name = QueueAttributeName.APPROXIMATE_NUMBER_OF_MESSAGES;
        return Long.parseLong(
                sqs.getQueueAttributes(request -> request.queueUrl(urlOf(queue)).attributeNames(name))
                        .attributes()
                        .get(name));
    }

    private List<DeadLetter> letters(String queue) {
        return queues.listDeadLetters(
                        ListDeadLettersRequest.newBuilder().setTopic(queue).build())
                .getDeadLettersList();
    }

    private void redriveOne(String queue, long offset) {
        queues.redriveDeadLetter(RedriveDeadLetterRequest.newBuilder()
                .setGroup(queue)
                .setTopic(queue)
                .setOffset(offset)
                .build());
    }

    private static ListMessageMoveTasksResultEntry latestTask(String queue) {
        return sqs.listMessageMoveTasks(request -> request.sourceArn(SqsQueue.arn(queue)))
                .results()
                .getFirst();
    }

    private static ListMessageMoveTasksResultEntry awaitEnd(String queue) {
        return Await.until(
                "the task has ended",
                () -> latestTask(queue),
                task -> !task.status().matches("RUNNING|CANCELLING"));
    }
}
