package io.millrace.broker;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.v1.AlterQuotaRequest;
import io.millrace.protocol.v1.AlterShareGroupRequest;
import io.millrace.protocol.v1.BackupServiceGrpc;
import io.millrace.protocol.v1.BeginTransactionRequest;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.DeadLetter;
import io.millrace.protocol.v1.DeleteRecordsRequest;
import io.millrace.protocol.v1.DeleteTopicRequest;
import io.millrace.protocol.v1.DescribeShareGroupRequest;
import io.millrace.protocol.v1.EndTransactionRequest;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.LeasedMessages;
import io.millrace.protocol.v1.ListDeadLettersRequest;
import io.millrace.protocol.v1.ListDeadLettersResponse;
import io.millrace.protocol.v1.ListShareMessagesRequest;
import io.millrace.protocol.v1.MessageTrace;
import io.millrace.protocol.v1.MessageTrace.TransactionOutcome;
import io.millrace.protocol.v1.PartitionCommit;
import io.millrace.protocol.v1.PurgeDeadLettersRequest;
import io.millrace.protocol.v1.QueueServiceGrpc;
import io.millrace.protocol.v1.QueueSubscription;
import io.millrace.protocol.v1.ReceiveRequest;
import io.millrace.protocol.v1.ReceiveResponse;
import io.millrace.protocol.v1.Record;
import io.millrace.protocol.v1.RedriveDeadLettersRequest;
import io.millrace.protocol.v1.Route;
import io.millrace.protocol.v1.RouteRequest;
import io.millrace.protocol.v1.RouteServiceGrpc;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.protocol.v1.Settlement;
import io.millrace.protocol.v1.Settlement.Action;
import io.millrace.protocol.v1.SettlementResult;
import io.millrace.protocol.v1.ShareGroupBackup;
import io.millrace.protocol.v1.ShareGroupPartition;
import io.millrace.protocol.v1.ShareMessage;
import io.millrace.protocol.v1.ShareMessage.State;
import io.millrace.protocol.v1.StateItem;
import io.millrace.protocol.v1.TraceMessageRequest;
import io.millrace.protocol.v1.TraceServiceGrpc;
import io.millrace.protocol.v1.TransactionServiceGrpc;
import io.millrace.testing.Await;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests work queues over gRPC, as a client without a library uses them. {@link AuthorizationTest} covers the ACLs. */
@Tag("slow")
@Timeout(180)
class QueueApiTest extends SingleBrokerTestBase {
    private final QueueServiceGrpc.QueueServiceBlockingStub queues = QueueServiceGrpc.newBlockingStub(broker.channel());
    private final TraceServiceGrpc.TraceServiceBlockingStub traces = TraceServiceGrpc.newBlockingStub(broker.channel());
    private final List<Worker> workers = new ArrayList<>();

    /** Also the name of the group. */
    private final String topic = newTopic(1);

    @AfterEach
    void cancelStreams() {
        workers.forEach(Worker::cancel);
    }

    @Test
    void creditsLimitDeliveriesAndOnlyTheHolderSettles() throws Exception {
        produce("a", "b", "c");
        Worker first = new Worker(topic, "");
        Worker second = new Worker(topic, "");

        assertThat(first.receive(2)).containsExactly("0:a#1", "1:b#1");
        assertThat(second.receive(1)).containsExactly("2:c#1");
        assertThat(first.settle(Action.ACKNOWLEDGE, 0L, 2L)).containsExactly(2L);
        assertThat(first.settle(Action.RENEW, 1L)).isEmpty();

        first.requests.onCompleted();
        assertThat(first.end.get().isOk()).isTrue();
        assertThat(second.receive(1)).singleElement().asString().startsWith("1:b");
        assertThat(progress().getStartOffset()).isEqualTo(1);
        assertThat(progress().getLeased()).isEqualTo(2);
    }

    @Test
    void repeatedReturnDoesNotEndTheNextLeaseOfTheSameMember() throws Exception {
        produce("a");
        Worker worker = new Worker(topic, "");
        worker.receive(1);
        var request = ReceiveRequest.newBuilder();
        request.addSettlementsBuilder()
                .setTopic(topic)
                .setAction(Action.RETURN)
                .setDeliveryCount(1)
                .setLeaseId(worker.lastLeaseId)
                .addOffsets(0);
        worker.requests.onNext(request.build());
        assertThat(worker.nextFailures()).isEmpty();
        assertThat(worker.receive(1)).containsExactly("0:a#1");

        worker.requests.onNext(request.build());
        assertThat(worker.nextFailures()).isEmpty();
        assertThat(progress().getLeased()).isOne();
    }

    @Test
    void lingeringAcknowledgementIsAppliedOnAQuietQueueAndWhenItsStreamCloses() throws Exception {
        produce("a");
        Worker worker = new Worker(topic, "");
        worker.receive(1);
        worker.sendLingering(0);
        assertThat(worker.nextFailures()).isEmpty();
        assertThat(progress().getStartOffset()).isEqualTo(1);

        produce("b");
        worker.receive(1);
        worker.sendLingering(1);
        worker.requests.onCompleted();
        assertThat(worker.end.get().isOk()).isTrue();
        assertThat(worker.nextFailures()).isEmpty();
        assertThat(progress().getStartOffset()).isEqualTo(2);
    }

    @Test
    void streamReportsASpareRetryAtItsStartAndAfterAChange() throws Exception {
        Worker first = new Worker(topic, "");
        assertThat(first.spareRetries.take()).isTrue();

        assertThat(hasSpareRetry("1", /* isolated= */ true)).isTrue();
        assertThat(hasSpareRetry("unlimited", /* isolated= */ false)).isTrue();
        assertThat(hasSpareRetry("15", /* isolated= */ false)).isFalse();
        assertThat(hasSpareRetry("0", /* isolated= */ true)).isFalse();

        assertThat(first.spareRetries.take()).isFalse();
    }

    /** Changes the group, and returns what a new stream reports. */
    private boolean hasSpareRetry(String retriesMax, boolean isolated) throws InterruptedException {
        queues.alterShareGroup(AlterShareGroupRequest.newBuilder()
                .setGroup(topic)
                .putSettings("max.retries", retriesMax)
                .putSettings("last.retry.isolated", Boolean.toString(isolated))
                .build());
        return new Worker(topic, "").spareRetries.take();
    }

    @Test
    void leasesMayStartAndEndInsideTheBatchesOfALongScan() throws Exception {
        List<String> expected = new ArrayList<>();
        for (int batch = 0; batch < 5; batch++) {
            String[] values = new String[10];
            for (int i = 0; i < values.length; i++) {
                values[i] = expected.size() + "x".repeat(60_000);
                expected.add(expected.size() + ":" + values[i] + "#1");
            }
            produce(values);
        }
        Worker worker = new Worker(topic, "");
        List<String> received = new ArrayList<>();

        for (int count : List.of(1, 3, 12, 34)) {
            received.addAll(worker.receive(count));
        }

        assertThat(received).isEqualTo(expected);
    }

    @Test
    void oldestAgeIsThatOfTheFirstUnfinishedMessage() throws Exception {
        long hour = 3_600_000;
        Record[] batch = LongStream.of(5, 3, 1)
                .map(hours -> System.currentTimeMillis() - hours * hour)
                .mapToObj(
                        time -> value("x").toBuilder().setTimestampMillis(time).build())
                .toArray(Record[]::new);
        messages.produce(records(topic, 0, batch));
        var request = DescribeShareGroupRequest.newBuilder()
                .setGroup(topic)
                .setIncludeOldestAge(true)
                .build();
        Worker worker = new Worker(topic, "");
        worker.receive(3);

        worker.settle(Action.ACKNOWLEDGE, 0L);
        assertThat(queues.describeShareGroup(request).getOldestAgeMillis()).isBetween(3 * hour, 4 * hour);
        worker.settle(Action.ACKNOWLEDGE, 1L, 2L);
        assertThat(queues.describeShareGroup(request).hasOldestAgeMillis()).isFalse();
    }

    @Test
    void storedExpressionThatIsNowRefusedKeepsRunningAndBlocksNoChange() throws Exception {
        String filter = "headers.level > 5 || json == 1";
        var backups = BackupServiceGrpc.newBlockingStub(broker.channel());
        backups.importShareGroup(ShareGroupBackup.newBuilder()
                .setGroup(topic)
                .putSettings("filter", filter)
                .build());
        backups.importRoute(Route.newBuilder()
                .setName(topic)
                .setSourceTopic(topic)
                .setTargetTopic(newTopic(1))
                .setFilter(filter)
                .build());
        queues.alterShareGroup(AlterShareGroupRequest.newBuilder()
                .setGroup(topic)
                .putSettings("filter", filter)
                .putSettings("max.retries", "1")
                .build());
        produce("0", "1");

        assertThat(new Worker(topic, "").receive(1)).containsExactly("1:1#1");
        assertThat(broker.http("/api/v1/share-groups/" + topic).body()).contains("'level' is missing");
        var route = RouteRequest.newBuilder().setName(topic).build();
        var routes = RouteServiceGrpc.newBlockingStub(broker.channel());
        Await.until("the route copies", () -> routes.describeRoute(route).getRoutedRecords() == 1);
    }

    @Test
    void postponementNeedsADelayAndSurvivesABackup() throws Exception {
        produce("a");
        Worker worker = new Worker(topic, "");
        worker.receive(1);
        assertThat(worker.settle(Action.POSTPONE, 0L)).containsExactly(0L);
        worker.requests.onNext(ReceiveRequest.newBuilder()
                .addSettlements(Settlement.newBuilder()
                        .setTopic(topic)
                        .setAction(Action.POSTPONE)
                        .setDelayMillis(3_600_000)
                        .addOffsets(0))
                .build());
        assertThat(worker.nextFailures()).isEmpty();

        var backups = BackupServiceGrpc.newBlockingStub(broker.channel());
        var exported = backups.readState(StateItem.newBuilder()
                .setKind(StateItem.Kind.SHARE_GROUP)
                .setName(topic)
                .build());
        exported.getEntriesList()
                .forEach(page -> backups.importShareGroup(page.getShareGroup().toBuilder()
                        .setGroup(topic + "-restored")
                        .build()));

        assertThat(trace(0).getShareGroupsList())
                .hasSize(2)
                .allMatch(it -> it.getSummary().startsWith("Postponed."));
    }

    @Test
    void brokerRenewsLeasesWhileTheStreamLivesAndOnTheNextOneAfterARenewal() throws Exception {
        queues.alterShareGroup(AlterShareGroupRequest.newBuilder()
                .setGroup(topic)
                .putSettings("lease.ms", "4500")
                .build());
        produce("a", "b");
        var subscription = QueueSubscription.newBuilder()
                .setGroup(topic)
                .addTopics(topic)
                .setMemberId("m")
                .setAutoRenewMillis(600_000);
        Worker first = new Worker(subscription);
        first.receive(2);
        awaitRenewal(1);
        first.cancel();

        Worker second = new Worker(subscription);
        assertThat(second.settle(Action.RENEW, 0L)).isEmpty();
        awaitRenewal(0);

        assertThat(second.receive(1)).containsExactly("1:b#2");
        assertThat(second.settle(Action.ACKNOWLEDGE, 0L)).isEmpty();
        assertThat(second.results).as("the broker's renewals have no results").isEmpty();
    }

    private void awaitRenewal(long offset) {
        long deadlineMillis = trace(offset).getShareGroups(0).getDeadlineMillis();
        Await.until(
                "the lease is renewed",
                () -> trace(offset).getShareGroups(0),
                it -> it.getState() == State.LEASED && it.getDeadlineMillis() > deadlineMillis);
    }

    @Test
    void leasesSurviveABrokenStream() throws Exception {
        produce("a");
        Worker broken = new Worker(topic, "m");
        broken.receive(1);
        broken.cancel();

        assertThat(new Worker(topic, "m").settle(Action.ACKNOWLEDGE, 0L)).isEmpty();
        assertThat(progress().getBacklog()).isZero();
    }

    @Test
    void redriveAndPurgeAffectOnlyTheirGroup() throws Exception {
        produce("a", "b", "c");
        String otherGroup = topic + "-other";
        Worker worker = new Worker(topic, "");
        Worker other = new Worker(otherGroup, "");
        worker.receive(3);
        other.receive(3);
        other.settle(Action.REJECT, 0L);
        awaitDeadLetters(otherGroup, 1);
        worker.settle(Action.REJECT, 1L, 2L);
        worker.settle(Action.ACKNOWLEDGE, 0L);

        assertThat(awaitDeadLetters(topic, 2))
                .map(letter -> letter.getOriginalOffset() + " " + letter.getFailureReason())
                .containsExactly("1 because", "2 because");
        assertThat(post("get-dead-letter", "{\"topic\":\"" + topic + "\"}")).contains("\"value\" : \"a\"", otherGroup);
        queues.purgeDeadLetters(PurgeDeadLettersRequest.newBuilder()
                .setGroup(otherGroup)
                .setTopic(topic)
                .build());
        assertThat(deadLetters(otherGroup)).isEmpty();
        assertThat(deadLetters(topic)).hasSize(2);

        deleteRecords(3);
        redrive();
        assertThat(worker.receive(2)).containsExactly("1:b#1", "2:c#1");
        assertThat(deadLetters(topic)).isEmpty();
        assertThat(worker.settle(Action.ACKNOWLEDGE, 1L)).isEmpty();
        assertThat(worker.settle(Action.REJECT, 2L)).isEmpty();
        assertThat(awaitDeadLetters(topic, 1))
                .map(DeadLetter::getOriginalOffset)
                .containsExactly(2L);
    }

    @Test
    void messageOfTheMaximumSizeFitsIntoARecreatedDeadLetterTopic() throws Exception {
        produce("a");
        produce("x".repeat(MIB - 100));
        Worker worker = new Worker(topic, "");
        worker.receive(2);
        worker.settle(Action.REJECT, 0L);
        awaitDeadLetters(topic, 1);
        admin.deleteTopic(
                DeleteTopicRequest.newBuilder().setName(topic + ".dlq").build());

        worker.settle(Action.REJECT, 1L);

        assertThat(awaitDeadLetters(topic, 1))
                .map(DeadLetter::getOriginalOffset)
                .containsExactly(1L);
    }

    @Test
    void deletedMessagesAreCountedAsLost() throws Exception {
        produce("a");
        produce("b");
        produce("c");
        Worker worker = new Worker(topic, "");
        worker.receive(1);
        worker.settle(Action.ACKNOWLEDGE, 0L);

        deleteRecords(2);

        assertThat(worker.receive(1)).containsExactly("2:c#1");
        assertThat(progress().getLost()).isEqualTo(1);
    }

    @Test
    void filterIsValidatedAndApplied() throws Exception {
        var alter = AlterShareGroupRequest.newBuilder().setGroup(topic);
        assertThat(failure(() -> queues.alterShareGroup(
                                alter.putSettings("filter", "json.n >").build()))
                        .reason())
                .isEqualTo(ErrorReason.INVALID_REQUEST);
        queues.alterShareGroup(alter.putSettings("filter", "json.n > 1").build());
        produce("{\"n\":1}", "not JSON", "{\"n\":2}");

        assertThat(new Worker(topic, "").receive(1)).containsExactly("2:{\"n\":2}#1");
    }

    @Test
    void pipelinedSettlementsGetTheirOwnResults() throws Exception {
        produce(Collections.nCopies(100, "a").toArray(String[]::new));
        Worker worker = new Worker(topic, "");
        worker.receive(100);

        for (long offset = 0; offset < 100; offset++) {
            worker.send(Action.ACKNOWLEDGE, offset, 1_000 + offset);
        }

        for (long offset = 0; offset < 100; offset++) {
            assertThat(worker.nextFailures()).containsExactly(1_000 + offset);
        }
        assertThat(worker.settle(Action.ACTION_UNSPECIFIED, 5L)).containsExactly(5L);
        worker.send(Action.ACKNOWLEDGE, Collections.nCopies(5_001, 0L).toArray(Long[]::new));
        assertThat(worker.end.get().getDescription()).contains("the limit is 5000");
    }

    @Test
    void consumerOverItsQuotaHoldsNoLeasesWhileItWaits() throws Exception {
        produce("x".repeat(500_000), "b");
        var security = SecurityServiceGrpc.newBlockingStub(broker.channel());
        var quota = AlterQuotaRequest.newBuilder().setPrincipal(Principal.ANONYMOUS.toString());
        security.alterQuota(quota.setFetchBytesPerSecond(1_024).build());
        Worker worker = new Worker(topic, "");
        try {
            worker.requests.onNext(ReceiveRequest.newBuilder().setCredits(1).build());
            worker.receive(1);
            worker.settle(Action.ACKNOWLEDGE, 0L);

            assertThat(progress().getLeased()).isZero();
        } finally {
            security.alterQuota(quota.setFetchBytesPerSecond(0).build());
        }
        assertThat(worker.received.take()).isEqualTo("1:b#1");
    }

    @Test
    void topicThatCannotHaveADeadLetterTopicIsRejected() throws Exception {
        assertThat(new Worker(topic, "", "x".repeat(246)).end.get().getDescription())
                .contains("at most 245 characters");
    }

    @Test
    void traceFollowsMessagesThroughAShareGroup() throws Exception {
        queues.alterShareGroup(AlterShareGroupRequest.newBuilder()
                .setGroup(topic)
                .putSettings("ordering", "key")
                .putSettings("filter", "key != 'skip'")
                .putSettings("lease.ms", "3600000")
                .putSettings("retry.backoff.ms", "7200000")
                .putSettings("retry.backoff.max.ms", "7200000")
                .build());
        produceKeys("a", "a", "skip", "retry", "done", "dead", "free");
        Worker worker = new Worker(topic, "m");
        assertThat(awaitState(0, State.NOT_READ).getGroup()).isEqualTo(topic);

        long start = System.currentTimeMillis();
        worker.receive(4);
        worker.settle(Action.RELEASE, 3L);
        worker.settle(Action.ACKNOWLEDGE, 4L);
        worker.settle(Action.REJECT, 5L);
        assertThat(awaitState(5, State.DEAD_LETTERED).getSummary()).contains(topic + ".dlq at offset 0 (because)");
        List<ShareMessage> all = LongStream.range(0, 7)
                .mapToObj(offset -> trace(offset).getShareGroups(0))
                .toList();
        assertThat(all)
                .map(ShareMessage::getState)
                .containsExactly(
                        State.LEASED,
                        State.BLOCKED,
                        State.FILTERED,
                        State.RETRYING,
                        State.DONE,
                        State.DEAD_LETTERED,
                        State.AVAILABLE);
        assertThat(all.get(0).getSummary()).startsWith("Leased to m until").contains("delivery 1");
        assertThat(all.get(0).getDeadlineMillis() - start).isBetween(3_500_000L, 3_700_000L);
        assertThat(all.get(1).getSummary()).contains("behind offset 0");
        assertThat(all.get(3).getDeadlineMillis() - start).isBetween(7_100_000L, 7_300_000L);
        assertThat(post("trace-message", "{\"topic\":\"" + topic + "\",\"key\":\"a\"}"))
                .contains("BLOCKED");

        var list = ListShareMessagesRequest.newBuilder().setGroup(topic);
        var listed = traces.listShareMessages(list.setLimit(3).build());
        assertThat(listed.getMessagesList()).containsExactly(all.get(0), all.get(3), all.get(1));
        assertThat(listed.getTruncated()).isFalse();
        assertThat(traces.listShareMessages(list.setLimit(2).build()).getTruncated())
                .isTrue();

        redrive();
        worker.receive(2);
        assertThat(trace(5).getShareGroups(0).getState()).isEqualTo(State.LEASED);
        worker.settle(Action.ACKNOWLEDGE, 5L);
        assertThat(awaitState(5, State.DONE).getSummary()).contains("redriven and acknowledged");
    }

    @Test
    void traceShowsADeadLetterThatCannotBeWritten() throws Exception {
        admin.createTopic(CreateTopicRequest.newBuilder()
                .setName(topic + ".dlq")
                .setPartitions(1)
                .setReplicationFactor(1)
                .putSettings("cleanup.policy", "compact")
                .build());
        produce("a");
        Worker worker = new Worker(topic, "");
        worker.receive(1);
        worker.settle(Action.REJECT, 0L);

        assertThat(awaitState(0, State.DEAD_LETTERING).getFailureReason()).isEqualTo("because");
    }

    @Test
    void traceShowsTheOutcomeOfATransaction() throws Exception {
        var transactions = TransactionServiceGrpc.newBlockingStub(broker.channel());
        var begin =
                BeginTransactionRequest.newBuilder().setTransactionalId(topic).build();
        var first = transactions.beginTransaction(begin).getTransaction();
        messages.produce(
                records(topic, 0, value("a")).toBuilder().setTransaction(first).build());
        assertThat(trace(0).getTransaction()).isEqualTo(TransactionOutcome.PENDING);

        transactions.abortTransaction(
                EndTransactionRequest.newBuilder().setTransaction(first).build());
        var second = transactions.beginTransaction(begin).getTransaction();
        messages.produce(
                records(topic, 0, value("b")).toBuilder().setTransaction(second).build());
        transactions.commitTransaction(
                EndTransactionRequest.newBuilder().setTransaction(second).build());
        new Worker(topic, "").receive(1);

        assertThat(trace(0).getTransaction()).isEqualTo(TransactionOutcome.ABORTED);
        assertThat(trace(0).getShareGroups(0).getSummary()).contains("aborted");
        assertThat(trace(1).getStatus()).isEqualTo(MessageTrace.Status.TRANSACTION_MARKER);
        assertThat(trace(2).getTransaction()).isEqualTo(TransactionOutcome.COMMITTED);
    }

    @Test
    void traceFindsTheLatestKeyAndExplainsMissingMessages() throws Exception {
        produceKeys("gone", "old", "k");
        for (int i = 0; i < 20; i++) {
            produceKeys("x", i < 5 ? "k" : "y", "k" + i);
        }
        deleteRecords(1);
        GroupServiceGrpc.newBlockingStub(broker.channel())
                .commitOffsets(CommitOffsetsRequest.newBuilder()
                        .setGroup(topic)
                        .addOffsets(PartitionCommit.newBuilder().setTopic(topic).setOffset(2))
                        .build());

        assertThat(trace("k").getOffset()).isEqualTo(16);
        for (int i = 0; i < 20; i++) {
            assertThat(trace("k" + i).getOffset()).isEqualTo(5 + 3 * i);
        }
        assertThat(trace("old").getTerm()).isPositive();
        assertThat(trace("old").getConsumerGroups(0).getPassed()).isTrue();
        assertThat(trace(2).getConsumerGroups(0).getPassed()).isFalse();
        assertThat(trace("gone").getStatus()).isEqualTo(MessageTrace.Status.KEY_NOT_FOUND);
        assertThat(trace(0).getStatus()).isEqualTo(MessageTrace.Status.DELETED);
        assertThat(post("trace-message", "{\"topic\":\"" + topic + "\",\"partition\":0,\"offset\":63}"))
                .contains("NOT_WRITTEN");
    }

    @Test
    void traceBoundsItsSearchAndItsRecord() {
        produceKeys("old");
        Bytes large = batch(Compression.ZSTD, "x".repeat(MIB - 100));
        for (int i = 0; i < 70; i++) {
            messages.produce(batches(topic, large));
        }

        assertThat(trace("old").getStatus()).isEqualTo(MessageTrace.Status.SEARCH_LIMIT_REACHED);
        MessageTrace trace = trace(1);
        assertThat(trace.getRecord().getValue().size()).isEqualTo(16 << 10);
        assertThat(trace.getRecordTruncated()).isTrue();
        assertThat(trace.getValueBytes()).isEqualTo(MIB - 100);
    }

    private MessageTrace trace(long offset) {
        return traces.traceMessage(TraceMessageRequest.newBuilder()
                .setTopic(topic)
                .setPartition(0)
                .setOffset(offset)
                .build());
    }

    private MessageTrace trace(String key) {
        return traces.traceMessage(TraceMessageRequest.newBuilder()
                .setTopic(topic)
                .setKey(utf8(key))
                .build());
    }

    private ShareMessage awaitState(long offset, State state) {
        return Await.until(
                        "offset " + offset + " is " + state,
                        () -> trace(offset).getShareGroupsList(),
                        groups -> !groups.isEmpty() && groups.get(0).getState() == state)
                .get(0);
    }

    private void produceKeys(String... keys) {
        messages.produce(records(
                topic,
                0,
                Stream.of(keys)
                        .map(key -> value("v").toBuilder().setKey(utf8(key)).build())
                        .toArray(Record[]::new)));
    }

    private void produce(String... values) {
        messages.produce(
                records(topic, 0, Stream.of(values).map(QueueApiTest::value).toArray(Record[]::new)));
    }

    private void deleteRecords(long beforeOffset) {
        admin.deleteRecords(DeleteRecordsRequest.newBuilder()
                .setTopic(topic)
                .setBeforeOffset(beforeOffset)
                .build());
    }

    private void redrive() {
        queues.redriveDeadLetters(RedriveDeadLettersRequest.newBuilder()
                .setGroup(topic)
                .setTopic(topic)
                .build());
    }

    private ShareGroupPartition progress() {
        return queues.describeShareGroup(
                        DescribeShareGroupRequest.newBuilder().setGroup(topic).build())
                .getPartitions(0);
    }

    /** Posts an action, and validates the response against the specification. */
    private static String post(String action, String body) throws Exception {
        String path = "/api/v1/actions/" + action;
        HttpRequest request = HttpRequest.newBuilder(broker.httpUri(path))
                .header("Content-Type", "application/json")
                .POST(HttpRequest.BodyPublishers.ofString(body))
                .build();
        HttpResponse<String> response = HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.ofString());
        new OpenApi(broker.http("/api/v1/openapi.yaml").body()).check("POST " + path, response);
        return response.body();
    }

    /** Uses pages of one dead letter. */
    private List<DeadLetter> deadLetters(String group) {
        List<DeadLetter> all = new ArrayList<>();
        var request = ListDeadLettersRequest.newBuilder()
                .setGroup(group)
                .setTopic(topic)
                .setLimit(1);
        do {
            ListDeadLettersResponse page = queues.listDeadLetters(request.build());
            all.addAll(page.getDeadLettersList());
            request.setPageToken(page.getNextPageToken());
        } while (!request.getPageToken().isEmpty());
        return all;
    }

    private List<DeadLetter> awaitDeadLetters(String group, int count) {
        return Await.until("there are " + count + " dead letters", () -> deadLetters(group), it -> it.size() >= count);
    }

    private final class Worker implements StreamObserver<ReceiveResponse> {
        private final BlockingQueue<String> received = new LinkedBlockingQueue<>();
        private final BlockingQueue<SettlementResult> results = new LinkedBlockingQueue<>();
        private final BlockingQueue<Boolean> spareRetries = new LinkedBlockingQueue<>();
        private final CompletableFuture<Status> end = new CompletableFuture<>();
        private final StreamObserver<ReceiveRequest> requests;
        private volatile long lastLeaseId;

        Worker(String group, String memberId) {
            this(group, memberId, topic);
        }

        Worker(String group, String memberId, String subscribed) {
            this(QueueSubscription.newBuilder()
                    .setGroup(group)
                    .addTopics(subscribed)
                    .setMemberId(memberId));
        }

        Worker(QueueSubscription.Builder subscription) {
            requests = QueueServiceGrpc.newStub(broker.channel()).receive(this);
            requests.onNext(
                    ReceiveRequest.newBuilder().setSubscribe(subscription).build());
            workers.add(this);
        }

        /** Returns each message as {@code offset:value#deliveryCount}. */
        List<String> receive(int count) throws InterruptedException {
            requests.onNext(ReceiveRequest.newBuilder().setCredits(count).build());
            List<String> taken = new ArrayList<>();
            while (taken.size() < count) {
                taken.add(received.take());
            }
            return taken;
        }

        /** Returns the offsets that failed. */
        List<Long> settle(Action action, Long... offsets) throws InterruptedException {
            send(action, offsets);
            return nextFailures();
        }

        void send(Action action, Long... offsets) {
            requests.onNext(ReceiveRequest.newBuilder()
                    .addSettlements(Settlement.newBuilder()
                            .setTopic(topic)
                            .setAction(action)
                            .setReason("because")
                            .addAllOffsets(List.of(offsets)))
                    .build());
        }

        void sendLingering(long offset) {
            var request = ReceiveRequest.newBuilder().setMayLinger(true);
            request.addSettlementsBuilder()
                    .setTopic(topic)
                    .setAction(Action.ACKNOWLEDGE)
                    .addOffsets(offset);
            requests.onNext(request.build());
        }

        List<Long> nextFailures() throws InterruptedException {
            return results.take().getFailuresList().stream()
                    .flatMap(failure -> failure.getOffsetsList().stream())
                    .toList();
        }

        void cancel() {
            requests.onError(new CancellationException());
        }

        @Override
        public void onNext(ReceiveResponse response) {
            results.addAll(response.getResultsList());
            if (response.hasHasSpareRetry()) {
                spareRetries.add(response.getHasSpareRetry());
            }
            for (LeasedMessages leased : response.getMessagesList()) {
                lastLeaseId = leased.getLeaseId();
                for (int i = 0; i < leased.getRecordsCount(); i++) {
                    Record record = leased.getRecords(i);
                    received.add(record.getOffset() + ":" + record.getValue().toStringUtf8() + "#"
                            + leased.getDeliveryCounts(i) + (record.getHeadersCount() > 0 ? " with headers" : ""));
                }
            }
        }

        @Override
        public void onError(Throwable thrown) {
            end.complete(Status.fromThrowable(thrown));
        }

        @Override
        public void onCompleted() {
            end.complete(Status.OK);
        }
    }
}
