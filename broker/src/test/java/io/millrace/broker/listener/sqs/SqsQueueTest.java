package io.millrace.broker.listener.sqs;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;

import io.millrace.protocol.FifoTopics;
import io.millrace.protocol.v1.AlterShareGroupRequest;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.DeleteTopicRequest;
import io.millrace.protocol.v1.DescribeShareGroupRequest;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.PurgeShareGroupRequest;
import io.millrace.protocol.v1.QueueServiceGrpc;
import io.millrace.protocol.v1.ScheduleMessagesRequest;
import io.millrace.protocol.v1.SchedulerServiceGrpc;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.services.sqs.model.Message;
import software.amazon.awssdk.services.sqs.model.QueueNameExistsException;

/** Tests the actions that administer queues. */
@Tag("slow")
class SqsQueueTest extends SqsTestBase {
    private static final String EXISTS = "QueueAlreadyExists";
    private static final String MISSING = "AWS.SimpleQueueService.NonExistentQueue";

    private static String createQueue(String name, Map<String, String> attributes) {
        return sqs.createQueue(request -> request.queueName(name).attributesWithStrings(attributes))
                .queueUrl();
    }

    private static Map<String, String> attributes(String queue, String... names) {
        return sqs.getQueueAttributes(request -> request.queueUrl(urlOf(queue)).attributeNamesWithStrings(names))
                .attributesAsStrings();
    }

    private static void set(String queue, Map<String, String> attributes) {
        sqs.setQueueAttributes(request -> request.queueUrl(urlOf(queue)).attributesWithStrings(attributes));
    }

    private static Message receive(String url) {
        return sqs.receiveMessage(request -> request.queueUrl(url).waitTimeSeconds(20))
                .messages()
                .get(0);
    }

    /** Returns the numbers of visible, invisible and delayed messages. */
    private static List<String> counts(String queue) {
        Map<String, String> all = attributes(queue, "All");
        return Stream.of("", "NotVisible", "Delayed")
                .map(kind -> all.get("ApproximateNumberOfMessages" + kind))
                .toList();
    }

    private static Map<String, String> redriveTo(String target, Object count) {
        return Map.of(
                "RedrivePolicy",
                "{\"deadLetterTargetArn\":\"" + SqsQueue.arn(target) + "\",\"maxReceiveCount\":" + count + "}");
    }

    private static QueueServiceGrpc.QueueServiceBlockingStub groups() {
        return QueueServiceGrpc.newBlockingStub(broker.channel());
    }

    private static Map<String, String> groupSettings(String group) {
        return groups().describeShareGroup(
                        DescribeShareGroupRequest.newBuilder().setGroup(group).build())
                .getSettingsMap();
    }

    private static void configure(String group, String setting, String value) {
        groups().alterShareGroup(AlterShareGroupRequest.newBuilder()
                .setGroup(group)
                .putSettings(setting, value)
                .build());
    }

    @Test
    void queueIsATopicAndAGroupWithItsAttributes() {
        var requested = Map.of(
                "FifoQueue", "true",
                "ContentBasedDeduplication", "true",
                "VisibilityTimeout", "0",
                "DelaySeconds", "901",
                "MaximumMessageSize", "2048",
                "MessageRetentionPeriod", "60",
                "ReceiveMessageWaitTimeSeconds", "20");

        assertThat(createQueue("full.fifo", requested)).isEqualTo(urlOf("full.fifo"));

        assertThat(attributes("full.fifo", "All"))
                .containsAllEntriesOf(requested)
                .containsKey("CreatedTimestamp");
        assertThat(attributes("full.fifo", "QueueArn", "Policy"))
                .containsExactly(entry("QueueArn", "arn:aws:sqs:us-east-1:000000000000:full.fifo"));
        assertThat(attributes("full.fifo")).isEmpty();
        assertThat(topicNamed("full.fifo").getSettingsMap())
                .containsAllEntriesOf(FifoTopics.DEDUPLICATION)
                .contains(entry("retention.share.groups", "full.fifo"), entry("retention.ms", "60000"));
        assertThat(groupSettings("full.fifo")).contains(entry("ordering", "key"), entry("max.retries", "unlimited"));
    }

    @Test
    void creationIsRepeatableUnlessAnAttributeDiffers() {
        createQueue("twice", Map.of("VisibilityTimeout", "60"));
        createQueue("twice", Map.of("VisibilityTimeout", "60", "DelaySeconds", "0", "RedrivePolicy", ""));
        createQueue("twice", Map.of());

        for (String name : List.of("VisibilityTimeout", "DelaySeconds")) {
            assertThat(assertFails(EXISTS, () -> createQueue("twice", Map.of(name, "7"))))
                    .isInstanceOf(QueueNameExistsException.class)
                    .hasMessageContaining(name);
        }
        assertThat(attributes("twice", "VisibilityTimeout")).containsValue("60");
    }

    @Test
    void concurrentCreationsSucceedExactlyIfTheirAttributesHaveWon() {
        List<CompletableFuture<String>> calls = IntStream.range(0, 8)
                .mapToObj(i -> CompletableFuture.supplyAsync(
                                () -> createQueue("raced", Map.of("VisibilityTimeout", "1" + i % 2)),
                                task -> new Thread(task).start())
                        .handle((url, thrown) -> thrown == null
                                ? "1" + i % 2
                                : requireNonNull(thrown.getCause()).getClass().getSimpleName()))
                .toList();

        var outcomes = calls.stream().collect(Collectors.groupingBy(CompletableFuture::join, Collectors.counting()));

        String winner = attributes("raced", "VisibilityTimeout").getOrDefault("VisibilityTimeout", "");
        assertThat(outcomes).isEqualTo(Map.of(winner, 4L, "QueueNameExistsException", 4L));
    }

    @Test
    void retryCompletesAQueueWhoseGroupWasNotConfigured() {
        admin.createTopic(CreateTopicRequest.newBuilder()
                .setName("half")
                .setPartitions(1)
                .putSettings("sqs.created.seconds", "17")
                .build());
        configure("half", "priority", "7");

        createQueue("half", Map.of("VisibilityTimeout", "60"));

        assertThat(groupSettings("half"))
                .contains(entry("lease.ms", "60000"), entry("defaults", "sqs"), entry("priority", "7"));
    }

    @Test
    void recreatedQueueIsFresh() {
        createQueue("again", Map.of("VisibilityTimeout", "60"));
        configure("again", "paused", "true");
        admin.deleteTopic(DeleteTopicRequest.newBuilder().setName("again").build());

        createQueue("again", Map.of());
        assertThat(groupSettings("again")).contains(entry("lease.ms", "30000"), entry("paused", "false"));

        sqs.deleteQueue(request -> request.queueUrl(urlOf("again")));
        assertThat(failure(() -> groupSettings("again")).reason()).isEqualTo(ErrorReason.UNKNOWN_GROUP);
        assertFails(MISSING, () -> attributes("again", "All"));
        assertFails(MISSING, () -> sqs.deleteQueue(request -> request.queueUrl(urlOf("again"))));
    }

    @Test
    void groupThatConsumesAnotherTopicIsNeitherDeletedNorTakenOver() {
        String other = newTopic(1);
        createQueue("busy", Map.of());
        groups().purgeShareGroup(PurgeShareGroupRequest.newBuilder()
                .setGroup("busy")
                .setTopic(other)
                .build());

        sqs.deleteQueue(request -> request.queueUrl(urlOf("busy")));

        assertThat(assertFails(EXISTS, () -> createQueue("busy", Map.of()))).hasMessageContaining("other topics");
    }

    @Test
    void plainTopicIsCountedPurgedAndConfiguredButKeepsItsRetention() {
        String topic = newTopic(2);
        messages.produce(records(topic, 0, value("a"), value("b")));
        messages.produce(records(topic, 1, value("c")));
        var delayed = ScheduleMessagesRequest.newBuilder().setTopic(topic);
        delayed.addMessagesBuilder().setRecord(value("d")).setDelayMillis(3_600_000);
        SchedulerServiceGrpc.newBlockingStub(broker.channel()).scheduleMessages(delayed.build());
        createQueue(topic, Map.of());
        assertThat(counts(topic)).containsExactly("3", "0", "1");

        sqs.purgeQueue(request -> request.queueUrl(urlOf(topic)));
        messages.produce(records(topic, 1, value("e")));
        set(topic, Map.of("VisibilityTimeout", "5", "DelaySeconds", "6"));

        assertThat(counts(topic)).containsExactly("1", "0", "0");
        assertThat(attributes(topic, "VisibilityTimeout", "DelaySeconds")).containsValues("5", "6");
        assertThat(groupSettings(topic)).containsEntry("defaults", "sqs");
        assertThat(topicNamed(topic).getSettingsMap()).doesNotContainKey("retention.share.groups");
    }

    @Test
    void queueIsCountedPurgedAndDeletedWhileMessagesAreInFlight() {
        String url = createQueue("used", Map.of("VisibilityTimeout", "3600"));
        for (int delay : List.of(0, 0, 0, 900)) {
            sqs.sendMessage(request -> request.queueUrl(url).messageBody("old").delaySeconds(delay));
        }
        assertThat(receive(url).body()).isEqualTo("old");
        assertThat(counts("used")).containsExactly("2", "1", "1");

        sqs.purgeQueue(request -> request.queueUrl(url));
        assertThat(counts("used")).containsExactly("0", "0", "0");
        sqs.sendMessage(request -> request.queueUrl(url).messageBody("new"));
        assertThat(receive(url).body()).isEqualTo("new");

        sqs.sendMessage(request -> request.queueUrl(url).messageBody("later").delaySeconds(900));
        sqs.deleteQueue(request -> request.queueUrl(url));
        createQueue("used", Map.of());
        assertThat(counts("used")).containsExactly("0", "0", "0");
    }

    @Test
    void messageMovesToTheDeadLetterQueueAfterItsLastReceive() {
        String failed = createQueue("poisoned", Map.of());
        String url = createQueue("poison", redriveTo("poisoned", 2));
        set("poison", Map.of("VisibilityTimeout", "0"));
        String id = sqs.sendMessage(request -> request.queueUrl(url).messageBody("x".repeat(MIB)))
                .messageId();

        receive(url);
        receive(url);

        assertThat(receive(failed).messageId()).isEqualTo(id);
    }

    @Test
    void redrivePolicyIsSetListedAndRemoved() {
        createQueue("failed", Map.of());
        createQueue("source-a", redriveTo("failed", "\"3\""));
        createQueue("source-a", redriveTo("failed", 3));
        createQueue("source-b", Map.of());
        set("source-b", redriveTo("failed", 1));

        assertThat(attributes("source-a", "RedrivePolicy")).isEqualTo(redriveTo("failed", 3));
        assertThat(groupSettings("source-a")).contains(entry("max.retries", "2"), entry("dead.letter.headers", "true"));
        assertThat(sqs
                        .listDeadLetterSourceQueuesPaginator(
                                request -> request.queueUrl(urlOf("failed")).maxResults(1))
                        .stream()
                        .map(page -> page.queueUrls()))
                .containsExactly(List.of(urlOf("source-a")), List.of(urlOf("source-b")));

        set("source-a", Map.of("RedrivePolicy", ""));
        admin.deleteTopic(DeleteTopicRequest.newBuilder().setName("source-b").build());
        assertThat(groupSettings("source-a")).containsEntry("max.retries", "unlimited");
        assertThat(sqs.listDeadLetterSourceQueues(request -> request.queueUrl(urlOf("failed")))
                        .queueUrls())
                .isEmpty();
    }

    @Test
    void redriveAllowPolicyLimitsTheNewSourcesInEveryProtocol() {
        var byQueue = Map.of(
                "RedriveAllowPolicy",
                "{\"redrivePermission\":\"byQueue\",\"sourceQueueArns\":[\"arn:aws:sqs:eu-west-1:1:invited\"]}");
        createQueue("guarded", byQueue);
        assertThat(attributes("guarded", "RedriveAllowPolicy")).isEqualTo(byQueue);

        createQueue("invited", redriveTo("guarded", 3));
        assertThat(assertFails("InvalidParameterValue", () -> createQueue("vited", redriveTo("guarded", 3))))
                .hasMessageContaining("RedriveAllowPolicy");
        assertFails(MISSING, () -> attributes("vited", "All"));
        createQueue("vited", Map.of());
        assertFails("InvalidParameterValue", () -> set("vited", redriveTo("guarded", 3)));
        assertThat(failure(() -> configure("vited", "dead.letter.topic", "guarded"))
                        .reason())
                .isEqualTo(ErrorReason.POLICY_VIOLATION);

        set("guarded", Map.of("RedriveAllowPolicy", "{\"redrivePermission\":\"denyAll\"}"));
        set("invited", redriveTo("guarded", 4));
        set("invited", Map.of("RedrivePolicy", ""));
        assertFails("InvalidParameterValue", () -> set("invited", redriveTo("guarded", 3)));

        set("guarded", Map.of("RedriveAllowPolicy", ""));
        set("vited", redriveTo("guarded", 3));
    }

    @Test
    void invalidRequestCreatesNothing() {
        for (String name : List.of("a.b", "x".repeat(81), "__groups", "flagless.fifo")) {
            assertFails("InvalidParameterValue", () -> createQueue(name, Map.of()));
        }
        for (var policy : List.of(
                redriveTo("missing", 1),
                redriveTo(newTopic(1), 1),
                redriveTo("refused", 1),
                redriveTo("other.fifo", 1),
                redriveTo("other", 0),
                Map.of("RedrivePolicy", "["))) {
            assertThat(assertFails("InvalidParameterValue", () -> createQueue("refused", policy)))
                    .hasMessageContaining("RedrivePolicy");
        }
        assertFails("InvalidParameterValue", () -> createQueue("refused", Map.of("FifoQueue", "true")));
        Map.of(
                        "VisibilityTimeout", "43201",
                        "DelaySeconds", "soon",
                        "Policy", "{}",
                        "KmsMasterKeyId", "alias/aws/sqs",
                        "SqsManagedSseEnabled", "true")
                .forEach((name, value) ->
                        assertFails("InvalidAttributeValue", () -> createQueue("refused", Map.of(name, value))));
        for (String name : List.of("Colour", "QueueArn", "ContentBasedDeduplication")) {
            assertFails("InvalidAttributeName", () -> createQueue("refused", Map.of(name, "true")));
        }
        assertFails("InvalidAttributeName", () -> attributes("refused", "Colour"));
        assertFails(MISSING, () -> attributes("refused", "All"));
    }

    @Test
    void unsupportedAttributeMayAskForWhatMillraceDoesAnyway() {
        createQueue(
                "harmless",
                Map.of(
                        "Policy", "",
                        "KmsMasterKeyId", "",
                        "KmsDataKeyReusePeriodSeconds", "300",
                        "SqsManagedSseEnabled", "false",
                        "FifoQueue", "false",
                        "ContentBasedDeduplication", "false",
                        "RedriveAllowPolicy", "{\"redrivePermission\":\"allowAll\"}"));
    }

    @Test
    void tagsAreAddedReplacedAndRemoved() {
        String url = sqs.createQueue(request -> request.queueName("tagged").tags(Map.of("a", "1", "b", "2")))
                .queueUrl();
        sqs.tagQueue(request -> request.queueUrl(url).tags(Map.of("b", "", "größe", "x y")));
        sqs.untagQueue(request -> request.queueUrl(url).tagKeys("a", "absent"));

        var tooMany = IntStream.range(0, 49).boxed().collect(Collectors.toMap(i -> "k" + i, i -> "v"));
        for (var tags : List.of(tooMany, Map.of("aws:x", "1"), Map.of("k", "v".repeat(257)))) {
            assertFails(
                    "InvalidParameterValue",
                    () -> sqs.tagQueue(request -> request.queueUrl(url).tags(tags)));
        }
        assertThat(sqs.listQueueTags(request -> request.queueUrl(url)).tags())
                .isEqualTo(Map.of("b", "", "größe", "x y"));
    }

    /** Runs each call on a thread of its own. */
    private static void concurrently(Stream<Runnable> calls) {
        calls.map(call -> CompletableFuture.runAsync(call, task -> new Thread(task).start()))
                .toList()
                .forEach(CompletableFuture::join);
    }

    @Test
    void concurrentChangesOfTagsAllTakeEffect() {
        String url = createQueue("raced-tags", Map.of());
        List<String> keys = IntStream.range(0, 10).mapToObj(i -> "k" + i).toList();

        concurrently(keys.stream()
                .map(key -> () -> sqs.tagQueue(request -> request.queueUrl(url).tags(Map.of(key, "1", "all", key)))));
        assertThat(sqs.listQueueTags(request -> request.queueUrl(url)).tags()).hasSize(11);

        concurrently(Stream.concat(keys.stream().skip(1), Stream.of("all"))
                .map(key ->
                        () -> sqs.untagQueue(request -> request.queueUrl(url).tagKeys(key))));
        assertThat(sqs.listQueueTags(request -> request.queueUrl(url)).tags()).isEqualTo(Map.of("k0", "1"));
    }

    @Test
    void concurrentChangesOfAnIncompleteQueueAllTakeEffect() {
        createQueue("raced-target", Map.of());
        for (int round = 0; round < 5; round++) {
            String queue = newTopicWith(Map.of("sqs.created.seconds", "17"));
            configure(queue, "sqs.created.seconds", "16");

            concurrently(Stream.of(Map.of("VisibilityTimeout", "60"), redriveTo("raced-target", 3))
                    .map(change -> () -> set(queue, change)));

            assertThat(groupSettings(queue)).contains(entry("lease.ms", "60000"), entry("max.retries", "2"));
        }
    }

    @Test
    void queueKeepsTheLargestSetOfTags() {
        Map<String, String> tags = IntStream.range(10, 60)
                .boxed()
                .collect(Collectors.toMap(i -> " a=b+" + i + "k".repeat(121), i -> "=" + "v".repeat(254) + " "));

        String url = sqs.createQueue(request -> request.queueName("many-tags").tags(tags))
                .queueUrl();
        assertThat(sqs.listQueueTags(request -> request.queueUrl(url)).tags()).isEqualTo(tags);

        sqs.untagQueue(request -> request.queueUrl(url).tagKeys(tags.keySet()));
        assertThat(sqs.listQueueTags(request -> request.queueUrl(url)).tags()).isEmpty();
    }
}
