package io.millrace.broker.listener.sqs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.protocol.FifoTopics;
import io.millrace.protocol.v1.AlterShareGroupRequest;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.PurgeShareGroupRequest;
import io.millrace.protocol.v1.QueueServiceGrpc;
import io.millrace.protocol.v1.ScheduleMessagesRequest;
import io.millrace.protocol.v1.SchedulerServiceGrpc;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.services.sqs.model.Message;
import software.amazon.awssdk.services.sqs.model.SendMessageResponse;

/** Tests that a FIFO queue neither loses, repeats nor reorders the messages that are sent to it. */
@Tag("slow")
class FifoQueueTest extends SqsTestBase {
    private static String newName() {
        return "queue-" + TOPICS.incrementAndGet() + ".fifo";
    }

    private static String newQueue(Map<String, String> attributes) {
        String name = newName();
        Map<String, String> all = new HashMap<>(attributes);
        all.put("FifoQueue", "true");
        sqs.createQueue(request -> request.queueName(name).attributesWithStrings(all));
        return name;
    }

    private static String newQueueWithTarget(String deadLetterQueue) {
        return newQueue(Map.of(
                "RedrivePolicy",
                "{\"deadLetterTargetArn\":\"" + SqsQueue.arn(deadLetterQueue) + "\",\"maxReceiveCount\":1}"));
    }

    private static SendMessageResponse send(String queue, String group, String id, String body) {
        return sqs.sendMessage(request -> request.queueUrl(urlOf(queue))
                .messageGroupId(group)
                .messageDeduplicationId(id)
                .messageBody(body));
    }

    private static List<Message> receive(String queue, int messagesMax, int waitSeconds) {
        return sqs.receiveMessage(request -> request.queueUrl(urlOf(queue))
                        .maxNumberOfMessages(messagesMax)
                        .waitTimeSeconds(waitSeconds)
                        .messageSystemAttributeNamesWithStrings("All"))
                .messages();
    }

    private static List<String> visibleBodies(String queue) {
        return receive(queue, 10, 0).stream().map(Message::body).toList();
    }

    private static Message next(String queue) {
        List<Message> received = receive(queue, 1, 20);
        assertThat(received).as("a message of %s", queue).hasSize(1);
        return received.getFirst();
    }

    private static void failNext(String queue) {
        String handle = next(queue).receiptHandle();
        sqs.changeMessageVisibility(
                request -> request.queueUrl(urlOf(queue)).receiptHandle(handle).visibilityTimeout(0));
    }

    private static void setDelay(String queue, int seconds) {
        sqs.setQueueAttributes(
                request -> request.queueUrl(urlOf(queue)).attributesWithStrings(Map.of("DelaySeconds", "" + seconds)));
    }

    private static Map<String, String> attributes(String queue) {
        return sqs.getQueueAttributes(request -> request.queueUrl(urlOf(queue)).attributeNamesWithStrings("All"))
                .attributesAsStrings();
    }

    /** Returns the numbers of visible, invisible and delayed messages. */
    private static List<String> counts(String queue) {
        Map<String, String> all = attributes(queue);
        return Stream.of("", "NotVisible", "Delayed")
                .map(kind -> all.get("ApproximateNumberOfMessages" + kind))
                .toList();
    }

    private static Map<String, String> configure(String group, Map<String, String> settings) {
        return QueueServiceGrpc.newBlockingStub(broker.channel())
                .alterShareGroup(AlterShareGroupRequest.newBuilder()
                        .setGroup(group)
                        .putAllSettings(settings)
                        .build())
                .getSettingsMap();
    }

    @Test
    void deadLetterThatIsSentBackRunsAgainEachTime() {
        String deadLetters = newQueue(Map.of());
        String queue = newQueueWithTarget(deadLetters);
        String messageId = send(queue, "g", "id", "job").messageId();

        for (int failure = 0; failure < 2; failure++) {
            failNext(queue);
            Message letter = next(deadLetters);
            String id = letter.attributesAsStrings().getOrDefault("MessageDeduplicationId", "");
            assertThat(id).isEqualTo(letter.messageId()).isEqualTo(messageId);
            messageId = send(queue, "g", id, letter.body()).messageId();
            sqs.deleteMessage(request -> request.queueUrl(urlOf(deadLetters)).receiptHandle(letter.receiptHandle()));
        }

        assertThat(visibleBodies(queue)).containsExactly("job");
    }

    @Test
    void deadLettersWithOneDeduplicationIdAllArrive() {
        String deadLetters = newQueue(Map.of());
        send(deadLetters, "own", "id", "own");
        for (String name : List.of("a", "b")) {
            String queue = newQueueWithTarget(deadLetters);
            send(queue, name, "id", name);
            failNext(queue);
        }

        assertThat(List.of(next(deadLetters), next(deadLetters), next(deadLetters)))
                .extracting(Message::body)
                .containsExactlyInAnyOrder("own", "a", "b");
    }

    @Test
    void deadLetterKeepsItsIdThroughASecondDeadLetterQueue() {
        String last = newQueue(Map.of());
        String middle = newQueueWithTarget(last);
        String queue = newQueueWithTarget(middle);
        send(queue, "other", "other", "stays in flight");
        next(queue);
        String messageId = send(queue, "g", "id", "job").messageId();

        failNext(queue);
        failNext(middle);

        assertThat(next(last).messageId()).isEqualTo(messageId);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void purgeForgetsTheIdsOfThePurgedMessages(boolean overSqs) {
        String queue = newQueue(Map.of());
        send(queue, "g", "id", "purged");

        if (overSqs) {
            sqs.purgeQueue(request -> request.queueUrl(urlOf(queue)));
        } else {
            purge(queue, queue);
        }
        send(queue, "g", "id", "again");
        configure(queue + "-audit", Map.of());
        purge(queue + "-audit", queue);
        send(queue, "g", "id", "duplicate");

        assertThat(visibleBodies(queue)).containsExactly("again");
    }

    private static void purge(String group, String topic) {
        QueueServiceGrpc.newBlockingStub(broker.channel())
                .purgeShareGroup(PurgeShareGroupRequest.newBuilder()
                        .setGroup(group)
                        .setTopic(topic)
                        .build());
    }

    @Test
    void newDelayAppliesToWaitingMessagesAndKeepsTheirOrder() {
        String queue = newQueue(Map.of("DelaySeconds", "900"));
        SendMessageResponse first = send(queue, "g", "1", "first");
        SendMessageResponse duplicate = send(queue, "g", "1", "duplicate");
        assertThat(counts(queue)).containsExactly("0", "0", "1");
        assertThat(visibleBodies(queue)).isEmpty();
        assertThat(counts(queue)).containsExactly("0", "0", "1");

        setDelay(queue, 0);
        send(queue, "g", "2", "second");

        assertThat(counts(queue)).containsExactly("2", "0", "0");
        Message received = next(queue);
        assertThat(received.body()).isEqualTo("first");
        assertThat(received.messageId()).isEqualTo(first.messageId()).isEqualTo(duplicate.messageId());
        assertThat(received.attributesAsStrings()).containsEntry("SequenceNumber", first.sequenceNumber());
    }

    @Test
    void delayedMessageReachesAWaitingPollUnlessItIsPurged() {
        String queue = newQueue(Map.of("DelaySeconds", "900"));
        send(queue, "g", "1", "purged");
        sqs.purgeQueue(request -> request.queueUrl(urlOf(queue)));
        assertThat(counts(queue)).containsExactly("0", "0", "0");

        setDelay(queue, 1);
        send(queue, "g", "2", "delayed");

        assertThat(next(queue).body()).isEqualTo("delayed");
    }

    @Test
    void messageFromTheSchedulerArrivesAndAWrongTimestampHoldsNothingBack() {
        String queue = newQueue(Map.of("DelaySeconds", "1"));
        long wrongMillis = System.currentTimeMillis() + 1_800_000;
        messages.produce(records(
                queue,
                0,
                value("ahead").toBuilder().setTimestampMillis(wrongMillis).build()));
        var scheduled = ScheduleMessagesRequest.newBuilder().setTopic(queue);
        scheduled.addMessagesBuilder().setRecord(value("scheduled")).setDelayMillis(1);
        var _ = SchedulerServiceGrpc.newBlockingStub(broker.channel()).scheduleMessages(scheduled.build());

        assertThat(List.of(next(queue).body(), next(queue).body())).containsExactly("ahead", "scheduled");
    }

    @Test
    void topicAndGroupFromOtherProtocolsFormAFifoQueue() {
        String queue = newName();
        create(queue, 1, 1);

        assertThat(configure(queue, Map.of())).containsEntry("ordering", "key");
        List.of("1", "2", "1").forEach(id -> send(queue, "g", id, id));

        assertThat(next(queue).body()).isEqualTo("1");
        assertThat(visibleBodies(queue)).isEmpty();
        assertThat(counts(queue)).containsExactly("1", "1", "0");
        assertThatThrownBy(() -> configure(queue, Map.of("ordering", "none"))).hasMessageContaining("FIFO");
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "kafka"})
    void groupOfAnotherProtocolRetriesWithoutALimit(String defaults) {
        String queue = newName();
        create(queue, 1, 1);
        configure(queue, defaults.isEmpty() ? Map.of() : Map.of("defaults", defaults));
        send(queue, "g", "id", "job");

        IntStream.range(0, 17).forEach(attempt -> failNext(queue));

        assertThat(visibleBodies(queue)).containsExactly("job");
    }

    @Test
    void idIsRememberedBehindManyOthers() {
        String queue = newQueue(Map.of());
        SendMessageResponse first = send(queue, "g", "id", "first");
        for (int start = 0; start <= 100_000; start += 5_000) {
            ProduceRequest.Builder others = records(queue, 0).toBuilder();
            IntStream.range(start, start + 5_000)
                    .forEach(i -> others.getRecordsBuilder()
                            .addRecordsBuilder()
                            .addHeadersBuilder()
                            .setKey(MessageCodec.DEDUPLICATION_ID)
                            .setValue(utf8("other-" + i)));
            messages.produce(others.build());
        }

        assertThat(send(queue, "g", "id", "again").messageId()).isEqualTo(first.messageId());
    }

    @Test
    void fullWindowThrottlesNewIds() {
        String queue = newName();
        var _ = admin.createTopic(CreateTopicRequest.newBuilder()
                .setName(queue)
                .setPartitions(1)
                .setReplicationFactor(1)
                .putAllSettings(FifoTopics.DEDUPLICATION)
                .putSettings("deduplication.window.records", "2")
                .build());
        send(queue, "g", "1", "1");
        send(queue, "g", "2", "2");

        assertThat(assertFails("RequestThrottled", () -> send(queue, "g", "3", "3")))
                .hasMessageContaining("deduplication.window.records");
        send(queue, "g", "1", "duplicate");
        assertThat(visibleBodies(queue)).containsExactly("1", "2");
    }

    @Test
    void partitionsCannotBeAdded() {
        String queue = newQueue(Map.of());
        var expansion = AlterTopicRequest.newBuilder().setName(queue).setPartitions(2);

        assertThatThrownBy(() -> admin.alterTopic(expansion.build())).hasMessageContaining("FIFO");
    }

    @Test
    void scopeMessageGroupComparesIdsWithinEachMessageGroup() {
        String queue = newQueue(Map.of("DeduplicationScope", "messageGroup"));

        List.of("a", "b", "a").forEach(group -> send(queue, group, "id", group));

        assertThat(counts(queue)).containsExactly("2", "0", "0");
        assertThat(next(queue).attributesAsStrings()).containsEntry("MessageDeduplicationId", "id");
    }

    @Test
    void queueWithSeveralPartitionsComparesIdsWithinEachMessageGroup() {
        String queue = newName();
        create(queue, 2, 1);

        List.of("a", "b", "c", "a").forEach(group -> send(queue, group, "id", group));

        assertThat(attributes(queue)).containsEntry("DeduplicationScope", "messageGroup");
        assertThat(counts(queue)).containsExactly("3", "0", "0");
        assertThat(next(queue).attributesAsStrings()).containsEntry("MessageDeduplicationId", "id");
    }
}
