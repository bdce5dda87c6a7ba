package io.millrace.broker.operations;

import static org.assertj.core.api.Assertions.assertThat;
import static software.amazon.awssdk.services.sqs.model.QueueAttributeName.APPROXIMATE_NUMBER_OF_MESSAGES;
import static software.amazon.awssdk.services.sqs.model.QueueAttributeName.APPROXIMATE_NUMBER_OF_MESSAGES_NOT_VISIBLE;

import com.google.protobuf.ByteString;
import io.millrace.broker.TestBroker;
import io.millrace.broker.listener.sqs.SqsTestBase;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.AlterShareGroupRequest;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.protocol.v1.ClusterServiceGrpc;
import io.millrace.protocol.v1.CreateRouteRequest;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.DescribeTopicRequest;
import io.millrace.protocol.v1.GetHealthRequest;
import io.millrace.protocol.v1.HoldingReader;
import io.millrace.protocol.v1.ListOffsetsRequest;
import io.millrace.protocol.v1.ListOffsetsResponse;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.PurgeShareGroupRequest;
import io.millrace.protocol.v1.QueueServiceGrpc;
import io.millrace.protocol.v1.RouteRequest;
import io.millrace.protocol.v1.RouteServiceGrpc;
import io.millrace.testing.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.Message;
import software.amazon.awssdk.services.sqs.model.MessageAttributeValue;
import software.amazon.awssdk.services.sqs.model.MessageSystemAttributeName;
import software.amazon.awssdk.services.sqs.model.QueueAttributeName;

/** Tests that a job is deleted only after an acknowledgement, a dead letter, a purge or an expiry that a user chose. */
@Tag("slow")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class WhoMayDeleteTest {
    private static final long HOUR_MILLIS = 3_600_000;
    private static final Duration POLL = Duration.ofMillis(100);

    private static TestBroker broker;
    private static SqsClient sqs;
    private static Admin kafka;
    private static AdminServiceGrpc.AdminServiceBlockingStub admin;
    private static QueueServiceGrpc.QueueServiceBlockingStub queues;
    private static MessageServiceGrpc.MessageServiceBlockingStub messages;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        broker = TestBroker.start(directory, Map.of("millrace.cleanup-interval", "1 s"));
        sqs = SqsTestBase.clientOf(broker).build();
        kafka = Admin.create(kafkaConfig(Map.of()));
        admin = AdminServiceGrpc.newBlockingStub(broker.channel());
        queues = QueueServiceGrpc.newBlockingStub(broker.channel());
        messages = MessageServiceGrpc.newBlockingStub(broker.channel());

        // The health problem takes 15 checks, which pass while the other tests run.
        for (String queue : List.of("pinned", "trailed")) {
            createQueue(queue, Map.of());
            produce(queue, 1_500, now());
            var offset = new OffsetAndMetadata(queue.equals("pinned") ? 0 : 1_400);
            kafka.alterConsumerGroupOffsets(queue + "-reader", Map.of(new TopicPartition(queue, 0), offset))
                    .all()
                    .get();
            sqs.purgeQueue(it -> it.queueUrl(queue));
        }
    }

    @AfterAll
    static void stop() {
        kafka.close();
        sqs.close();
        broker.close();
    }

    @Test
    void everyStoredPositionHoldsRecordsBack() throws Exception {
        createQueue("fan", Map.of());
        createTopic("fan-copy", Map.of());
        var partition = new TopicPartition("fan", 0);
        produce("fan", 3, now());
        var routes = RouteServiceGrpc.newBlockingStub(broker.channel());
        routes.createRoute(CreateRouteRequest.newBuilder()
                .setName("copier")
                .setSourceTopic("fan")
                .setTargetTopic("fan-copy")
                .build());
        RouteRequest route = RouteRequest.newBuilder().setName("copier").build();
        routes.pauseRoute(route);
        produce("fan", 12, now());
        kafka.alterConsumerGroupOffsets("billing", Map.of(partition, new OffsetAndMetadata(6)))
                .all()
                .get();
        kafka.alterShareGroupOffsets("auditors", Map.of(partition, 9L)).all().get();

        deleteMessages("fan", 15);

        awaitLogStart("fan", 3);
        assertHeldBy("fan", HoldingReader.Kind.ROUTE, "copier");
        routes.resumeRoute(route);
        awaitLogStart("fan", 6);
        assertHeldBy("fan", HoldingReader.Kind.CONSUMER_GROUP, "billing");
        kafka.deleteConsumerGroups(List.of("billing")).all().get();
        awaitLogStart("fan", 9);
        assertHeldBy("fan", HoldingReader.Kind.SHARE_GROUP, "auditors");
        assertThat(offsets("fan-copy").getLatest()).isEqualTo(12);
    }

    @Test
    void consumerThatHasNotCommittedYetHoldsRecordsBack() {
        createQueue("uncommitted", Map.of());
        produce("uncommitted", 5, now());
        Map<String, Object> config = kafkaConfig(Map.of("group.id", "slow", "enable.auto.commit", false));
        config.put("group.protocol", "consumer");
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("uncommitted"));
            Await.until(
                    "the consumer has its partition",
                    () -> consumer.poll(POLL).isEmpty()
                            && !consumer.assignment().isEmpty());

            deleteMessages("uncommitted", 5);

            awaitTwoChecks();
            assertThat(offsets("uncommitted").getEarliest()).isZero();
        }
        awaitLogStart("uncommitted", 5);
    }

    @Test
    void kafkaDefaultsNeitherSkipTheBacklogNorDiscardFailedJobs() {
        createTopic("jobs", Map.of("retention.share.groups", "workers"));
        produce("jobs", 10, now());
        List<Long> accepted = new ArrayList<>();
        try (var worker = shareConsumer("workers", "jobs")) {
            Await.until("the backlog is delivered", () -> {
                worker.poll(POLL).forEach(job -> {
                    accepted.add(job.offset());
                    worker.acknowledge(job);
                });
                return accepted.size() == 10;
            });
            produce("jobs", 10, now());
            Await.until("all jobs are finished", () -> {
                worker.poll(POLL).forEach(job -> worker.acknowledge(job, AcknowledgeType.RELEASE));
                return offsets("jobs").getEarliest() == 20;
            });
        }
        assertThat(offsets("jobs.dlq").getLatest()).isEqualTo(10);
    }

    @Test
    void backlogThatWasSkippedBeforeTheSettingStaysUntilAPurge() {
        createTopic("late", Map.of());
        produce("late", 10, now());
        try (var worker = shareConsumer("latecomers", "late")) {
            Await.until("a later job is delivered", () -> {
                produce("late", 1, now());
                var jobs = worker.poll(POLL);
                jobs.forEach(job -> assertThat(job.offset()).isGreaterThanOrEqualTo(10));
                jobs.forEach(worker::acknowledge);
                return !jobs.isEmpty();
            });
        }

        alterTopic("late", "retention.share.groups", "latecomers");

        awaitTwoChecks();
        assertThat(offsets("late").getEarliest()).isZero();
        assertHeldBy("late", HoldingReader.Kind.SKIPPED_BY_SHARE_GROUP, "latecomers");
        queues.purgeShareGroup(PurgeShareGroupRequest.newBuilder()
                .setGroup("latecomers")
                .setTopic("late")
                .build());
        awaitLogStart("late", offsets("late").getLatest());
    }

    @Test
    void deadLetterInANamedTopicHasTheJob() {
        createQueue("failing", Map.of());
        createQueue("failed", Map.of());
        queues.alterShareGroup(AlterShareGroupRequest.newBuilder()
                .setGroup("failing")
                .putSettings("dead.letter.topic", "failed")
                .putSettings("max.retries", "0")
                .build());
        var tenant = MessageAttributeValue.builder()
                .dataType("Number")
                .stringValue("7")
                .build();
        sqs.sendMessage(it -> it.queueUrl("failing")
                .messageBody("the job")
                .messageGroupId("key")
                .messageAttributes(Map.of("tenant", tenant)));

        Message job = receive("failing", 0).getFirst();

        Message letter = receive("failed", 30).getFirst();
        assertThat(letter.body()).isEqualTo("the job");
        assertThat(letter.messageAttributes()).isEqualTo(Map.of("tenant", tenant));
        assertThat(letter.attributes()).containsEntry(MessageSystemAttributeName.MESSAGE_GROUP_ID, "key");
        assertThat(sentMillis(letter)).as("a standard queue keeps the age").isEqualTo(sentMillis(job));
    }

    @Test
    void deadLetterOfAFifoQueueStartsANewRetentionPeriod() {
        createQueue("dead.fifo", Map.of("FifoQueue", "true"));
        createQueue("steps.fifo", Map.of("FifoQueue", "true", "RedrivePolicy", redriveTo("dead.fifo")));
        long start = now();
        produce("steps.fifo", 1, start - HOUR_MILLIS);

        receive("steps.fifo", 0);

        assertThat(sentMillis(receive("dead.fifo", 30).getFirst())).isGreaterThan(start - HOUR_MILLIS);
    }

    @Test
    void expiredMessagesAreNeitherCountedNorDelivered() {
        createQueue("brief", Map.of("MessageRetentionPeriod", "3600"));
        alterTopic("brief", "message.timestamp.type", "CreateTime");
        // A recent message shares the segment, so retention cannot delete the old ones.
        produce("brief", 1, now() - 2 * HOUR_MILLIS, now());
        assertThat(counts("brief")).containsExactly(1, 0);

        assertThat(receive("brief", 600)).extracting(Message::body).containsExactly("1");
        assertThat(counts("brief")).containsExactly(0, 1);
    }

    @Test
    void jobWithAnOldTimestampGetsTheWholePeriod() {
        createQueue("replayed", Map.of("MessageRetentionPeriod", "3600"));

        produce("replayed", 1, now() - 2 * HOUR_MILLIS, now());

        assertThat(counts("replayed")).containsExactly(2, 0);
    }

    @Test
    void routesIntoAFifoQueueKeepDistinctJobsWithTheSameId() {
        var routes = RouteServiceGrpc.newBlockingStub(broker.channel());
        createQueue("merged.fifo", Map.of("FifoQueue", "true"));
        for (String source : List.of("east", "west")) {
            createQueue(source + ".fifo", Map.of("FifoQueue", "true"));
            sqs.sendMessage(it -> it.queueUrl(source + ".fifo")
                    .messageBody(source)
                    .messageGroupId(source)
                    .messageDeduplicationId("order-1"));
            routes.createRoute(CreateRouteRequest.newBuilder()
                    .setName(source)
                    .setSourceTopic(source + ".fifo")
                    .setTargetTopic("merged.fifo")
                    .setFromBeginning(true)
                    .build());
        }

        Await.untilAsserted(() -> assertThat(counts("merged.fifo")).containsExactly(2, 0));
    }

    @Test
    void shorterPeriodExpiresMessagesInEveryStateForGood() {
        createQueue("unused.fifo", Map.of("FifoQueue", "true"));
        createQueue("cut.fifo", Map.of("FifoQueue", "true", "RedrivePolicy", redriveTo("unused.fifo")));
        // The backlog of one key is in flight, tracked or in a lane.
        produce("cut.fifo", 20_000, now() - 2 * HOUR_MILLIS, now());
        List<Message> inFlight = receive("cut.fifo", 600);
        assertThat(counts("cut.fifo")).containsExactly(20_001 - inFlight.size(), inFlight.size());

        setPeriod("cut.fifo", 3_600);
        Await.untilAsserted(() -> assertThat(counts("cut.fifo")).containsExactly(1, 0));
        setPeriod("cut.fifo", 86_400);

        assertThat(counts("cut.fifo")).containsExactly(1, 0);
        assertThat(receive("cut.fifo", 600)).extracting(Message::body).containsExactly("20000");
        assertThat(offsets("unused.fifo").getLatest()).isZero();
    }

    @Test
    @Order(Integer.MAX_VALUE)
    void healthNamesOnlyTheReaderThatStaysFarBehind() {
        var cluster = ClusterServiceGrpc.newBlockingStub(broker.channel());
        Await.untilAsserted(() -> assertThat(
                        cluster.getHealth(GetHealthRequest.getDefaultInstance()).getProblemsList())
                .filteredOn(problem -> problem.getName().equals("READER_PINS_DISK"))
                .flatMap(problem -> problem.getAffectedList().stream()
                        .map(it -> it.getSubject())
                        .toList())
                .containsExactly("consumer group pinned-reader on pinned-0"));
    }

    private static void assertHeldBy(String topic, HoldingReader.Kind kind, String name) {
        var request = DescribeTopicRequest.newBuilder().setName(topic).setIncludeReaders(true);
        Await.untilAsserted(() -> assertThat(
                        admin.describeTopic(request.build()).getPartitions(0).getHeldBy())
                .extracting(HoldingReader::getKind, HoldingReader::getName)
                .containsExactly(kind, name));
    }

    /** Deleting the records of a new queue takes two checks, which also visit all other queues. */
    private static void awaitTwoChecks() {
        String canary = "canary-" + System.nanoTime();
        createQueue(canary, Map.of());
        produce(canary, 1, now());
        deleteMessages(canary, 1);
        awaitLogStart(canary, 1);
    }

    private static long now() {
        return System.currentTimeMillis();
    }

    private static long sentMillis(Message message) {
        return Long.parseLong(message.attributesAsStrings().getOrDefault("SentTimestamp", ""));
    }

    private static String redriveTo(String queue) {
        return "{\"deadLetterTargetArn\":\"arn:aws:sqs:us-east-1:000000000000:" + queue + "\",\"maxReceiveCount\":1}";
    }

    private static Map<String, Object> kafkaConfig(Map<String, Object> more) {
        Map<String, Object> config = new HashMap<>(more);
        config.put("bootstrap.servers", "127.0.0.1:" + broker.clientPort());
        return config;
    }

    private static KafkaShareConsumer<String, String> shareConsumer(String group, String topic) {
        var consumer = new KafkaShareConsumer<>(
                kafkaConfig(Map.of("group.id", group, "share.acknowledgement.mode", "explicit")),
                new StringDeserializer(),
                new StringDeserializer());
        consumer.subscribe(List.of(topic));
        return consumer;
    }

    private static void createQueue(String name, Map<String, String> attributes) {
        sqs.createQueue(it -> it.queueName(name).attributesWithStrings(attributes));
    }

    private static void setPeriod(String queue, int seconds) {
        sqs.setQueueAttributes(
                it -> it.queueUrl(queue).attributes(Map.of(QueueAttributeName.MESSAGE_RETENTION_PERIOD, "" + seconds)));
    }

    private static void createTopic(String name, Map<String, String> settings) {
        admin.createTopic(CreateTopicRequest.newBuilder()
                .setName(name)
                .setPartitions(1)
                .setReplicationFactor(1)
                .putAllSettings(settings)
                .build());
    }

    private static void alterTopic(String name, String setting, String value) {
        admin.alterTopic(AlterTopicRequest.newBuilder()
                .setName(name)
                .putSettings(setting, value)
                .build());
    }

    /** Writes one batch: {@code count} records with one timestamp, and then one with each of the others. */
    private static void produce(String topic, int count, long timestampMillis, long... others) {
        var request = ProduceRequest.newBuilder().setTopic(topic).setPartition(0);
        IntStream.range(0, count + others.length)
                .forEach(i -> request.getRecordsBuilder()
                        .addRecordsBuilder()
                        .setKey(ByteString.copyFromUtf8("key"))
                        .setValue(ByteString.copyFromUtf8("" + i))
                        .setTimestampMillis(i < count ? timestampMillis : others[i - count]));
        messages.produce(request.build());
    }

    private static List<Message> receive(String queue, int visibilitySeconds) {
        List<Message> received = new ArrayList<>();
        Await.until(
                "a message of " + queue + " arrives",
                () -> received.addAll(sqs.receiveMessage(it -> it.queueUrl(queue)
                                .maxNumberOfMessages(10)
                                .waitTimeSeconds(5)
                                .visibilityTimeout(visibilitySeconds)
                                .messageAttributeNames("All")
                                .messageSystemAttributeNames(MessageSystemAttributeName.ALL))
                        .messages()));
        return received;
    }

    private static void deleteMessages(String queue, int count) {
        for (int deleted = 0; deleted < count; ) {
            for (Message message : receive(queue, 600)) {
                sqs.deleteMessage(it -> it.queueUrl(queue).receiptHandle(message.receiptHandle()));
                deleted++;
            }
        }
    }

    /** Returns the numbers of visible messages and of those in flight. */
    private static List<Integer> counts(String queue) {
        var names = List.of(APPROXIMATE_NUMBER_OF_MESSAGES, APPROXIMATE_NUMBER_OF_MESSAGES_NOT_VISIBLE);
        var values = sqs.getQueueAttributes(it -> it.queueUrl(queue).attributeNames(names))
                .attributes();
        return names.stream().map(values::get).map(Integer::valueOf).toList();
    }

    private static ListOffsetsResponse offsets(String topic) {
        return messages.listOffsets(
                ListOffsetsRequest.newBuilder().setTopic(topic).setPartition(0).build());
    }

    private static void awaitLogStart(String topic, long expected) {
        Await.until(topic + " starts at " + expected, () -> offsets(topic).getEarliest() >= expected);
        assertThat(offsets(topic).getEarliest()).isEqualTo(expected);
    }
}
