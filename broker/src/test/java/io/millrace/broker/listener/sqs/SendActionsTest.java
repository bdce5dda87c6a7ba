package io.millrace.broker.listener.sqs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.FifoTopics;
import io.millrace.protocol.KeyPartitioner;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.ListScheduledMessagesRequest;
import io.millrace.protocol.v1.Record;
import io.millrace.protocol.v1.SchedulerServiceGrpc;
import io.millrace.testing.Await;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.core.SdkBytes;
import software.amazon.awssdk.services.sqs.model.BatchResultErrorEntry;
import software.amazon.awssdk.services.sqs.model.MessageAttributeValue;
import software.amazon.awssdk.services.sqs.model.MessageSystemAttributeNameForSends;
import software.amazon.awssdk.services.sqs.model.MessageSystemAttributeValue;
import software.amazon.awssdk.services.sqs.model.SendMessageBatchRequestEntry;
import software.amazon.awssdk.services.sqs.model.SendMessageBatchResponse;
import software.amazon.awssdk.services.sqs.model.SendMessageRequest;
import software.amazon.awssdk.services.sqs.model.SendMessageResponse;

/** Tests SendMessage and SendMessageBatch, and reads the records over gRPC. */
@Tag("slow")
class SendActionsTest extends SqsTestBase {
    private static final String INVALID = "InvalidParameterValue";

    private static SendMessageResponse send(String queue, String body, Consumer<SendMessageRequest.Builder> rest) {
        return sqs.sendMessage(
                request -> rest.accept(request.queueUrl(urlOf(queue)).messageBody(body)));
    }

    private static SendMessageBatchResponse sendBatch(String queue, SendMessageBatchRequestEntry.Builder... entries) {
        return sqs.sendMessageBatch(request -> request.queueUrl(urlOf(queue))
                .entries(Stream.of(entries).map(entry -> entry.build()).toList()));
    }

    private static SendMessageBatchRequestEntry.Builder entry(String id, String body) {
        return SendMessageBatchRequestEntry.builder().id(id).messageBody(body);
    }

    private static MessageAttributeValue attribute(String type, String value) {
        return MessageAttributeValue.builder().dataType(type).stringValue(value).build();
    }

    private static List<Record> stored(String topic, int partition) {
        return messages.fetch(fetch(topic, partition, 0).build()).getRecordsList();
    }

    private static List<String> bodies(String topic, int partition) {
        return stored(topic, partition).stream()
                .map(record -> record.getValue().toStringUtf8())
                .toList();
    }

    private static String newFifoQueue(int partitions, Map<String, String> settings) {
        String name = "queue-" + TOPICS.incrementAndGet() + ".fifo";
        var _ = admin.createTopic(CreateTopicRequest.newBuilder()
                .setName(name)
                .setPartitions(partitions)
                .setReplicationFactor(1)
                .putAllSettings(FifoTopics.DEDUPLICATION)
                .putAllSettings(settings)
                .build());
        return name;
    }

    @Test
    void messageIsAPlainRecord() throws Exception {
        String queue = newTopic(1);
        var binary = MessageAttributeValue.builder()
                .dataType("Binary.gif")
                .binaryValue(SdkBytes.fromUtf8String("\0"))
                .build();
        var trace = MessageSystemAttributeValue.builder()
                .dataType("String")
                .stringValue("Root=1")
                .build();

        SendMessageResponse sent = send(
                queue,
                "grüße 😀",
                request -> request.messageGroupId("tenant")
                        .messageAttributes(
                                Map.of("a", attribute("String", "ä"), "B", attribute("Number", "-1.5e3"), "c", binary))
                        .messageSystemAttributes(Map.of(MessageSystemAttributeNameForSends.AWS_TRACE_HEADER, trace)));

        Record record = stored(queue, 0).get(0);
        assertThat(record.getValue()).isEqualTo(utf8("grüße 😀"));
        assertThat(record.getKey()).isEqualTo(utf8("tenant"));
        assertThat(record.getHeadersList().stream()
                        .map(header -> header.getKey() + "=" + header.getValue().toStringUtf8()))
                .containsExactlyInAnyOrder(
                        "a=ä",
                        "B=-1.5e3",
                        "sqs:type:B=Number",
                        "c=\0",
                        "sqs:type:c=Binary.gif",
                        "sqs:trace-header=Root=1",
                        "sqs:message-id=" + sent.messageId());
        assertThat(sent.md5OfMessageSystemAttributes()).hasSize(32);
        assertThat(sent.sequenceNumber()).isNull();
        assertThat(broker.http("/metrics").body())
                .containsPattern("millrace_sqs_request_seconds_count\\{action=\"SendMessage\"} [1-9]");
    }

    @Test
    void traceHeaderOfTheCallAppliesToTheMessagesWithoutTheirOwn() {
        String queue = newTopic(1);
        var own = MessageSystemAttributeValue.builder()
                .dataType("String")
                .stringValue("Root=own")
                .build();
        var traced = entry("b", "b").messageSystemAttributesWithStrings(Map.of("AWSTraceHeader", own));

        var response = sqs.sendMessageBatch(request -> request.queueUrl(urlOf(queue))
                .entries(entry("a", "a").build(), traced.build())
                .overrideConfiguration(call -> call.putHeader("X-Amzn-Trace-Id", "Root=call")));
        send(
                queue,
                "c",
                request -> request.overrideConfiguration(call -> call.putHeader("X-Amzn-Trace-Id", "x".repeat(1_025))));

        assertThat(response.successful().getFirst().md5OfMessageSystemAttributes())
                .isNull();
        assertThat(sqs.receiveMessage(request -> request.queueUrl(urlOf(queue))
                                .maxNumberOfMessages(10)
                                .messageSystemAttributeNamesWithStrings("AWSTraceHeader"))
                        .messages())
                .map(message -> message.attributesAsStrings().get("AWSTraceHeader"))
                .containsExactly("Root=call", "Root=own", null);
    }

    @Test
    void invalidMessageIsRefused() {
        String queue = newTopic(1);

        assertFails("MissingParameter", () -> send(queue, "", request -> {}));
        assertFails("InvalidMessageContents", () -> send(queue, "\0", request -> {}));
        assertFails(INVALID, () -> send(queue, "x", request -> request.delaySeconds(-1)));
        assertFails(INVALID, () -> send(queue, "x", request -> request.messageDeduplicationId("id")));
        assertFails(INVALID, () -> send(queue, "x", request -> request.messageGroupId("a b")));
        Map.of(
                        "AWS.x",
                        attribute("String", "x"),
                        "sqs:sender-id",
                        attribute("String", "x"),
                        "a..b",
                        attribute("String", "x"),
                        "number",
                        attribute("Number", "x"),
                        "empty",
                        attribute("String", ""),
                        "type",
                        attribute("Text", "x"))
                .forEach((name, value) -> assertFails(
                        INVALID, () -> send(queue, "x", request -> request.messageAttributes(Map.of(name, value)))));
        assertFails("AWS.SimpleQueueService.NonExistentQueue", () -> send("missing", "x", request -> {}));
        assertThat(stored(queue, 0)).isEmpty();
    }

    @Test
    void largestMessageFitsEvenIfEveryCharacterIsEscaped() throws Exception {
        String queue = newTopicWith(Map.of("max.message.bytes", "" + SqsQueue.RECORD_BYTES_MAX));

        var response =
                post("SendMessage", "{'QueueUrl':'" + queue + "','MessageBody':'" + "\\u003c".repeat(MIB) + "'}");

        assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
        assertFails(INVALID, () -> send(queue, "x".repeat(MIB + 1), request -> {}));
        assertFails(
                "AWS.SimpleQueueService.BatchRequestTooLong",
                () -> sendBatch(queue, entry("a", "x".repeat(MIB)), entry("b", "x")));
    }

    @Test
    void invalidEntryDoesNotFailItsBatch() {
        String queue = newTopicWith(Map.of("sqs.max.message.bytes", "2000", "max.message.bytes", "1000"));

        SendMessageBatchResponse response = sendBatch(
                queue,
                entry("a", "1"),
                entry("b", "\0"),
                entry("c", "x".repeat(2001)),
                entry("d", "x".repeat(1500)),
                entry("e", "2"));

        assertThat(response.successful()).extracting(entry -> entry.id()).containsExactly("a", "e");
        assertThat(response.failed())
                .allMatch(BatchResultErrorEntry::senderFault)
                .extracting(BatchResultErrorEntry::id, BatchResultErrorEntry::code)
                .containsExactly(tuple("b", "InvalidMessageContents"), tuple("c", INVALID), tuple("d", INVALID));
        assertThat(bodies(queue, 0)).containsExactly("1", "2");
    }

    @Test
    void malformedBatchIsRefused() {
        String queue = newTopic(1);
        String prefix = "AWS.SimpleQueueService.";
        var eleven = IntStream.range(0, 11)
                .mapToObj(i -> entry("e" + i, "x"))
                .toArray(SendMessageBatchRequestEntry.Builder[]::new);

        assertFails(prefix + "EmptyBatchRequest", () -> sendBatch(queue));
        assertFails(prefix + "TooManyEntriesInBatchRequest", () -> sendBatch(queue, eleven));
        assertFails(prefix + "InvalidBatchEntryId", () -> sendBatch(queue, entry("a.b", "x")));
        assertFails(prefix + "BatchEntryIdsNotDistinct", () -> sendBatch(queue, entry("a", "x"), entry("a", "y")));
    }

    @Test
    void delayOfAMessageReplacesThatOfItsQueue() {
        String queue = newTopicWith(Map.of("sqs.delay.seconds", "86400"));

        sendBatch(
                queue,
                entry("a", "queue's"),
                entry("b", "none").delaySeconds(0),
                entry("c", "own").delaySeconds(3600));

        assertThat(bodies(queue, 0)).containsExactly("none");
        assertThat(SchedulerServiceGrpc.newBlockingStub(broker.channel())
                        .listScheduledMessages(ListScheduledMessagesRequest.newBuilder()
                                .setTopic(queue)
                                .build())
                        .getMessagesList())
                .extracting(message -> Math.round((message.getDeliverAtMillis() - System.currentTimeMillis()) / 3.6e6))
                .containsExactlyInAnyOrder(1L, 24L);
    }

    @Test
    void fifoDuplicateGetsTheResponseOfTheOriginal() {
        String queue = newFifoQueue(1, Map.of());

        SendMessageResponse first =
                send(queue, "1", request -> request.messageGroupId("g").messageDeduplicationId("a"));
        SendMessageResponse second =
                send(queue, "1", request -> request.messageGroupId("g").messageDeduplicationId("b"));
        SendMessageResponse again =
                send(queue, "2", request -> request.messageGroupId("g").messageDeduplicationId("a"));

        assertThat(bodies(queue, 0)).containsExactly("1", "1");
        assertThat(again.messageId()).isEqualTo(first.messageId()).isNotEqualTo(second.messageId());
        assertThat(again.sequenceNumber()).isEqualTo(first.sequenceNumber()).isLessThan(second.sequenceNumber());
    }

    @Test
    void fifoMessageNeedsAGroupAndAnIdButNoDelay() {
        String queue = newFifoQueue(1, Map.of());
        var _ = admin.createTopic(CreateTopicRequest.newBuilder()
                .setName("plain.fifo")
                .setPartitions(1)
                .putSettings("deduplication.window.ms", "off")
                .build());

        assertFails("MissingParameter", () -> send(queue, "x", request -> request.messageDeduplicationId("a")));
        assertFails(INVALID, () -> send(queue, "x", request -> request.messageGroupId("g")));
        assertFails(
                INVALID,
                () -> send(
                        queue,
                        "x",
                        request -> request.messageGroupId("g")
                                .messageDeduplicationId("a")
                                .delaySeconds(1)));
        assertThat(assertFails(
                        "AWS.SimpleQueueService.UnsupportedOperation",
                        () -> send(
                                "plain.fifo",
                                "x",
                                request -> request.messageGroupId("g").messageDeduplicationId("a"))))
                .hasMessageContaining("deduplication.header");
    }

    @Test
    void fifoBatchFailsAsAWholeIfAnEntryLacksAnId() {
        String queue = newFifoQueue(1, Map.of());
        var valid = entry("a", "x").messageGroupId("g").messageDeduplicationId("a");

        assertFails(INVALID, () -> sendBatch(queue, valid, entry("b", "x").messageGroupId("g")));
        assertFails(INVALID, () -> sendBatch(queue, valid, entry("b", "x").messageDeduplicationId("b")));
        assertThat(stored(queue, 0)).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"0", "1"})
    void fifoBatchKeepsTheOrderOfEachGroupAndDropsRepeatedContent(String delaySeconds) {
        String queue = newFifoQueue(2, Map.of("sqs.content.deduplication", "true", "sqs.delay.seconds", delaySeconds));
        int partitionOfA = KeyPartitioner.forKey(Bytes.utf8("a"), 2);
        String other = Stream.of("b", "c", "d", "e")
                .filter(group -> KeyPartitioner.forKey(Bytes.utf8(group), 2) != partitionOfA)
                .findFirst()
                .orElseThrow();

        SendMessageBatchResponse response = sendBatch(
                queue,
                entry("1", "z").messageGroupId("a"),
                entry("2", "y").messageGroupId(other),
                entry("3", "x").messageGroupId("a"),
                entry("4", "z").messageGroupId("a"),
                entry("5", "w").messageGroupId("a"));

        assertThat(response.successful()).hasSize(5);
        Await.until(
                "the messages are written",
                () -> bodies(queue, partitionOfA).contains("w")
                        && !bodies(queue, 1 - partitionOfA).isEmpty());
        assertThat(bodies(queue, partitionOfA)).containsExactly("z", "x", "w");
        assertThat(bodies(queue, 1 - partitionOfA)).containsExactly("y");
    }
}
