package io.millrace.broker.listener.sqs.differential;

import static io.millrace.broker.listener.sqs.differential.SqsSide.map;

import io.millrace.testing.Await;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import software.amazon.awssdk.core.SdkBytes;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.ChangeMessageVisibilityBatchRequestEntry;
import software.amazon.awssdk.services.sqs.model.DeleteMessageBatchRequestEntry;
import software.amazon.awssdk.services.sqs.model.Message;
import software.amazon.awssdk.services.sqs.model.MessageAttributeValue;
import software.amazon.awssdk.services.sqs.model.MessageSystemAttributeValue;
import software.amazon.awssdk.services.sqs.model.ReceiveMessageRequest;
import software.amazon.awssdk.services.sqs.model.SendMessageBatchRequestEntry;
import software.amazon.awssdk.services.sqs.model.SendMessageRequest;

/** The scripted scenarios. Each has its own queues, and no visibility timeout ends unless the scenario waits for it. */
final class SqsScenarios {
    private static final String[] LONG_VISIBILITY = {"VisibilityTimeout", "3600"};
    private static final int MIB = 1 << 20;

    private final SqsSide side;
    private final SqsClient sqs;

    SqsScenarios(SqsSide side) {
        this.side = side;
        this.sqs = side.sqs;
    }

    void queues() {
        side.check("create", () -> side.create("q-a"));
        side.check("create again", () -> side.create("q-a"));
        side.check("create again with a default", () -> side.create("q-a", "VisibilityTimeout", "30"));
        side.check("create again with another value", () -> side.create("q-a", "VisibilityTimeout", "31"));
        for (String name : List.of("", "a b", "a.b", "ä", "x".repeat(80), "x".repeat(81), "Q-A", "plain.fifo")) {
            String label = name.length() < 80 ? name : name.length() + " characters";
            side.check("create '" + label + "'", () -> side.create(name));
        }
        side.check("create FIFO without the suffix", () -> side.create("no-suffix", "FifoQueue", "true"));
        side.check("create with an unknown attribute", () -> side.create("unknown", "Colour", "red"));
        side.check("create standard with deduplication", () -> side.create("std", "ContentBasedDeduplication", "true"));

        String url = side.create("q-b");
        side.check("URL", () -> sqs.getQueueUrl(it -> it.queueName("q-a")));
        side.check(
                "list",
                () -> sqs.listQueues(it -> it.queueNamePrefix("q-")).queueUrls().stream()
                        .sorted()
                        .toList());
        side.check("list nothing", () -> sqs.listQueues(it -> it.queueNamePrefix("nothing")));
        side.check(
                "list one",
                () -> sqs.listQueues(it -> it.queueNamePrefix("q-").maxResults(1))
                        .queueUrls()
                        .size());

        side.send(url, "old");
        side.check("delete", () -> sqs.deleteQueue(it -> it.queueUrl(url)));
        side.check("missing: URL", () -> sqs.getQueueUrl(it -> it.queueName("q-b")));
        side.check("missing: delete", () -> sqs.deleteQueue(it -> it.queueUrl(url)));
        side.check("missing: purge", () -> sqs.purgeQueue(it -> it.queueUrl(url)));
        side.check("missing: attributes", () -> side.attributes(url, "All"));
        side.check("missing: tags", () -> sqs.listQueueTags(it -> it.queueUrl(url)));
        side.check("missing: receive", () -> side.receive(url, 0));
        send("missing: send", url, it -> {});
        side.check("recreated", () -> side.receive(side.create("q-b"), 0));
    }

    void attributes() {
        String url = side.create("attributes");
        side.check("defaults", () -> side.attributes(url, "All"));
        side.check("FIFO defaults", () -> side.attributes(side.create("attributes.fifo", "FifoQueue", "true"), "All"));
        side.check("no names", () -> side.attributes(url));
        side.check("unknown name", () -> side.attributes(url, "Colour"));
        for (String setting : List.of(
                "VisibilityTimeout=0,43200,43201,-1,soon",
                "DelaySeconds=900,901,-1,0",
                "ReceiveMessageWaitTimeSeconds=20,21,-1,0",
                "MessageRetentionPeriod=60,59,1209600,1209601",
                "MaximumMessageSize=1024,1023,1048576,1048577",
                "RedrivePolicy={,{}",
                "FifoQueue=true",
                "QueueArn=mine",
                "Colour=red")) {
            String name = setting.substring(0, setting.indexOf('='));
            for (String value : setting.substring(name.length() + 1).split(",", -1)) {
                side.check("set " + name + "=" + value, () -> {
                    set(url, name, value);
                    return side.attributes(url, name);
                });
            }
        }

        String tagged = sqs.createQueue(it -> it.queueName("tagged").tags(map("team", "a b", "empty", "")))
                .queueUrl();
        side.check("tag", () -> sqs.tagQueue(it -> it.queueUrl(tagged).tags(map("team", "ü=1", "Cost:/", "2"))));
        side.check("tags", () -> sqs.listQueueTags(it -> it.queueUrl(tagged)));
        side.check("untag", () -> sqs.untagQueue(it -> it.queueUrl(tagged).tagKeys("team", "absent")));
        side.check("remaining tags", () -> sqs.listQueueTags(it -> it.queueUrl(tagged)));
    }

    void messages() {
        String url = side.create("messages", LONG_VISIBILITY);
        Map<String, String> bodies = map(
                "text", "hello",
                "escapes", " \t\r\n\"\\<&> ",
                "Unicode", "é中\uD83D\uDE00\uFFFD",
                "empty", "",
                "NUL", "a\0",
                "U+FFFF", "\uFFFF",
                "256 KiB", "x".repeat(MIB / 4),
                "1 MiB", "x".repeat(MIB),
                "over 1 MiB", "x".repeat(MIB + 1));
        bodies.forEach((label, body) -> roundTrip("body " + label, url, it -> it.messageBody(body)));

        attribute(url, "a", "String", "é");
        attribute(url, "a", "String", "");
        attribute(url, "a", "String.json", "{}");
        attribute(url, "a", "Number", "-12.5");
        attribute(url, "a", "Number.java.lang.Long", "7");
        attribute(url, "a", "Number", "seven");
        attribute(url, "a", "Binary", "text");
        attribute(url, "a", "Colour", "red");
        attribute(url, "a", "", "untyped");
        for (String name : List.of("a.b-c_D", "AWS.a", "amazon.a", ".a", "a.", "a..b", "a b", "")) {
            attribute(url, name, "String", "x");
        }
        var binary = MessageAttributeValue.builder()
                .dataType("Binary.gzip")
                .binaryValue(SdkBytes.fromByteArray(new byte[] {0, -1, 10}))
                .build();
        roundTrip("binary attribute", url, it -> it.messageAttributes(Map.of("b", binary)));
        for (int count : List.of(10, 11)) {
            var many = IntStream.range(0, count).boxed().collect(Collectors.toMap(i -> "n" + i, i -> binary));
            roundTrip(count + " attributes", url, it -> it.messageAttributes(many));
        }
        var trace = MessageSystemAttributeValue.builder()
                .dataType("String")
                .stringValue("Root=1-5759e988-bd862e3fe1be46a994272793")
                .build();
        roundTrip("trace", url, it -> it.messageSystemAttributesWithStrings(Map.of("AWSTraceHeader", trace)));
        roundTrip("group in a standard queue", url, it -> it.messageGroupId("tenant"));
        roundTrip("deduplication in a standard queue", url, it -> it.messageDeduplicationId("d"));
        for (int delay : List.of(-1, 900, 901)) {
            roundTrip("delay " + delay, url, it -> it.delaySeconds(delay));
        }
    }

    void receiving() {
        String url = side.create("receiving", LONG_VISIBILITY);
        receive("0 messages", url, it -> it.maxNumberOfMessages(0));
        receive("11 messages", url, it -> it.maxNumberOfMessages(11));
        receive("wait -1", url, it -> it.waitTimeSeconds(-1));
        receive("wait 21", url, it -> it.waitTimeSeconds(21));
        receive("visibility -1", url, it -> it.visibilityTimeout(-1));
        receive("visibility 43201", url, it -> it.visibilityTimeout(43_201));

        var value = MessageAttributeValue.builder()
                .dataType("String")
                .stringValue("x")
                .build();
        send("send", url, it -> it.messageAttributes(Map.of("a.one", value, "a.two", value, "b", value)));
        receive("no attributes", url, it -> it.visibilityTimeout(0));
        for (String names : List.of("b", "a.*", ".*", "other")) {
            receive(
                    "attributes " + names,
                    url,
                    it -> it.visibilityTimeout(0).waitTimeSeconds(20).messageAttributeNames(names));
        }
        receive(
                "one system attribute",
                url,
                it -> it.visibilityTimeout(1)
                        .waitTimeSeconds(20)
                        .messageSystemAttributeNamesWithStrings("ApproximateReceiveCount"));
        List<Message> expired = side.receive(url, 20);
        side.check("after the visibility timeout", () -> expired);

        String old = expired.get(0).receiptHandle();
        changeVisibility("change to 43201", url, old, 43_201);
        changeVisibility("change to -1", url, old, -1);
        changeVisibility("change with a malformed handle", url, "malformed", 1);
        changeVisibility("change to 0", url, old, 0);
        changeVisibility("release a visible message", url, old, 0);
        String current = side.receive(url, 20).get(0).receiptHandle();
        delete("delete with a malformed handle", url, "malformed");
        delete("delete in another queue", side.create("receiving-other"), current);
        delete("delete", url, current);
        delete("delete again", url, current);
        delete("delete with an old handle", url, old);
        changeVisibility("release a deleted message", url, current, 0);
        changeVisibility("change a deleted message", url, current, 60);
        side.check("empty", () -> side.receive(url, 0));

        send("send with a delay", url, it -> it.delaySeconds(1));
        side.check("after the delay", () -> side.receive(url, 20));
        set(url, "DelaySeconds", "900");
        side.send(url, "the queue's delay");
        send("send without the queue's delay", url, it -> it.delaySeconds(0));
        side.check("not delayed", () -> side.receiveAll(url));
    }

    void batches() {
        String url = side.create("batches", LONG_VISIBILITY);
        sendBatch("no entries", url);
        sendBatch("11 entries", url, IntStream.range(0, 11).mapToObj(i -> entry("e" + i, "x")));
        sendBatch("equal ids", url, entry("a", "x"), entry("a", "y"));
        sendBatch("invalid id", url, entry("a b", "x"));
        sendBatch("long id", url, entry("a".repeat(81), "x"));
        sendBatch("too long", url, entry("a", "x".repeat(MIB / 2 + 1)), entry("b", "x".repeat(MIB / 2)));
        side.receiveAll(url);
        sendBatch("one invalid body", url, entry("a", "x"), entry("b", "\0"));
        sendBatch("one invalid delay", url, entry("a", "y"), entry("b", "z").delaySeconds(-1));
        side.check("valid entries", () -> bodies(side.receiveAll(url)));

        side.send(url, "first");
        String handle = side.receive(url, 20).get(0).receiptHandle();
        var change = ChangeMessageVisibilityBatchRequestEntry.builder().visibilityTimeout(600);
        side.check(
                "change",
                () -> sqs.changeMessageVisibilityBatch(it -> it.queueUrl(url)
                        .entries(
                                change.id("a").receiptHandle(handle).build(),
                                change.id("b").receiptHandle("malformed").build())));
        side.check(
                "change nothing",
                () -> sqs.changeMessageVisibilityBatch(it -> it.queueUrl(url).entries(List.of())));
        var delete = DeleteMessageBatchRequestEntry.builder();
        var valid = delete.id("a").receiptHandle(handle).build();
        var invalid = delete.id("b").receiptHandle("malformed").build();
        side.check(
                "delete equal ids",
                () -> sqs.deleteMessageBatch(it -> it.queueUrl(url).entries(invalid, invalid)));
        side.check("delete", () -> sqs.deleteMessageBatch(it -> it.queueUrl(url).entries(valid, invalid)));
    }

    void fifoParameters() {
        String url = side.create("fifo.fifo", "FifoQueue", "true", "VisibilityTimeout", "3600");
        send("no group", url, it -> it.messageDeduplicationId("d"));
        send("no deduplication id", url, it -> it.messageGroupId("g"));
        for (String id : List.of("", "a b", "é", "x".repeat(129))) {
            String label = id.length() > 128 ? "of 129 characters" : "'" + id + "'";
            send("group " + label, url, it -> it.messageGroupId(id).messageDeduplicationId("d" + id.length()));
            send(
                    "deduplication id " + label,
                    url,
                    it -> it.messageGroupId("g" + id.length()).messageDeduplicationId(id));
        }
        send(
                "delay",
                url,
                it -> it.messageGroupId("g").messageDeduplicationId("delay").delaySeconds(900));
        sqs.purgeQueue(it -> it.queueUrl(url));

        roundTrip("explicit id", url, it -> it.messageGroupId("g").messageDeduplicationId("!~"));
        roundTrip(
                "duplicate of a deleted message",
                url,
                it -> it.messageGroupId("g").messageDeduplicationId("!~"));
        side.check("enable deduplication by content", () -> {
            set(url, "ContentBasedDeduplication", "true");
            return side.attributes(url, "ContentBasedDeduplication");
        });
    }

    void fifoOrder() {
        String url = side.create(
                "order.fifo", "FifoQueue", "true", "ContentBasedDeduplication", "true", "VisibilityTimeout", "3600");
        roundTrip("id from the content", url, it -> it.messageGroupId("g").messageBody("content"));
        roundTrip(
                "duplicate content in another group",
                url,
                it -> it.messageGroupId("h").messageBody("content"));

        sendBatch(
                "batch",
                url,
                Stream.of("a1", "b2", "c2", "d3")
                        .map(id -> entry(id, id.substring(1)).messageGroupId("g")));
        List<Message> run = side.receiveAll(url);
        side.check("order", () -> run.stream().map(Message::body).toList());
        send("behind messages in flight", url, it -> it.messageGroupId("g").messageBody("4"));
        side.check("blocked", () -> side.receive(url, 0));
        run.forEach(message -> sqs.deleteMessage(it -> it.queueUrl(url).receiptHandle(message.receiptHandle())));
        send("second of a run", url, it -> it.messageGroupId("g").messageBody("5"));
        List<Message> next = side.receive(url, 20);
        side.check("unblocked", () -> next);
        changeVisibility("release the first of a run", url, next.get(0).receiptHandle(), 0);
        side.check("while the second is in flight", () -> bodies(side.receive(url, 0)));
    }

    void deadLetters() {
        String dead = side.create("dead", LONG_VISIBILITY);
        String arn = side.attributes(dead, "QueueArn").get("QueueArn");
        side.check("missing target", () -> side.create("orphan", "RedrivePolicy", policy(arn + "-missing", "2")));
        side.check("count 0", () -> side.create("never", "RedrivePolicy", policy(arn, "0")));
        side.check("count as text", () -> side.create("text", "RedrivePolicy", policy(arn, "\"2\"")));
        side.check(
                "standard target of a FIFO queue",
                () -> side.create("mixed.fifo", "FifoQueue", "true", "RedrivePolicy", policy(arn, "2")));

        String url = side.create("source", "RedrivePolicy", policy(arn, "2"), "VisibilityTimeout", "3600");
        side.check("policy", () -> side.attributes(url, "RedrivePolicy"));
        side.check(
                "is a source",
                () -> sqs.listDeadLetterSourceQueues(it -> it.queueUrl(dead)).queueUrls().stream()
                        .anyMatch(source -> source.endsWith("/source")));
        var value = MessageAttributeValue.builder()
                .dataType("Number")
                .stringValue("1")
                .build();
        String id = sqs.sendMessage(it -> it.queueUrl(url).messageBody("poison").messageAttributes(Map.of("n", value)))
                .messageId();
        for (int delivery = 1; delivery <= 2; delivery++) {
            changeVisibility(
                    "release " + delivery, url, side.receive(url, 20).get(0).receiptHandle(), 0);
        }
        side.check("no third delivery", () -> side.receive(url, 0));
        List<Message> moved = Await.until("the dead letter", () -> side.receive(dead, 1), all -> !all.isEmpty());
        side.check("dead letter", () -> moved);
        side.check("keeps its id", () -> moved.get(0).messageId().equals(id));
        side.check("remove the policy", () -> {
            set(url, "RedrivePolicy", "");
            return side.attributes(url, "RedrivePolicy");
        });
    }

    private static String policy(String arn, String count) {
        return "{\"deadLetterTargetArn\":\"" + arn + "\",\"maxReceiveCount\":" + count + "}";
    }

    private void set(String url, String name, String value) {
        sqs.setQueueAttributes(it -> it.queueUrl(url).attributesWithStrings(map(name, value)));
    }

    private void send(String label, String url, Consumer<SendMessageRequest.Builder> request) {
        side.check(
                label,
                () -> sqs.sendMessage(it -> request.accept(it.queueUrl(url).messageBody("body"))));
    }

    /** Sends a message, and then receives and deletes what is visible. */
    private void roundTrip(String label, String url, Consumer<SendMessageRequest.Builder> request) {
        side.check(label, () -> {
            var sent = sqs.sendMessage(it -> request.accept(it.queueUrl(url).messageBody("body")));
            List<Message> received = side.receive(url, 0);
            received.forEach(
                    message -> sqs.deleteMessage(it -> it.queueUrl(url).receiptHandle(message.receiptHandle())));
            return Map.of("sent", sent, "received", received);
        });
    }

    private void attribute(String url, String name, String type, String text) {
        var value =
                MessageAttributeValue.builder().dataType(type).stringValue(text).build();
        roundTrip(
                "attribute '" + name + "' " + type + " '" + text + "'",
                url,
                it -> it.messageAttributes(Map.of(name, value)));
    }

    private void receive(String label, String url, Consumer<ReceiveMessageRequest.Builder> request) {
        side.check(label, () -> sqs.receiveMessage(it -> request.accept(it.queueUrl(url))));
    }

    private void changeVisibility(String label, String url, String handle, int seconds) {
        side.check(
                label,
                () -> sqs.changeMessageVisibility(
                        it -> it.queueUrl(url).receiptHandle(handle).visibilityTimeout(seconds)));
    }

    private void delete(String label, String url, String handle) {
        side.check(label, () -> sqs.deleteMessage(it -> it.queueUrl(url).receiptHandle(handle)));
    }

    private void sendBatch(String label, String url, SendMessageBatchRequestEntry.Builder... entries) {
        sendBatch(label, url, Stream.of(entries));
    }

    private void sendBatch(String label, String url, Stream<SendMessageBatchRequestEntry.Builder> entries) {
        var built = entries.map(SendMessageBatchRequestEntry.Builder::build).toList();
        side.check(label, () -> sqs.sendMessageBatch(it -> it.queueUrl(url).entries(built)));
    }

    private static SendMessageBatchRequestEntry.Builder entry(String id, String body) {
        return SendMessageBatchRequestEntry.builder().id(id).messageBody(body);
    }

    private static List<String> bodies(List<Message> messages) {
        return messages.stream().map(Message::body).sorted().toList();
    }
}
