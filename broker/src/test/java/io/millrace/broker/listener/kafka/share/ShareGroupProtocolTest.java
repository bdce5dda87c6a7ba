package io.millrace.broker.listener.kafka.share;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.broker.TestBroker;
import io.millrace.broker.listener.kafka.KafkaTestClient;
import io.millrace.protocol.v1.AlterShareGroupRequest;
import io.millrace.protocol.v1.DeleteGroupRequest;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.QueueServiceGrpc;
import io.millrace.protocol.v1.RedriveDeadLettersRequest;
import io.millrace.protocol.v1.ResetOffsetsRequest;
import io.millrace.protocol.v1.Settlement;
import io.millrace.requests.request.ConnectionId;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.share.PollRequest;
import io.millrace.requests.share.PollResult;
import io.millrace.shaded.kafka.common.Uuid;
import io.millrace.shaded.kafka.common.message.ShareAcknowledgeRequestData;
import io.millrace.shaded.kafka.common.message.ShareAcknowledgeResponseData;
import io.millrace.shaded.kafka.common.message.ShareFetchRequestData;
import io.millrace.shaded.kafka.common.message.ShareFetchResponseData;
import io.millrace.shaded.kafka.common.message.ShareGroupHeartbeatRequestData;
import io.millrace.shaded.kafka.common.message.ShareGroupHeartbeatResponseData;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.GroupListing;
import org.apache.kafka.clients.admin.ListGroupsOptions;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.GroupIdNotFoundException;
import org.apache.kafka.common.errors.GroupNotEmptyException;
import org.apache.kafka.common.errors.InvalidConfigurationException;
import org.apache.kafka.common.errors.InvalidGroupIdException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests KIP-932 with Kafka's clients and with raw requests. Each test has a topic and a group of the same name. */
@Tag("slow")
class ShareGroupProtocolTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private static final RequestContext POLLER = RequestContext.anonymous(ConnectionId.UNKNOWN);

    private static TestBroker broker;
    private static Admin admin;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        broker = TestBroker.start(directory, Map.of());
        admin = Admin.create(KafkaTestClient.properties(broker.clientPort()));
    }

    @AfterAll
    static void stop() throws IOException {
        admin.close();
        broker.close();
    }

    /** Creates a topic and its group. The key of a message is its first letter. */
    private static Uuid fill(String name, String... messages) throws Exception {
        var id = admin.createTopics(List.of(new NewTopic(name, 1, (short) 1)))
                .topicId(name)
                .get();
        set(name, "share.auto.offset.reset", "earliest");
        Properties properties = KafkaTestClient.properties(broker.clientPort());
        properties.put("linger.ms", "60000"); // Closing sends one batch, which one poll receives.
        try (var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer())) {
            for (String message : messages) {
                var record = new ProducerRecord<>(name, 0, 1234L, message.substring(0, 1), message);
                record.headers().add("trace", new byte[] {7});
                var _ = producer.send(record);
            }
        }
        return Uuid.fromString(id.toString());
    }

    private static void set(String group, String name, String value) throws Exception {
        var change = new AlterConfigOp(new ConfigEntry(name, value), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, group), List.of(change)))
                .all()
                .get();
    }

    private static CompletableFuture<PollResult> pollWithoutSession(
            String name, long waitMillis, int leaseMillis, BooleanSupplier isCancelled) {
        var request = new PollRequest(
                name,
                name,
                10,
                1 << 20,
                waitMillis,
                OptionalInt.of(leaseMillis),
                Map.of("defaults", "sqs"),
                Optional.empty());
        var account = broker.apis().responseMemory().open(POLLER);
        return broker.apis()
                .queues()
                .shares()
                .poll(request, isCancelled, POLLER, account.newReservation())
                .whenComplete((result, thrown) -> account.close())
                .toCompletableFuture();
    }

    private static List<String> offsetsAndCounts(PollResult result) {
        return result.deliveries().stream()
                .flatMap(delivery -> delivery.leases().stream())
                .map(lease -> lease.location().offset() + "#" + lease.deliveryCount())
                .toList();
    }

    private static KafkaProducer<String, String> producerOfNewTopic(String name) throws Exception {
        admin.createTopics(List.of(new NewTopic(name, 1, (short) 1))).all().get();
        return new KafkaProducer<>(
                KafkaTestClient.properties(broker.clientPort()), new StringSerializer(), new StringSerializer());
    }

    @Test
    void pollWithoutAWaitFindsEachNewMessageAndMayAcknowledgeLate() throws Exception {
        try (var producer = producerOfNewTopic("short")) {
            for (long offset = 0; offset < 20; offset++) {
                producer.send(new ProducerRecord<>("short", "job")).get();
                PollResult result =
                        pollWithoutSession("short", 0, 0, () -> false).get();

                assertThat(offsetsAndCounts(result)).containsExactly(offset + "#1");
                Settlement deletion = Settlement.newBuilder()
                        .setTopic("short")
                        .addOffsets(offset)
                        .setDeliveryCount(1)
                        .setAction(Settlement.Action.ACKNOWLEDGE)
                        .build();
                assertThat(broker.apis()
                                .queues()
                                .shares()
                                .settle("short", result.member().memberId(), List.of(deletion), false, POLLER)
                                .toCompletableFuture()
                                .get())
                        .isEmpty();
            }
        }
        assertThat(pollWithoutSession("short", 0, 0, () -> false).get().deliveries())
                .isEmpty();

        var group = new ConfigResource(ConfigResource.Type.GROUP, "short");
        String limit = requireNonNull(
                        admin.describeConfigs(List.of(group)).all().get().get(group))
                .get("share.delivery.count.limit")
                .value();
        assertThat(limit).isEqualTo("2147483647");
        set("short", "share.delivery.count.limit", limit);
    }

    @Test
    void cancelledPollUsesNoRetryAndALongPollOutlastsTheWaitOfTheCoordinator() throws Exception {
        try (var producer = producerOfNewTopic("long")) {
            AtomicInteger checks = new AtomicInteger();
            var waiting = pollWithoutSession("long", 60_000, 3_600_000, () -> checks.incrementAndGet() < 0);
            // A poll checks for a cancellation before and after each request to the coordinator.
            Await.until("the poll sends its second request", () -> checks.get() >= 3);
            producer.send(new ProducerRecord<>("long", "first")).get();
            assertThat(offsetsAndCounts(waiting.get())).containsExactly("0#1");

            producer.send(new ProducerRecord<>("long", "second")).get();
            AtomicBoolean hasStarted = new AtomicBoolean();
            assertThat(pollWithoutSession("long", 60_000, 3_600_000, () -> hasStarted.getAndSet(true))
                            .get()
                            .deliveries())
                    .isEmpty();

            assertThat(offsetsAndCounts(pollWithoutSession("long", 20_000, 3_600_000, () -> false)
                            .get()))
                    .containsExactly("1#1");
        }
    }

    private static KafkaShareConsumer<String, String> consumer(String name, String mode) {
        Properties properties = KafkaTestClient.properties(broker.clientPort());
        properties.putAll(Map.of("group.id", name, "share.acknowledgement.mode", mode, "fetch.max.wait.ms", "20"));
        var consumer = new KafkaShareConsumer<>(properties, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(name));
        return consumer;
    }

    private static List<ConsumerRecord<String, String>> poll(
            KafkaShareConsumer<String, String> consumer, String... expected) {
        List<ConsumerRecord<String, String>> records = new ArrayList<>();
        consumer.poll(TIMEOUT).forEach(records::add);
        assertThat(records).extracting(ConsumerRecord::value).containsExactly(expected);
        return records;
    }

    private static void commit(KafkaShareConsumer<String, String> consumer) {
        assertThat(consumer.commitSync().values()).containsExactly(Optional.empty());
    }

    @Test
    void expressionsAreGroupConfigs() throws Exception {
        var group = new ConfigResource(ConfigResource.Type.GROUP, "expressions");
        Map<String, String> configs = Map.of(
                "priority",
                "headers.urgent in [\"1\", 'a=b,c'] ? 9 : 0",
                "priority.strict",
                "true",
                "fairness.key",
                "json.tenant",
                "fairness.max.leases",
                "5");
        for (var config : configs.entrySet()) {
            set(group.name(), config.getKey(), config.getValue());
        }

        assertThat(admin.describeConfigs(List.of(group)).all().get())
                .hasEntrySatisfying(
                        group,
                        found -> configs.forEach((name, value) ->
                                assertThat(found.get(name).value()).isEqualTo(value)));
    }

    @Test
    void messagesAreAcceptedRetriedRenewedAndRedriven() throws Exception {
        fill("jobs", "accept", "release", "reject");
        set("jobs", "dead.letters", "true");
        try (var consumer = consumer("jobs", "explicit")) {
            var first = poll(consumer, "accept", "release", "reject");
            assertThat(consumer.acquisitionLockTimeoutMs()).contains(30_000);
            assertThat(first.get(0).timestamp()).isEqualTo(1234);
            assertThat(first.get(0).headers().lastHeader("trace").value()).containsExactly(7);
            consumer.acknowledge(first.get(0), AcknowledgeType.ACCEPT);
            consumer.acknowledge(first.get(1), AcknowledgeType.RELEASE);
            consumer.acknowledge(first.get(2), AcknowledgeType.REJECT);
            commit(consumer);

            var retried = poll(consumer, "release").get(0);
            assertThat(retried.deliveryCount()).contains((short) 2);
            consumer.acknowledge(retried, AcknowledgeType.RENEW);
            commit(consumer);
            var renewed = poll(consumer, "release").get(0);
            assertThat(renewed.deliveryCount()).contains((short) 2);
            consumer.acknowledge(renewed);
            commit(consumer);

            Await.until("the dead letter is written", () -> startOffset("jobs") == 3);
            var _ = QueueServiceGrpc.newBlockingStub(broker.channel())
                    .redriveDeadLetters(RedriveDeadLettersRequest.newBuilder()
                            .setGroup("jobs")
                            .setTopic("jobs")
                            .build());
            var redriven = poll(consumer, "reject").get(0);
            assertThat(redriven.offset()).isEqualTo(2);
            consumer.acknowledge(redriven);
            commit(consumer);
        }
    }

    @Test
    void groupOfTheNativeApiKeepsItsDefaults() throws Exception {
        var _ = QueueServiceGrpc.newBlockingStub(broker.channel())
                .alterShareGroup(
                        AlterShareGroupRequest.newBuilder().setGroup("native").build());
        fill("native", "one");
        try (var consumer = consumer("native", "implicit")) {
            poll(consumer, "one");
        }
        var resource = new ConfigResource(ConfigResource.Type.GROUP, "native");
        assertThat(admin.describeConfigs(List.of(resource)).all().get().values())
                .flatExtracting(configs -> configs.entries())
                .extracting(entry -> entry.name() + "=" + entry.value())
                .contains("share.delivery.count.limit=16", "share.isolation.level=read_committed");
    }

    @Test
    void theDeliveryLimitAndTheRenewalSwitchApply() throws Exception {
        fill("limited", "one");
        set("limited", "share.delivery.count.limit", "2");
        set("limited", "share.renew.acknowledge.enable", "false");
        try (var consumer = consumer("limited", "explicit")) {
            consumer.acknowledge(poll(consumer, "one").get(0), AcknowledgeType.RENEW);
            assertThat(consumer.commitSync().values()).singleElement().matches(Optional::isPresent);
        }
        try (var consumer = consumer("limited", "explicit")) {
            consumer.acknowledge(poll(consumer, "one").get(0), AcknowledgeType.RELEASE);
            commit(consumer);
        }
        assertThat(startOffset("limited")).isOne();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void readCommittedAppliesToRecordsThatWereReadAhead(boolean commits) throws Exception {
        String name = "isolated-" + commits;
        fill(name, "a-first");
        set(name, "ordering", "key");
        Properties properties = KafkaTestClient.properties(broker.clientPort());
        properties.put("transactional.id", name);
        try (var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
                var consumer = consumer(name, "implicit")) {
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>(name, "a", "open")).get();
            poll(consumer, "a-first");
            set(name, "share.isolation.level", "read_committed");
            commit(consumer);
            assertThat(consumer.poll(Duration.ofMillis(500))).isEmpty();
            if (commits) {
                producer.commitTransaction();
                poll(consumer, "open");
            } else {
                producer.abortTransaction();
            }
            producer.beginTransaction();
            producer.send(new ProducerRecord<>(name, "a", "last")).get();
            producer.commitTransaction();
            poll(consumer, "last");
        }
    }

    @Test
    void resetOfAllTopicsIncludesOneThatWasNeverFetched() throws Exception {
        fill("idle", "one");
        var join = new ShareGroupHeartbeatRequestData()
                .setGroupId("idle")
                .setMemberId("member")
                .setSubscribedTopicNames(List.of("idle"));
        try (var client = new KafkaTestClient(broker.clientPort())) {
            client.call(join, 1, ShareGroupHeartbeatResponseData.class);
            client.call(join.setMemberEpoch(-1), 1, ShareGroupHeartbeatResponseData.class);
        }
        var reset = QueueServiceGrpc.newBlockingStub(broker.channel())
                .resetShareGroup(ResetOffsetsRequest.newBuilder()
                        .setGroup("idle")
                        .setOffset(1)
                        .build());
        assertThat(reset.getOffsetsList()).hasSize(1);
        assertThat(startOffset("idle")).isOne();
    }

    private static long startOffset(String name) throws Exception {
        var offsets = admin.listShareGroupOffsets(Map.of(name, new ListShareGroupOffsetsSpec()))
                .partitionsToOffsetInfo(name)
                .get();
        return Objects.requireNonNull(offsets.get(new TopicPartition(name, 0))).startOffset();
    }

    @Test
    void keyOrderHoldsAndAClosedConsumerReturnsItsMessages() throws Exception {
        fill("ordered", "a1", "a2", "b1", "a3");
        set("ordered", "ordering", "key");
        set("ordered", "share.record.lock.duration.ms", "600000");
        try (var consumer = consumer("ordered", "explicit")) {
            var first = poll(consumer, "a1", "b1");
            assertThat(first).extracting(ConsumerRecord::offset).containsExactly(0L, 2L);
            consumer.acknowledge(first.get(1));
        }
        try (var consumer = consumer("ordered", "implicit")) {
            poll(consumer, "a1");
            poll(consumer, "a2");
            poll(consumer, "a3");
        }
    }

    @Test
    void theAdminClientManagesShareGroups() throws Exception {
        List<String> names = List.of("managed");
        fill("managed", "one");
        set("managed", "share.record.lock.duration.ms", "45000");
        var resource = new ConfigResource(ConfigResource.Type.GROUP, "managed");
        assertThat(admin.describeConfigs(List.of(resource)).all().get().values())
                .extracting(
                        configs -> configs.get("share.record.lock.duration.ms").value())
                .containsExactly("45000");
        assertThatThrownBy(() -> set("managed", "share.isolation.level", "serializable"))
                .hasCauseInstanceOf(InvalidConfigurationException.class);
        assertThatThrownBy(() -> set("managed", "ordering", "random"))
                .hasCauseInstanceOf(InvalidConfigurationException.class);
        try (var consumer = consumer("managed", "implicit")) {
            poll(consumer, "one");
            assertThat(admin.listGroups(ListGroupsOptions.forShareGroups())
                            .all()
                            .get())
                    .extracting(GroupListing::groupId)
                    .contains("managed");
            assertThat(admin.describeShareGroups(names).all().get().values())
                    .flatExtracting(group -> group.members())
                    .flatExtracting(member -> member.assignment().topicPartitions())
                    .containsExactly(new TopicPartition("managed", 0));
            assertThatThrownBy(() -> admin.deleteShareGroups(names).all().get())
                    .hasCauseInstanceOf(GroupNotEmptyException.class);
        }
        admin.alterConsumerGroupOffsets("managed", Map.of(new TopicPartition("managed", 0), new OffsetAndMetadata(1)))
                .all()
                .get();
        assertThatThrownBy(() -> admin.deleteShareGroups(names).all().get())
                .hasCauseInstanceOf(InvalidGroupIdException.class);
        assertThat(admin.listConsumerGroupOffsets("managed")
                        .partitionsToOffsetAndMetadata()
                        .get())
                .hasSize(1);
        var _ = GroupServiceGrpc.newBlockingStub(broker.channel())
                .deleteGroup(DeleteGroupRequest.newBuilder().setGroup("managed").build());
        admin.deleteShareGroups(names).all().get();
        assertThatThrownBy(() -> admin.describeShareGroups(names).all().get())
                .hasCauseInstanceOf(GroupIdNotFoundException.class);
    }

    @Test
    void onlyTheLeaseHolderAcknowledgesAndOnlyInItsSession() throws Exception {
        Uuid topic = fill("raw", "one");
        try (var holder = consumer("raw", "implicit");
                var other = new KafkaTestClient(broker.clientPort())) {
            poll(holder, "one");
            assertThat(acknowledge(other, topic, 1).errorCode()).isEqualTo(Errors.SHARE_SESSION_NOT_FOUND.code());
            other.call(
                    new ShareFetchRequestData().setGroupId("raw").setMemberId("other"),
                    1,
                    ShareFetchResponseData.class);
            assertThat(acknowledge(other, topic, 2).errorCode()).isEqualTo(Errors.INVALID_SHARE_SESSION_EPOCH.code());
            assertThat(acknowledge(other, topic, 1).responses())
                    .extracting(one -> one.partitions().get(0).errorCode())
                    .containsExactly(Errors.INVALID_RECORD_STATE.code());
            assertThat(acknowledge(other, Uuid.ONE_UUID, -1).responses())
                    .extracting(one -> one.partitions().get(0).errorCode())
                    .containsExactly(Errors.UNKNOWN_TOPIC_ID.code());
            assertThat(acknowledge(other, topic, 3).errorCode()).isEqualTo(Errors.SHARE_SESSION_NOT_FOUND.code());
            commit(holder);
        }
    }

    private static ShareAcknowledgeResponseData acknowledge(KafkaTestClient client, Uuid topicId, int epoch)
            throws IOException {
        var batch = new ShareAcknowledgeRequestData.AcknowledgementBatch().setAcknowledgeTypes(List.of((byte) 1));
        var topic = new ShareAcknowledgeRequestData.AcknowledgeTopic().setTopicId(topicId);
        topic.partitions()
                .add(new ShareAcknowledgeRequestData.AcknowledgePartition().setAcknowledgementBatches(List.of(batch)));
        var request = new ShareAcknowledgeRequestData()
                .setGroupId("raw")
                .setMemberId("other")
                .setShareSessionEpoch(epoch);
        request.topics().add(topic);
        return client.call(request, 1, ShareAcknowledgeResponseData.class);
    }

    @Test
    void aTopicIsAssignedOnceItExists() throws Exception {
        var next = new ShareGroupHeartbeatRequestData()
                .setGroupId("late")
                .setMemberId("member")
                .setMemberEpoch(1);
        var join = next.duplicate().setMemberEpoch(0).setSubscribedTopicNames(List.of("late"));
        var response = ShareGroupHeartbeatResponseData.class;
        try (var client = new KafkaTestClient(broker.clientPort())) {
            assertThat(client.call(next, 1, response).errorCode()).isEqualTo(Errors.UNKNOWN_MEMBER_ID.code());
            assertThat(client.call(join, 1, response).assignment().topicPartitions())
                    .isEmpty();
            Uuid topic = fill("late");
            assertThat(client.call(next, 1, response).assignment().topicPartitions())
                    .extracting(assigned -> assigned.topicId())
                    .containsExactly(topic);
            assertThat(client.call(next, 1, response).assignment()).isNull();
        }
    }

    @Test
    void subscriptionIsChargedUntilItsConnectionEnds() throws Exception {
        var join = new ShareGroupHeartbeatRequestData()
                .setGroupId("many-topics")
                .setMemberId("member")
                .setSubscribedTopicNames(
                        IntStream.range(0, 50_000).mapToObj(i -> "t" + i).toList());
        try (var client = new KafkaTestClient(broker.clientPort())) {
            assertThat(client.call(join, 1, ShareGroupHeartbeatResponseData.class)
                            .errorCode())
                    .isZero();
            assertThat(connectionBytes()).isGreaterThan(5_000_000);
        }
        Await.until("the subscription is released", () -> connectionBytes() < 1_000_000);
    }

    private static double connectionBytes() throws Exception {
        String series = "millrace_capacity_used{capacity=\"connection_bytes\"} ";
        return broker.http("/metrics")
                .body()
                .lines()
                .filter(line -> line.startsWith(series))
                .mapToDouble(line -> Double.parseDouble(line.substring(series.length())))
                .sum();
    }
}
