package io.millrace.broker.operations;

import static io.millrace.broker.SingleBrokerTestBase.failure;
import static io.millrace.broker.SingleBrokerTestBase.utf8;
import static io.millrace.broker.SingleBrokerTestBase.value;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.broker.SingleBrokerTestBase;
import io.millrace.broker.TestBroker;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.KeyPartitioner;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.DelayedMessage;
import io.millrace.protocol.v1.DeleteRecordsRequest;
import io.millrace.protocol.v1.DeleteTopicRequest;
import io.millrace.protocol.v1.DescribeScheduledMessageRequest;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.Header;
import io.millrace.protocol.v1.ListOffsetsRequest;
import io.millrace.protocol.v1.ListScheduledMessagesRequest;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.Record;
import io.millrace.protocol.v1.ScheduleMessagesRequest;
import io.millrace.protocol.v1.SchedulerServiceGrpc;
import io.millrace.testing.Await;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(180)
@Tag("slow")
class SchedulerApiTest {
    private static TestBroker broker;
    private static SchedulerServiceGrpc.SchedulerServiceBlockingStub scheduler;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        broker = TestBroker.start(
                directory,
                Map.of(
                        "millrace.segment-size", "64 KiB",
                        "millrace.scheduler.cleanup-interval", "200 ms",
                        "millrace.scheduler.max-pending", "50"));
        scheduler = SchedulerServiceGrpc.newBlockingStub(broker.channel());
    }

    @AfterAll
    static void stop() {
        broker.close();
    }

    @Test
    void oldPayloadSurvivesTheTruncationOfItsOffset() throws Exception {
        create("old", Map.of());
        Record record = Record.newBuilder()
                .setKey(utf8("k"))
                .addHeaders(Header.newBuilder().setKey("topic"))
                .build();
        String id = schedule(request("old", delayed(record)));
        schedule(request("old", delayed(value("x".repeat(500_000))).setDelayMillis(0)));

        var messages = MessageServiceGrpc.newBlockingStub(broker.channel());
        var offsets = ListOffsetsRequest.newBuilder()
                .setTopic(TopicName.SCHEDULER_PAYLOADS)
                .setPartition(KeyPartitioner.forKey(Bytes.utf8("old"), 8))
                .build();
        long end = messages.listOffsets(offsets).getLatest();
        // The end may already include the copy, which is not truncated.
        Await.until("the log is truncated", () -> messages.listOffsets(offsets).getEarliest() >= end - 1);

        var describe = DescribeScheduledMessageRequest.newBuilder()
                .setId(id)
                .setIncludeRecord(true)
                .build();
        assertThat(scheduler.describeScheduledMessage(describe).getRecord()).isEqualTo(record);
        assertThat(broker.http("/api/v1/scheduled/" + id).body()).contains(id).doesNotContain("headers");
        assertThat(broker.http("/api/v1/scheduled/" + id.replace(":", "%3A") + "/record")
                        .body())
                .contains("headers");
    }

    @Test
    void pageWithKeysHasNoValuesAndEndsAtItsSizeLimit() {
        create("keyed", Map.of());
        for (int i = 0; i < 6; i++) {
            Record large = value("x".repeat(900_000));
            schedule(request(
                    "keyed", delayed(large.toBuilder().setKey(utf8("k" + i)).build())));
        }
        var request =
                ListScheduledMessagesRequest.newBuilder().setTopic("keyed").setIncludeKeys(true);

        var first = scheduler.listScheduledMessages(request.build());
        var last = scheduler.listScheduledMessages(
                request.setPageToken(first.getNextPageToken()).build());

        assertThat(first.getMessagesList()).hasSize(5);
        assertThat(last.getMessagesList())
                .extracting(message -> message.getRecord())
                .containsExactly(Record.newBuilder().setKey(utf8("k5")).build());
        assertThat(last.getNextPageToken()).isEmpty();
        AdminServiceGrpc.newBlockingStub(broker.channel())
                .deleteTopic(DeleteTopicRequest.newBuilder().setName("keyed").build());
    }

    @Test
    void onlyAnIdenticalRequestIsARetry() {
        create("retried", Map.of());
        var request = request("retried", delayed(value("a"))).setRequestId("r");
        String id = schedule(request);
        assertThat(schedule(request)).isEqualTo(id);
        assertThat(schedule(request.setMessages(0, delayed(value("b"))))).isNotEqualTo(id);
        assertThat(pending("retried")).isEqualTo(2);
    }

    @Test
    void invalidRequestStoresNothing() {
        create("strict", Map.of("cleanup.policy", "compact", "max.message.bytes", "2000"));
        Record keyed = Record.newBuilder().setKey(utf8("k")).build();
        Map.of(
                        delayed(value("no key")), ErrorReason.INVALID_REQUEST,
                        delayed(keyed).clearTime(), ErrorReason.INVALID_REQUEST,
                        delayed(keyed).setDeliverAtMillis(Long.MAX_VALUE), ErrorReason.INVALID_REQUEST,
                        delayed(keyed).setPartition(1), ErrorReason.UNKNOWN_PARTITION,
                        delayed(keyed.toBuilder()
                                        .setValue(utf8("x".repeat(2_000)))
                                        .build()),
                                ErrorReason.MESSAGE_TOO_LARGE)
                .forEach((message, reason) ->
                        assertRejected(request("strict", delayed(keyed)).addMessages(message), reason));
        assertRejected(
                request("strict", delayed(keyed))
                        .addAllMessages(Collections.nCopies(50, delayed(keyed).build())),
                ErrorReason.TOO_MANY_SCHEDULED_MESSAGES);
        assertRejected(request(TopicName.SCHEDULER, delayed(keyed)), ErrorReason.INVALID_REQUEST);
        assertThat(pending("strict")).isZero();
    }

    @Test
    void clientsCannotReadOrChangeThePayloads() {
        create("secret", Map.of());
        schedule(request("secret", delayed(value("a"))));
        String topic = TopicName.SCHEDULER_PAYLOADS;
        var messages = MessageServiceGrpc.newBlockingStub(broker.channel());
        var admin = AdminServiceGrpc.newBlockingStub(broker.channel());
        List<ThrowingCallable> calls = List.of(
                () -> messages.fetch(FetchRequest.newBuilder().setTopic(topic).build()),
                () -> messages.produce(SingleBrokerTestBase.records(topic, 0, value("x"))),
                () -> admin.deleteRecords(
                        DeleteRecordsRequest.newBuilder().setTopic(topic).build()),
                () -> admin.alterTopic(AlterTopicRequest.newBuilder()
                        .setName(topic)
                        .putSettings("retention.ms", "60000")
                        .build()),
                () -> admin.deleteTopic(
                        DeleteTopicRequest.newBuilder().setName(topic).build()));
        calls.forEach(call -> assertThatThrownBy(call)
                .hasMessageContaining("INVALID_ARGUMENT")
                .hasMessageContaining("internal"));
    }

    private static void assertRejected(ScheduleMessagesRequest.Builder request, ErrorReason reason) {
        assertThat(failure(() -> schedule(request)).reason()).isEqualTo(reason);
    }

    private static void create(String topic, Map<String, String> settings) {
        AdminServiceGrpc.newBlockingStub(broker.channel())
                .createTopic(CreateTopicRequest.newBuilder()
                        .setName(topic)
                        .setPartitions(1)
                        .setReplicationFactor(1)
                        .putAllSettings(settings)
                        .build());
    }

    private static DelayedMessage.Builder delayed(Record record) {
        return DelayedMessage.newBuilder().setRecord(record).setDelayMillis(3_600_000);
    }

    private static ScheduleMessagesRequest.Builder request(String topic, DelayedMessage.Builder message) {
        return ScheduleMessagesRequest.newBuilder().setTopic(topic).addMessages(message);
    }

    private static String schedule(ScheduleMessagesRequest.Builder request) {
        return scheduler.scheduleMessages(request.build()).getReceipts(0).getId();
    }

    private static long pending(String topic) {
        return scheduler
                .listScheduledMessages(ListScheduledMessagesRequest.newBuilder()
                        .setTopic(topic)
                        .build())
                .getTotal();
    }
}
