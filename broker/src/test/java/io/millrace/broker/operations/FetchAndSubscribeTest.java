package io.millrace.broker.operations;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import io.millrace.broker.SingleBrokerTestBase;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.v1.DeleteTopicRequest;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.FetchPartition;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchedPartition;
import io.millrace.protocol.v1.ListOffsetsRequest;
import io.millrace.protocol.v1.ListOffsetsResponse;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.ReadFrom;
import io.millrace.protocol.v1.Record;
import io.millrace.protocol.v1.SubscribePartition;
import io.millrace.protocol.v1.SubscribeRequest;
import io.millrace.protocol.v1.SubscribeResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests for multi-partition fetches, subscriptions and timestamp lookups over gRPC. */
@Tag("slow")
class FetchAndSubscribeTest extends SingleBrokerTestBase {
    private static final int TIMEOUT_SECONDS = 60;

    private static FetchPartition at(String topic, int partition, long offset) {
        return FetchPartition.newBuilder()
                .setTopic(topic)
                .setPartition(partition)
                .setOffset(offset)
                .build();
    }

    private static FetchRequest.Builder many(FetchPartition... partitions) {
        return FetchRequest.newBuilder().addAllPartitions(List.of(partitions));
    }

    private static List<String> values(FetchedPartition partition) {
        return partition.getRecordsList().stream()
                .map(record -> record.getValue().toStringUtf8())
                .toList();
    }

    // Multi-partition fetches.

    @Test
    void fetchReturnsRecordsOrErrorPerPartition() {
        String topic = newTopic(4);
        messages.produce(records(topic, 0, value("a"), value("b")));
        messages.produce(records(topic, 2, value("c")));
        FetchResponse response = messages.fetch(many(
                        at(topic, 2, 0),
                        at(topic, 0, 1),
                        at(topic, 1, 0),
                        at(topic, 9, 0),
                        at("nowhere", 0, 0),
                        at(topic, 3, 7))
                .build());
        assertThat(response.getRecordsList()).isEmpty();
        assertThat(response.getPartitionsList()).hasSize(6);
        assertThat(values(response.getPartitions(0))).containsExactly("c");
        assertThat(values(response.getPartitions(1))).containsExactly("b");
        assertThat(response.getPartitions(1).getNextOffset()).isEqualTo(2);
        assertThat(response.getPartitions(1).getHighWatermark()).isEqualTo(2);
        assertThat(values(response.getPartitions(2))).isEmpty();
        assertThat(response.getPartitions(2).hasError()).isFalse();
        assertThat(response.getPartitions(3).getError().getReason()).isEqualTo(ErrorReason.UNKNOWN_PARTITION);
        assertThat(response.getPartitions(4).getError().getReason()).isEqualTo(ErrorReason.UNKNOWN_TOPIC);
        assertThat(response.getPartitions(5).getError().getReason()).isEqualTo(ErrorReason.OFFSET_OUT_OF_RANGE);
        assertThat(response.getPartitions(5).getError().getMetadataMap()).containsEntry("latest_offset", "0");
    }

    @Test
    void delayedFetchCompletesWhenAnyPartitionGetsRecord() throws Exception {
        String topic = newTopic(3);
        CompletableFuture<FetchResponse> waiting = CompletableFuture.supplyAsync(
                () -> messages.fetch(many(at(topic, 0, 0), at(topic, 1, 0), at(topic, 2, 0))
                        .setMaxWaitMillis(60_000)
                        .build()));
        messages.produce(records(topic, 1, value("wake up")));
        FetchResponse response = waiting.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
        assertThat(values(response.getPartitions(1))).containsExactly("wake up");
    }

    @Test
    void delayedFetchWaitsForMinBytesAcrossPartitions() throws Exception {
        String topic = newTopic(2);
        CompletableFuture<FetchResponse> waiting =
                CompletableFuture.supplyAsync(() -> messages.fetch(many(at(topic, 0, 0), at(topic, 1, 0))
                        .setMinBytes(3_000)
                        .setMaxWaitMillis(60_000)
                        .build()));
        Record large = value("x".repeat(1_000));
        messages.produce(records(topic, 0, large));
        messages.produce(records(topic, 1, large));
        assertThat(waiting).isNotDone();
        messages.produce(records(topic, 0, large));
        FetchResponse response = waiting.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
        assertThat(response.getPartitions(0).getRecordsCount()).isEqualTo(2);
        assertThat(response.getPartitions(1).getRecordsCount()).isEqualTo(1);
    }

    @Test
    void maxBytesAppliesAcrossPartitionsWithoutSkippingRecords() {
        String topic = newTopic(3);
        for (int partition = 0; partition < 3; partition++) {
            messages.produce(records(topic, partition, value("x".repeat(10_000))));
        }
        FetchRequest.Builder request =
                FetchRequest.newBuilder().setMaxBytes(15_000).setFormat(FetchRequest.Format.RECORD_BATCHES);
        for (int partition = 0; partition < 3; partition++) {
            request.addPartitions(at(topic, partition, 0).toBuilder().setMaxBytes(15_000));
        }
        FetchResponse response = messages.fetch(request.build());
        assertThat(response.getPartitions(0).getRecordBatches().size()).isGreaterThan(10_000);
        for (int partition = 1; partition < 3; partition++) {
            assertThat(response.getPartitions(partition).getRecordBatches()).isEmpty();
            assertThat(response.getPartitions(partition).getNextOffset()).isZero();
            assertThat(response.getPartitions(partition).getHighWatermark()).isEqualTo(1);
        }
    }

    /** Otherwise a client could expand a few kilobytes to hundreds of megabytes by listing the partition repeatedly. */
    @Test
    void compressedBatchesCountWithDecompressedSize() {
        String topic = newTopic(5);
        String large = "0".repeat(900_000);
        FetchRequest.Builder request = FetchRequest.newBuilder().setMaxBytes(1_000_000);
        for (int partition = 0; partition < 5; partition++) {
            var write = batches(topic, batch(Compression.ZSTD, large, large)).toBuilder()
                    .setPartition(partition);
            assertThat(messages.produce(write.build()).getBaseOffset()).isZero();
            request.addPartitions(at(topic, partition, 0));
        }
        FetchResponse response = messages.fetch(request.build());
        assertThat(response.getPartitionsCount()).isEqualTo(5);
        assertThat(response.getSerializedSize()).isBetween(900_000, 2_000_000);
    }

    @Test
    void repeatedPartitionIsReadOnlyOnce() {
        String topic = newTopic(1);
        FetchResponse response =
                messages.fetch(many(at(topic, 0, 0), at(topic, 0, 0)).build());
        assertThat(response.getPartitions(0).hasError()).isFalse();
        assertThat(response.getPartitions(1).getError().getMessage()).contains("more than once");
    }

    @Test
    void mixingSingleAndMultiPartitionFetchIsRejected() {
        String topic = newTopic(1);
        GrpcError error = failure(() ->
                messages.fetch(fetch(topic, 0, 0).addPartitions(at(topic, 0, 0)).build()));
        assertThat(error.code()).isEqualTo(Status.Code.INVALID_ARGUMENT);
        assertThat(error.data()).containsEntry("field", "partitions");
    }

    // Timestamps and follower reads.

    @Test
    void offsetIsFoundByTimestamp() {
        String topic = newTopic(1);
        for (long at : List.of(1_000L, 3_000L, 2_000L, 4_000L)) {
            messages.produce(records(
                    topic,
                    0,
                    value("at " + at).toBuilder().setTimestampMillis(at).build()));
        }
        assertThat(offsets(topic, 2_500).getOffsetAtTimestamp()).isEqualTo(1);
        assertThat(offsets(topic, 2_500).getTimestampMillis()).isEqualTo(3_000);
        assertThat(offsets(topic, 4_000).getOffsetAtTimestamp()).isEqualTo(3);
        assertThat(offsets(topic, 4_001).hasOffsetAtTimestamp()).isFalse();
        assertThat(offsets(topic, 4_001).getLatest()).isEqualTo(4);
    }

    private static ListOffsetsResponse offsets(String topic, long timestamp) {
        return messages.listOffsets(ListOffsetsRequest.newBuilder()
                .setTopic(topic)
                .setTimestampMillis(timestamp)
                .build());
    }

    @Test
    void linearizableReadWorksOnLeaderAndAnyReplica() {
        String topic = newTopic(1);
        messages.produce(records(topic, 0, value("a")));
        for (ReadFrom from : List.of(ReadFrom.LEADER, ReadFrom.ANY_REPLICA)) {
            FetchResponse response = messages.fetch(
                    fetch(topic, 0, 0).setReadFrom(from).setLinearizable(true).build());
            assertThat(response.getRecordsCount()).isEqualTo(1);
        }
        GrpcError error = failure(
                () -> messages.fetch(fetch(topic, 0, 0).setReadFromValue(7).build()));
        assertThat(error.data()).containsEntry("field", "read_from");
    }

    // Subscriptions.

    /** The responses of one subscription, requested one at a time. */
    private static final class Stream
            implements ClientResponseObserver<SubscribeRequest, SubscribeResponse>, AutoCloseable {
        private static final Object COMPLETED = new Object();

        private final BlockingQueue<Object> seen = new LinkedBlockingQueue<>();
        private @Nullable ClientCallStreamObserver<SubscribeRequest> call;

        static Stream of(SubscribeRequest.Builder request) {
            Stream stream = new Stream();
            MessageServiceGrpc.newStub(broker.channel()).subscribe(request.build(), stream);
            return stream;
        }

        @Override
        public void beforeStart(ClientCallStreamObserver<SubscribeRequest> started) {
            call = started;
            started.disableAutoRequestWithInitial(0);
        }

        Object next() throws InterruptedException {
            Objects.requireNonNull(call).request(1);
            return Objects.requireNonNull(
                    seen.poll(TIMEOUT_SECONDS, TimeUnit.SECONDS), "timed out waiting for a response");
        }

        SubscribeResponse response() throws InterruptedException {
            return (SubscribeResponse) next();
        }

        FetchedPartition fetched() throws InterruptedException {
            return response().getFetched();
        }

        @Override
        public void onNext(SubscribeResponse response) {
            seen.add(response);
        }

        @Override
        public void onError(Throwable thrown) {
            seen.add(thrown);
        }

        @Override
        public void onCompleted() {
            seen.add(COMPLETED);
        }

        @Override
        public void close() {
            Objects.requireNonNull(call).cancel("the test is over", null);
        }
    }

    private static SubscribePartition.Builder from(String topic, int partition) {
        return SubscribePartition.newBuilder().setTopic(topic).setPartition(partition);
    }

    private static SubscribeRequest.Builder subscribe(SubscribePartition.Builder... partitions) {
        SubscribeRequest.Builder request = SubscribeRequest.newBuilder();
        List.of(partitions).forEach(request::addPartitions);
        return request;
    }

    @Test
    void subscriptionReportsStartOffsetAndThenStreamsRecords() throws Exception {
        String topic = newTopic(1);
        messages.produce(records(topic, 0, value("a"), value("b")));
        try (Stream stream = Stream.of(subscribe(from(topic, 0)))) {
            FetchedPartition first = stream.fetched();
            assertThat(first.getNextOffset()).isZero();
            assertThat(first.getHighWatermark()).isEqualTo(2);
            assertThat(values(stream.fetched())).containsExactly("a", "b");
            messages.produce(records(topic, 0, value("c")));
            FetchedPartition last = stream.fetched();
            assertThat(values(last)).containsExactly("c");
            assertThat(last.getNextOffset()).isEqualTo(3);
        }
    }

    @Test
    void subscriptionStartsAtEndOffsetOrTimestamp() throws Exception {
        String topic = newTopic(1);
        for (long at : List.of(1_000L, 2_000L, 3_000L)) {
            messages.produce(records(
                    topic,
                    0,
                    value("at " + at).toBuilder().setTimestampMillis(at).build()));
        }
        try (Stream latest = Stream.of(subscribe(from(topic, 0).setEnd(SubscribePartition.End.LATEST)));
                Stream offset = Stream.of(subscribe(from(topic, 0).setOffset(2)));
                Stream time = Stream.of(subscribe(from(topic, 0).setTimestampMillis(1_500)));
                Stream later = Stream.of(subscribe(from(topic, 0).setTimestampMillis(9_999)))) {
            assertThat(latest.fetched().getNextOffset()).isEqualTo(3);
            assertThat(offset.fetched().getNextOffset()).isEqualTo(2);
            assertThat(time.fetched().getNextOffset()).isEqualTo(1);
            assertThat(later.fetched().getNextOffset()).isEqualTo(3);
            assertThat(values(offset.fetched())).containsExactly("at 3000");
            assertThat(values(time.fetched())).containsExactly("at 2000", "at 3000");
            messages.produce(records(topic, 0, value("new")));
            assertThat(values(latest.fetched())).containsExactly("new");
            assertThat(values(later.fetched())).containsExactly("new");
        }
    }

    @Test
    void batchSubscriptionReturnsStoredBatchesUnchanged() throws Exception {
        String topic = newTopic(1);
        Bytes batch = batch("a", "b", "c");
        messages.produce(batches(topic, batch));
        try (Stream stream = Stream.of(subscribe(from(topic, 0)).setFormat(FetchRequest.Format.RECORD_BATCHES))) {
            stream.fetched();
            FetchedPartition fetched = stream.fetched();
            assertThat(fetched.getNextOffset()).isEqualTo(3);
            for (RecordBatch read :
                    RecordBatches.iterate(Bytes.wrap(fetched.getRecordBatches().toByteArray()))) {
                assertThat(read.crc()).isEqualTo(RecordBatch.at(batch, 0).crc());
            }
        }
    }

    @Test
    void partitionErrorIsReportedInStreamAndOthersContinue() throws Exception {
        String topic = newTopic(2);
        messages.produce(records(topic, 0, value("a")));
        try (Stream stream =
                Stream.of(subscribe(from(topic, 0), from(topic, 1).setOffset(5), from(topic, 7), from("nowhere", 0)))) {
            List<SubscribeResponse> responses = new ArrayList<>();
            for (int i = 0; i < 6; i++) {
                responses.add(stream.response());
            }
            assertThat(responses.stream()
                            .filter(SubscribeResponse::getEnded)
                            .map(response -> response.getFetched().getError().getReason()))
                    .containsExactlyInAnyOrder(
                            ErrorReason.OFFSET_OUT_OF_RANGE, ErrorReason.UNKNOWN_PARTITION, ErrorReason.UNKNOWN_TOPIC);
            assertThat(responses.stream().flatMap(response -> values(response.getFetched()).stream()))
                    .containsExactly("a");
            messages.produce(records(topic, 0, value("b")));
            assertThat(values(stream.fetched())).containsExactly("b");
        }
    }

    @Test
    void subscriptionCompletesWhenLastPartitionEnds() throws Exception {
        try (Stream stream = Stream.of(subscribe(from("nowhere", 0)))) {
            assertThat(stream.response().getEnded()).isTrue();
            assertThat(stream.next()).isSameAs(Stream.COMPLETED);
        }
    }

    @Test
    void subscriptionDoesNotContinueIntoRecreatedTopic() throws Exception {
        String topic = newTopic(1);
        messages.produce(records(topic, 0, value("old")));
        try (Stream stream = Stream.of(subscribe(from(topic, 0)))) {
            stream.fetched();
            stream.fetched();
            admin.deleteTopic(DeleteTopicRequest.newBuilder().setName(topic).build());
            create(topic, 1, 1);
            messages.produce(records(topic, 0, value("new"), value("newer")));
            SubscribeResponse last = stream.response();
            while (!last.getEnded()) {
                assertThat(values(last.getFetched())).isEmpty();
                last = stream.response();
            }
            assertThat(last.getFetched().getError().getReason()).isEqualTo(ErrorReason.UNKNOWN_TOPIC);
        }
    }

    /** One client leaves 20 MB unread while another reads all of it. */
    @Test
    void stalledSubscriberBlocksNoOneAndLosesNothing() throws Exception {
        String topic = newTopic(1);
        String large = "x".repeat(500_000);
        for (int i = 0; i < 40; i++) {
            messages.produce(records(topic, 0, value(i + " " + large)));
        }
        try (Stream slow = Stream.of(subscribe(from(topic, 0)));
                Stream fast = Stream.of(subscribe(from(topic, 0)))) {
            assertThat(offsetsOf(fast, 40)).hasSize(40);
            assertThat(offsetsOf(slow, 40)).hasSize(40).isSorted().doesNotHaveDuplicates();
        }
    }

    private static List<Long> offsetsOf(Stream stream, int count) throws InterruptedException {
        List<Long> offsets = new ArrayList<>();
        while (offsets.size() < count) {
            stream.fetched().getRecordsList().forEach(record -> offsets.add(record.getOffset()));
        }
        return offsets;
    }

    @Test
    void emptyOrDuplicateSubscriptionIsRejected() throws Exception {
        String topic = newTopic(1);
        for (SubscribeRequest.Builder request :
                List.of(SubscribeRequest.newBuilder(), subscribe(from(topic, 0), from(topic, 0)))) {
            try (Stream stream = Stream.of(request)) {
                assertThat(Status.fromThrowable((Throwable) stream.next()).getCode())
                        .isEqualTo(Status.Code.INVALID_ARGUMENT);
            }
        }
    }
}
