package io.millrace.broker.operations;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.millrace.broker.SingleBrokerTestBase;
import io.millrace.protocol.v1.CommitResult;
import io.millrace.protocol.v1.ConsumeAssignment;
import io.millrace.protocol.v1.ConsumeCommit;
import io.millrace.protocol.v1.ConsumeRequest;
import io.millrace.protocol.v1.ConsumeResponse;
import io.millrace.protocol.v1.ConsumeSubscription;
import io.millrace.protocol.v1.DeleteTopicRequest;
import io.millrace.protocol.v1.DescribeGroupRequest;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.FetchedPartition;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.Header;
import io.millrace.protocol.v1.Record;
import io.millrace.protocol.v1.SubscribePartition;
import io.millrace.testing.Await;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the {@code Consume} stream with a real broker. Each test uses its topic's name as the group name. */
@Timeout(120)
@Tag("slow")
class ConsumeStreamTest extends SingleBrokerTestBase {
    private static final class Client implements StreamObserver<ConsumeResponse> {
        private final BlockingQueue<ConsumeResponse> responses = new LinkedBlockingQueue<>();
        private final CompletableFuture<StatusRuntimeException> end = new CompletableFuture<>();
        private final ClientCallStreamObserver<ConsumeRequest> requests = (ClientCallStreamObserver<ConsumeRequest>)
                GroupServiceGrpc.newStub(broker.channel()).consume(this);

        @Override
        public void onNext(ConsumeResponse response) {
            responses.add(response);
        }

        @Override
        public void onError(Throwable thrown) {
            end.complete((StatusRuntimeException) thrown);
        }

        @Override
        public void onCompleted() {
            end.complete(Status.OK.asRuntimeException());
        }

        Client subscribe(ConsumeSubscription.Builder subscription) {
            requests.onNext(
                    ConsumeRequest.newBuilder().setSubscribe(subscription).build());
            return this;
        }

        Client commit(String topic, int partition, long offset) {
            requests.onNext(ConsumeRequest.newBuilder()
                    .setCommit(ConsumeCommit.newBuilder()
                            .setTopic(topic)
                            .setPartition(partition)
                            .setOffset(offset))
                    .build());
            return this;
        }

        /** Returns the next response that matches, and skips the others. */
        ConsumeResponse next(Predicate<ConsumeResponse> condition) throws InterruptedException {
            while (true) {
                ConsumeResponse response =
                        Objects.requireNonNull(responses.poll(60, TimeUnit.SECONDS), () -> "no response; " + end);
                if (condition.test(response)) {
                    return response;
                }
            }
        }

        FetchedPartition batch() throws InterruptedException {
            return next(ConsumeResponse::hasBatch).getBatch();
        }

        CommitResult result() throws InterruptedException {
            return next(ConsumeResponse::hasCommitted).getCommitted();
        }

        ConsumeAssignment assignment(Predicate<ConsumeAssignment> condition) throws InterruptedException {
            return next(response -> response.hasAssignment() && condition.test(response.getAssignment()))
                    .getAssignment();
        }

        void leave() throws Exception {
            requests.onCompleted();
            assertThat(end.get().getStatus().getCode()).isEqualTo(Status.Code.OK);
        }

        GrpcError error() throws Exception {
            return errorOf(end.get());
        }
    }

    private static ConsumeSubscription.Builder to(String topic) {
        return ConsumeSubscription.newBuilder().setGroup(topic).addTopics(topic);
    }

    private static void write(String topic, int partition, String... values) {
        Record[] records = Stream.of(values).map(SingleBrokerTestBase::value).toArray(Record[]::new);
        assertThat(messages.produce(records(topic, partition, records)).getRecordCount())
                .isEqualTo(values.length);
    }

    private static List<String> values(FetchedPartition batch) {
        return batch.getRecordsList().stream()
                .map(record -> record.getValue().toStringUtf8())
                .toList();
    }

    private static void awaitMetric(String line) {
        Await.until(
                "the metrics have " + line,
                () -> broker.http("/metrics").body().lines().anyMatch(found -> found.matches(line)));
    }

    @Test
    void halfCloseFinishesCommitsAndTheNextStreamResumesThere() throws Exception {
        String topic = newTopic(1);
        Record first = value("a").toBuilder()
                .setKey(utf8("key"))
                .setTimestampMillis(System.currentTimeMillis())
                .addHeaders(Header.newBuilder().setKey("name").setValue(utf8("header")))
                .build();
        var _ = messages.produce(records(topic, 0, first, value("b"), value("c")));

        Client client = new Client().subscribe(to(topic).setMaxUncommittedRecords(2));
        FetchedPartition batch = client.batch();
        assertThat(batch.getRecords(0)).isEqualTo(first);
        assertThat(values(batch)).containsExactly("a", "b");
        assertThat(batch.getNextOffset()).isEqualTo(2);
        client.commit(topic, 0, 1).leave();
        assertThat(client.result().getCommittedOffset()).isEqualTo(1);
        assertThat(GroupServiceGrpc.newBlockingStub(broker.channel())
                        .describeGroup(DescribeGroupRequest.newBuilder()
                                .setGroup(topic)
                                .build())
                        .getMembersList())
                .isEmpty();

        Client next = new Client().subscribe(to(topic));
        assertThat(values(next.batch())).containsExactly("b", "c");
        next.leave();
    }

    @Test
    void twoStreamsSharePartitionsWithoutDuplicatesAndOneTakesOverWhenTheOtherIsCancelled() throws Exception {
        String topic = newTopic(2);
        write(topic, 0, "old");
        write(topic, 1, "old");
        Client first = new Client().subscribe(to(topic));
        assertThat(List.of(first.batch().getPartition(), first.batch().getPartition()))
                .containsExactlyInAnyOrder(0, 1);

        // The session outlasts the test, so only a leave can free this member's partition.
        Client second = new Client().subscribe(to(topic).setSessionTimeoutMillis(600_000));
        int moved = first.assignment(assignment -> assignment.getRevokingCount() > 0)
                .getRevoking(0)
                .getPartitions(0);
        write(topic, moved, "new");
        assertThat(first.commit(topic, moved, 1).result().getCommittedOffset()).isEqualTo(1);
        FetchedPartition taken = second.batch();
        assertThat(taken.getPartition()).isEqualTo(moved);
        assertThat(values(taken)).containsExactly("new");
        assertThat(first.commit(topic, moved, 1).result().getError().getReason())
                .isEqualTo(ErrorReason.PARTITION_NOT_OWNED);
        awaitMetric("millrace_consume_streams(\\{.*})? 2(\\.0)?");

        second.requests.cancel("crashed", null);
        assertThat(first.batch()).isEqualTo(taken);
        first.leave();
    }

    @Test
    void latestStartPositionIsCommittedSoThatTheNextOwnerSkipsNothing() throws Exception {
        String topic = newTopic(1);
        write(topic, 0, "before");
        ConsumeSubscription.Builder latest = to(topic).setStart(SubscribePartition.End.LATEST);
        Client client = new Client().subscribe(latest);
        assertThat(client.result().getCommittedOffset()).isEqualTo(1);
        client.leave();

        write(topic, 0, "after");
        Client next = new Client().subscribe(latest);
        assertThat(values(next.batch())).containsExactly("after");
        next.leave();
    }

    @Test
    void recreatedTopicIsReadFromItsStart() throws Exception {
        String topic = newTopic(1);
        write(topic, 0, "a", "b");
        Client client = new Client().subscribe(to(topic));
        long oldId = client.batch().getTopicId();
        assertThat(client.commit(topic, 0, 2).result().getCommittedOffset()).isEqualTo(2);

        var _ = admin.deleteTopic(DeleteTopicRequest.newBuilder().setName(topic).build());
        create(topic, 1, 1);
        write(topic, 0, "x", "y", "z");
        FetchedPartition batch = client.batch();
        assertThat(batch.getTopicId()).isNotEqualTo(oldId);
        assertThat(values(batch)).containsExactly("x", "y", "z");
        client.leave();
    }

    @Test
    void clientThatNeverCommitsIsRemovedAndItsMemoryIsReleased() throws Exception {
        String topic = newTopic(1);
        write(topic, 0, "a", "b");
        Client client =
                new Client().subscribe(to(topic).setMaxUncommittedRecords(1).setProcessingTimeoutMillis(1_000));

        assertThat(client.error().reason()).isEqualTo(ErrorReason.REQUEST_TIMED_OUT);
        awaitMetric("millrace_consume_streams(\\{.*})? 0(\\.0)?");
        awaitMetric("millrace_response_buffer_bytes(\\{.*})? 0(\\.0)?");
    }

    @Test
    void filteredStreamCommitsPastSkippedRecordsAndCountsFailures() throws Exception {
        String topic = newTopic(1);
        write(topic, 0, "1", "not JSON", "20", "3");
        Client client = new Client().subscribe(to(topic).setFilter("json > 10"));

        assertThat(values(client.batch())).containsExactly("20");
        client.commit(topic, 0, 3).next(response -> response.getCommitted().getCommittedOffset() == 4);
        awaitMetric("millrace_filter_failures_total(\\{.*})? [1-9].*");
        client.leave();
        assertInvalid(new Client().subscribe(to(topic).setFilter("json >")), "filter");
    }

    @Test
    void memberWithAnotherFilterCannotJoin() throws Exception {
        String topic = newTopic(2);
        write(topic, 0, "20");
        Client first = new Client().subscribe(to(topic).setFilter("json > 10"));
        assertThat(values(first.batch())).containsExactly("20");

        assertInvalid(new Client().subscribe(to(topic).setFilter("json <= 10")), "filter");
        assertInvalid(new Client().subscribe(to(topic)), "filter");
        first.leave();
    }

    @Test
    void streamEndsAtARecordThatItsFilterCannotEvaluate() throws Exception {
        String topic = newTopic(1);
        write(topic, 0, "20", "1", "\"30\"", "40");
        Client client = new Client().subscribe(to(topic).setFilter("json > 10"));

        assertThat(values(client.batch())).containsExactly("20");
        client.commit(topic, 0, 1);
        assertThat(client.error().reason()).isEqualTo(ErrorReason.FILTER_FAILED);
        assertThat(client.error().data()).containsEntry("partition", "0").containsEntry("offset", "2");
    }

    @Test
    void invalidRequestsEndTheStream() throws Exception {
        assertInvalid(new Client().commit("t", 0, 0), "request");
        assertInvalid(new Client().subscribe(to("t")).subscribe(to("t")), "request");
        assertInvalid(new Client().subscribe(to("t").clearGroup()), "group");
        assertInvalid(new Client().subscribe(to("t").clearTopics()), "topics");
        assertInvalid(new Client().subscribe(to("t").setPattern("(")), "pattern");
        assertInvalid(new Client().subscribe(to("t").setStartValue(9)), "start");
        assertInvalid(new Client().subscribe(to("t").setMaxUncommittedRecords(-1)), "max_uncommitted_records");
        assertInvalid(new Client().subscribe(to("t").setProcessingTimeoutMillis(1)), "processing_timeout_millis");
        assertInvalid(new Client().subscribe(to("t").setSessionTimeoutMillis(1)), "session_timeout_millis");
        Client empty = new Client();
        empty.requests.onCompleted();
        assertInvalid(empty, "subscribe");
        assertThat(new Client().subscribe(to("t").addTopics("a b")).error().reason())
                .isEqualTo(ErrorReason.INVALID_TOPIC_NAME);
    }

    private static void assertInvalid(Client client, String field) throws Exception {
        assertThat(client.error().reason()).isEqualTo(ErrorReason.INVALID_REQUEST);
        assertThat(client.error().data()).containsEntry("field", field);
    }
}
