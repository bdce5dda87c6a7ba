package io.millrace.broker.listener.sqs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.protocol.v1.AlterShareGroupRequest;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.protocol.v1.DescribeShareGroupRequest;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.MessageCounts;
import io.millrace.protocol.v1.PurgeShareGroupRequest;
import io.millrace.protocol.v1.QueueServiceGrpc;
import io.millrace.protocol.v1.RedriveDeadLettersRequest;
import io.millrace.protocol.v1.ShareGroupDescription;
import io.millrace.protocol.v1.ShareGroupMember;
import io.millrace.protocol.v1.ShareGroupTopic;
import io.millrace.testing.Await;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.services.sqs.model.Message;

/** Tests that the API, SQS and the metrics report the same about a queue. */
@Tag("slow")
class QueueModelTest extends SqsTestBase {
    private static QueueServiceGrpc.QueueServiceBlockingStub groups() {
        return QueueServiceGrpc.newBlockingStub(broker.channel());
    }

    private static ShareGroupDescription describe(String group) {
        return groups().describeShareGroup(DescribeShareGroupRequest.newBuilder()
                .setGroup(group)
                .setIncludeOldestAge(true)
                .build());
    }

    private static AlterShareGroupRequest.Builder creation(String group) {
        return AlterShareGroupRequest.newBuilder().setGroup(group);
    }

    private static String create(String name, Map<String, String> attributes) {
        return sqs.createQueue(request -> request.queueName(name).attributesWithStrings(attributes))
                .queueUrl();
    }

    private static Message receive(String url) {
        return sqs.receiveMessage(request -> request.queueUrl(url).waitTimeSeconds(20))
                .messages()
                .getFirst();
    }

    private static void assertCounts(String queue, long visible, long inFlight, long delayed) throws Exception {
        MessageCounts counts = describe(queue).getCounts();
        assertThat(List.of(counts.getVisible(), counts.getInFlight(), counts.getDelayed()))
                .containsExactly(visible, inFlight, delayed);
        Map<String, String> attributes = sqs.getQueueAttributes(
                        request -> request.queueUrl(urlOf(queue)).attributeNamesWithStrings("All"))
                .attributesAsStrings();
        assertThat(Stream.of("", "NotVisible", "Delayed")
                        .map(kind -> Long.valueOf(attributes.get("ApproximateNumberOfMessages" + kind))))
                .containsExactly(visible, inFlight, delayed);
        assertSeries(
                series("visible_messages", queue, visible),
                series("in_flight_messages", queue, inFlight),
                series("delayed_messages", queue, delayed));
    }

    private static String series(String name, String queue, long value) {
        return "millrace_queue_" + name + "{group=\"" + queue + "\"} " + value + ".0\n";
    }

    private static void assertSeries(String... lines) throws Exception {
        Await.untilAsserted(() -> assertThat(broker.http("/metrics").body()).contains(lines));
    }

    @Test
    void queueIsReportedFromItsCreationToItsDeletion() throws Exception {
        String url = create("photos", Map.of("MessageRetentionPeriod", "3600"));
        for (int delay : List.of(0, 0, 0, 0, 900)) {
            sqs.sendMessage(request -> request.queueUrl(url).messageBody("x").delaySeconds(delay));
        }

        ShareGroupDescription unread = describe("photos");
        assertThat(unread.getCounts().getBacklog()).isEqualTo(4);
        assertThat(unread.hasOldestAgeMillis()).isTrue();
        assertThat(unread.getTopicsList()).singleElement().matches(ShareGroupTopic::getDeletesFinishedRecords);
        assertThat(unread.getPartitionsList())
                .as("a restore takes them for positions")
                .isEmpty();
        assertThat(unread.getUnreadPartitionsCount()).isOne();
        assertCounts("photos", 4, 0, 1);

        Message first = receive(url);
        assertCounts("photos", 3, 1, 1);
        assertThat(describe("photos").getMembersList()).singleElement().satisfies(worker -> {
            assertThat(worker.getPolls()).isTrue();
            assertThat(worker.getClientHost()).isEqualTo("127.0.0.1");
            assertThat(worker.getLeased()).isOne();
            assertThat(worker.getTopicsList()).containsExactly("photos");
        });
        sqs.deleteMessage(request -> request.queueUrl(url).receiptHandle(first.receiptHandle()));
        assertSeries(
                series("workers", "photos", 1),
                series("arrived_messages_total", "photos", 4),
                "millrace_queue_messages_total{group=\"photos\",outcome=\"acknowledged\"} 1.0\n");

        var purge = PurgeShareGroupRequest.newBuilder().setGroup("photos").setTopic("photos");
        assertThat(groups().purgeShareGroup(purge.build()).getDeletesFinishedRecords())
                .isTrue();
        sqs.deleteQueue(request -> request.queueUrl(url));
        assertThat(broker.http("/metrics").body()).doesNotContain("group=\"photos\"");
    }

    @Test
    void deadLettersAreOpenUntilTheyAreRedriven() throws Exception {
        String topic = newTopic(1);
        var _ = groups().alterShareGroup(creation(topic)
                .putSettings("max.retries", "0")
                .putSettings("auto.offset.reset", "earliest")
                .build());
        messages.produce(records(topic, 0, value("a")));
        String url = urlOf(topic);
        sqs.receiveMessage(request -> request.queueUrl(url).waitTimeSeconds(20).visibilityTimeout(1));
        assertSeries(series("open_dead_letters", topic, 1), series("visible_messages", topic, 0));

        var _ = groups().redriveDeadLetters(RedriveDeadLettersRequest.newBuilder()
                .setGroup(topic)
                .setTopic(topic)
                .build());
        assertSeries(series("open_dead_letters", topic, 0), series("visible_messages", topic, 1));
    }

    @Test
    void incompleteCountsAreAnErrorThatSdksRetry() {
        var group = ShareGroupDescription.newBuilder().setCountsAreLowerBounds(true);

        assertThatThrownBy(() -> QueueAttributeActions.requireCompleteCounts(group.build()))
                .isInstanceOfSatisfying(
                        SqsException.class,
                        thrown -> assertThat(thrown.error()).isEqualTo(SqsError.SERVICE_UNAVAILABLE));
    }

    @Test
    void workersThatWaitOnOneHostAreCountedSeparately() {
        String url = create("waiting", Map.of());
        try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            var polls = Stream.generate(() -> CompletableFuture.supplyAsync(() -> receive(url), threads))
                    .limit(3)
                    .toList();
            Await.until("three workers wait", () -> describe("waiting").getMembersCount() == 3);
            polls.forEach(
                    poll -> sqs.sendMessage(request -> request.queueUrl(url).messageBody("x")));
            polls.forEach(CompletableFuture::join);
        }

        assertThat(describe("waiting").getMembersList())
                .map(ShareGroupMember::getLeased)
                .containsExactly(1, 1, 1);
    }

    @Test
    void fifoMessagesWaitForTheirGroupOrForTheDelay() throws Exception {
        String url = create("ordered.fifo", Map.of("FifoQueue", "true", "ContentBasedDeduplication", "true"));
        for (String body : List.of("a", "b", "c")) {
            sqs.sendMessage(request -> request.queueUrl(url).messageBody(body).messageGroupId("g"));
        }
        receive(url);
        assertCounts("ordered.fifo", 2, 1, 0);
        assertThat(describe("ordered.fifo").getCounts().getBlocked()).isEqualTo(2);

        sqs.setQueueAttributes(request -> request.queueUrl(url).attributesWithStrings(Map.of("DelaySeconds", "900")));
        sqs.sendMessage(request -> request.queueUrl(url).messageBody("d").messageGroupId("h"));
        assertCounts("ordered.fifo", 2, 1, 1);
        assertThat(describe("ordered.fifo").getPartitions(0).getDelayed()).isOne();
    }

    @Test
    void groupHasTheTopicsThatItWasGivenAndThoseThatNameIt() {
        String given = newTopic(1);
        String naming = newTopic(2);
        messages.produce(records(given, 0, value("a"), value("b")));
        messages.produce(records(naming, 1, value("c")));
        admin.alterTopic(AlterTopicRequest.newBuilder()
                .setName(naming)
                .putSettings("retention.share.groups", "mailers")
                .build());

        var _ = groups().alterShareGroup(creation("mailers").addTopics(given).build());

        assertThat(describe("mailers").getTopicsList())
                .map(it -> it.getTopic() + " " + it.getCounts().getVisible() + " " + it.getDeletesFinishedRecords())
                .containsExactlyInAnyOrder(given + " 2 false", naming + " 1 true");
        assertThat(failure(() -> groups().alterShareGroup(
                                        creation("never").addTopics("misspelt").build()))
                        .reason())
                .isEqualTo(ErrorReason.UNKNOWN_TOPIC);
        assertThat(failure(() -> describe("never")).reason()).isEqualTo(ErrorReason.UNKNOWN_GROUP);
    }

    @Test
    void unreadTopicOfTheSameNameCountsFromTheStartThatTheGroupWillChoose() {
        String topic = newTopic(1);
        messages.produce(records(
                topic, 0, value("old").toBuilder().setTimestampMillis(1_000).build()));
        messages.produce(records(topic, 0, value("new")));

        Map.of("earliest", 2L, "by_duration:PT1H", 1L, "latest", 0L).forEach((start, visible) -> {
            var _ = groups().alterShareGroup(creation(topic)
                    .putSettings("auto.offset.reset", start)
                    .build());
            assertThat(describe(topic).getCounts().getVisible()).as(start).isEqualTo(visible);
        });

        String other = newTopic(1);
        var _ = groups().alterShareGroup(creation(topic).addTopics(other).build());
        assertThat(describe(topic).getTopicsList())
                .map(ShareGroupTopic::getTopic)
                .containsExactly(other);
    }
}
