package io.millrace.broker.operations;

import static io.millrace.protocol.v1.ErrorReason.INVALID_REQUEST;
import static io.millrace.protocol.v1.ErrorReason.INVALID_TRANSACTION_STATE;
import static io.millrace.protocol.v1.ErrorReason.PRODUCER_FENCED;
import static io.millrace.protocol.v1.ErrorReason.TRANSACTION_ABORTED;
import static io.millrace.protocol.v1.ErrorReason.UNKNOWN_TOPIC;
import static io.millrace.protocol.v1.ErrorReason.UNKNOWN_TRANSACTIONAL_ID;
import static io.millrace.protocol.v1.ErrorReason.UNSTABLE_OFFSETS;
import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Context;
import io.grpc.stub.StreamObserver;
import io.millrace.broker.SingleBrokerTestBase;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.TransactionMarker;
import io.millrace.protocol.v1.BeginTransactionRequest;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.DeleteTopicRequest;
import io.millrace.protocol.v1.DescribeTransactionRequest;
import io.millrace.protocol.v1.EndTransactionRequest;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.FetchOffsetsRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchedPartition;
import io.millrace.protocol.v1.ForceAbortTransactionRequest;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.Isolation;
import io.millrace.protocol.v1.ListOffsetsRequest;
import io.millrace.protocol.v1.ListOffsetsResponse;
import io.millrace.protocol.v1.ListTransactionsRequest;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.PartitionCommit;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.ProduceResponse;
import io.millrace.protocol.v1.ProduceStreamRequest;
import io.millrace.protocol.v1.ProduceStreamResponse;
import io.millrace.protocol.v1.SubscribePartition;
import io.millrace.protocol.v1.SubscribeRequest;
import io.millrace.protocol.v1.SubscribeResponse;
import io.millrace.protocol.v1.TopicPartitions;
import io.millrace.protocol.v1.Transaction;
import io.millrace.protocol.v1.TransactionDescription;
import io.millrace.protocol.v1.TransactionPartition;
import io.millrace.protocol.v1.TransactionServiceGrpc;
import io.millrace.protocol.v1.TransactionState;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests transactions over gRPC, as a client without a library uses them. {@code AuthorizationTest} covers the ACLs. */
@Tag("slow")
@Timeout(120)
class TransactionApiTest extends SingleBrokerTestBase {
    private final TransactionServiceGrpc.TransactionServiceBlockingStub transactions =
            TransactionServiceGrpc.newBlockingStub(broker.channel());
    private final GroupServiceGrpc.GroupServiceBlockingStub groups = GroupServiceGrpc.newBlockingStub(broker.channel());

    /** Also the name of the transactional id and of the group. */
    private String topic = "";

    @BeforeEach
    void createTopic() {
        topic = newTopic(2);
    }

    @Test
    void commitMakesRecordsOfAllPartitionsVisible() {
        Transaction transaction = begin();
        write(transaction, 0, "a");
        write(transaction, 1, "b");
        messages.produce(records(topic, 0, value("plain")));

        assertThat(committed(0)).isEmpty();
        assertThat(read(0, Isolation.READ_UNCOMMITTED)).containsExactly("a", "plain");
        assertThat(describe().getState()).isEqualTo(TransactionState.TRANSACTION_STATE_ONGOING);
        assertThat(describe().getPartitionsList())
                .extracting(TransactionPartition::getPartition)
                .containsExactly(0, 1);
        assertThat(listed(TransactionState.TRANSACTION_STATE_ONGOING)).contains(topic);

        commit(transaction);

        assertThat(committed(0)).containsExactly("a", "plain");
        assertThat(committed(1)).containsExactly("b");
        assertThat(listed(TransactionState.TRANSACTION_STATE_ONGOING)).doesNotContain(topic);
    }

    @Test
    void abortedRecordsAreHiddenAndDoNotSuppressTheirRetry() {
        topic = newTopicWith(Map.of("deduplication.window.ms", "600000"));
        Transaction first = begin();
        write(first, 0, "a");
        Transaction second = abort(first);
        write(second, 0, "a");
        write(second, 0, "b");
        commit(second);

        assertThat(committed(0)).containsExactly("a", "b");
        assertThat(read(0, Isolation.READ_UNCOMMITTED)).containsExactly("a", "a", "b");
    }

    @Test
    void openTransactionLimitsLookupsAndShowsInTheMetrics() throws Exception {
        messages.produce(records(topic, 0, value("plain")));
        Transaction transaction = begin();
        write(transaction, 0, "a");
        write(transaction, 0, "b");

        ListOffsetsResponse offsets = messages.listOffsets(
                ListOffsetsRequest.newBuilder().setTopic(topic).build());
        assertThat(offsets.getLatest()).isEqualTo(3);
        assertThat(offsets.getLastStableOffset()).isEqualTo(1);
        assertThat(broker.http("/metrics").body())
                .contains("millrace_partition_transactions_open{topic=\"" + topic + "\"} 1")
                .contains("millrace_stable_offset_lag_max{topic=\"" + topic + "\"} 2");
        try (Context.CancellableContext call = Context.current().withCancellation()) {
            Iterator<SubscribeResponse> stream = call.call(() -> messages.subscribe(SubscribeRequest.newBuilder()
                    .addPartitions(
                            SubscribePartition.newBuilder().setTopic(topic).setEnd(SubscribePartition.End.LATEST))
                    .build()));
            assertThat(stream.next().getFetched().getNextOffset()).isEqualTo(1);

            commit(transaction);

            FetchedPartition fetched = stream.next().getFetched();
            assertThat(fetched.getRecordsList())
                    .extracting(record -> record.getOffset())
                    .containsExactly(1L, 2L);
            assertThat(fetched.getNextOffset()).isEqualTo(4);
        }
    }

    @Test
    void offsetsBecomeVisibleOnlyWithTheCommit() {
        messages.produce(records(topic, 0, value("a"), value("b")));
        Transaction first = begin();
        sendOffset(first, 1);
        assertThat(failure(() -> offsets(true)).reason()).isEqualTo(UNSTABLE_OFFSETS);
        assertThat(offsets(false)).doesNotContain(1L);
        assertThat(describe().getGroupsList()).containsExactly(topic);

        Transaction second = commit(first);
        assertThat(offsets(true)).containsExactly(1L);

        sendOffset(second, 2);
        abort(second);
        assertThat(offsets(true)).containsExactly(1L);
    }

    @Test
    void newProducerFencesTheOldOneAndAbortsItsTransaction() {
        Transaction old = begin();
        write(old, 0, "old");

        Transaction current = begin();

        assertThat(failure(() -> write(old, 0, "zombie")).reason()).isEqualTo(PRODUCER_FENCED);
        assertThat(failure(() -> sendOffset(old, 0)).reason()).isEqualTo(PRODUCER_FENCED);
        assertThat(failure(() -> commit(old)).reason()).isEqualTo(PRODUCER_FENCED);
        assertThat(failure(() -> transactions.beginTransaction(
                                beginRequest().setPrevious(old).build()))
                        .reason())
                .isEqualTo(PRODUCER_FENCED);
        write(current, 0, "new");
        commit(current);
        assertThat(committed(0)).containsExactly("new");
    }

    @Test
    void timeoutAbortsTheTransactionAndReleasesReaders() {
        // The broker may be so slow that the transaction ends before its record is written.
        Transaction transaction = transactions
                .beginTransaction(beginRequest().setTimeoutMillis(200).build())
                .getTransaction();
        try (Writer writer = new Writer()) {
            writer.send(request(transaction, 0, "slow"));
            assertThat(writer.nextError()).isIn(ErrorReason.ERROR_REASON_UNSPECIFIED, TRANSACTION_ABORTED);
        }
        messages.produce(records(topic, 0, value("plain")));

        long offset = 0;
        FetchResponse fetched;
        do {
            fetched = messages.fetch(
                    fetch(topic, 0, offset).setMaxWaitMillis(10_000).build());
            offset = fetched.getNextOffset();
        } while (values(fetched).isEmpty());

        assertThat(values(fetched)).containsExactly("plain");
        GrpcError error = failure(() -> commit(transaction));
        assertThat(error.reason()).isEqualTo(TRANSACTION_ABORTED);
        assertThat(error.data()).containsEntry("cause", "TIMEOUT");
        assertThat(abort(transaction).getProducerEpoch()).isGreaterThan(transaction.getProducerEpoch());
    }

    @Test
    void repeatedCommitSucceedsAndAbortAfterCommitFails() {
        Transaction transaction = begin();
        write(transaction, 0, "a");
        Transaction next = commit(transaction);

        assertThat(commit(transaction)).isEqualTo(next);
        assertThat(failure(() -> abort(transaction)).reason()).isEqualTo(INVALID_TRANSACTION_STATE);
        assertThat(committed(0)).containsExactly("a");

        begin();
        assertThat(transactions.commitTransaction(end(transaction)).hasNext()).isFalse();
    }

    @Test
    void lateWriteCannotJoinTheNextTransaction() {
        Transaction first = begin();
        try (Writer writer = new Writer()) {
            writer.send(request(first, 0, "first"));
            assertThat(writer.nextError()).isEqualTo(ErrorReason.ERROR_REASON_UNSPECIFIED);
            Transaction second = abort(first);
            write(second, 0, "second");

            // The stream has cached the transaction number of partition 0, so that write reaches the partition.
            writer.send(request(first, 0, "late"));
            assertThat(writer.nextError()).isIn(TRANSACTION_ABORTED, PRODUCER_FENCED);
            assertThat(failure(() -> write(first, 1, "late")).reason()).isIn(TRANSACTION_ABORTED, PRODUCER_FENCED);
            commit(second);
        }

        assertThat(read(0, Isolation.READ_UNCOMMITTED)).containsExactly("first", "second");
        assertThat(read(1, Isolation.READ_UNCOMMITTED)).isEmpty();
        assertThat(committed(0)).containsExactly("second");
    }

    @Test
    void lateEndRequestCannotEndALaterTransaction() {
        Transaction first = begin();
        write(first, 0, "first");
        Transaction second = commit(first);
        write(second, 0, "second");

        commit(first);
        assertThat(failure(() -> abort(first)).reason()).isEqualTo(INVALID_TRANSACTION_STATE);
        assertThat(committed(0)).containsExactly("first");

        Transaction third = abort(second);
        write(third, 0, "third");
        assertThat(failure(() -> commit(first)).reason()).isEqualTo(PRODUCER_FENCED);
        assertThat(describe().getState()).isEqualTo(TransactionState.TRANSACTION_STATE_ONGOING);
        commit(third);
        assertThat(committed(0)).containsExactly("first", "third");
    }

    @Test
    void pipelinedWritesKeepTheirOrderWhileTheyWaitForTheCoordinator() {
        Transaction transaction = begin();
        List<String> values =
                IntStream.range(0, 100).mapToObj(Integer::toString).toList();
        try (Writer writer = new Writer()) {
            values.forEach(value -> writer.send(request(transaction, 0, value)));
            values.forEach(value -> assertThat(writer.nextError()).isEqualTo(ErrorReason.ERROR_REASON_UNSPECIFIED));
        }
        commit(transaction);

        assertThat(committed(0)).isEqualTo(values);
    }

    @Test
    void transactionCommitsAfterOneOfItsTopicsWasDeleted() {
        String deleted = newTopic(1);
        Transaction transaction = begin();
        ProduceRequest toDeleted =
                request(transaction, 0, "gone").toBuilder().setTopic(deleted).build();
        messages.produce(toDeleted);
        write(transaction, 0, "kept");

        admin.deleteTopic(DeleteTopicRequest.newBuilder().setName(deleted).build());
        assertThat(failure(() -> messages.produce(toDeleted)).reason()).isEqualTo(UNKNOWN_TOPIC);
        create(deleted, 1, 1);
        Transaction next = commit(transaction);
        write(next, 0, "next"); // waits until the previous transaction is complete
        commit(next);

        assertThat(committed(0)).containsExactly("kept", "next");
        assertThat(messages.fetch(fetch(deleted, 0, 0).build()).getNextOffset()).isZero();
    }

    @Test
    void operatorAbortsAnOpenTransactionAndTheProducerContinues() {
        ForceAbortTransactionRequest force = ForceAbortTransactionRequest.newBuilder()
                .setTransactionalId(topic)
                .build();
        assertThat(failure(() -> transactions.forceAbortTransaction(force)).reason())
                .isEqualTo(UNKNOWN_TRANSACTIONAL_ID);
        Transaction transaction = begin();
        assertThat(failure(() -> transactions.forceAbortTransaction(force)).reason())
                .isEqualTo(INVALID_TRANSACTION_STATE);
        write(transaction, 0, "stuck");

        transactions.forceAbortTransaction(force);

        assertThat(failure(() -> write(transaction, 0, "more")).data()).containsEntry("cause", "OPERATOR");
        assertThat(failure(() -> commit(transaction)).reason()).isEqualTo(TRANSACTION_ABORTED);
        Transaction next = abort(transaction);
        write(next, 0, "next");
        commit(next);
        assertThat(committed(0)).containsExactly("next");
    }

    @Test
    void encodedBatchMustMatchItsTransactionAndCanBeRepeated() {
        Transaction transaction = begin();
        long producerId = transaction.getProducerId();
        short epoch = (short) transaction.getProducerEpoch();
        Bytes valid = transactionalBatch(producerId, epoch, 0);
        for (Bytes invalid : List.of(
                batch("not transactional"),
                transactionalBatch(producerId + 1, epoch, 0),
                transactionalBatch(producerId, (short) (epoch + 1), 0),
                transactionalBatch(producerId, epoch, -1),
                new TransactionMarker(producerId, epoch, 1, true).toBatch(42))) {
            assertThat(failure(() -> writeBatch(transaction, invalid)).reason()).isEqualTo(INVALID_REQUEST);
        }
        assertThat(failure(() -> messages.produce(batches(topic, valid))).reason())
                .isEqualTo(INVALID_REQUEST);

        assertThat(writeBatch(transaction, valid).getDuplicate()).isFalse();
        assertThat(writeBatch(transaction, valid).getDuplicate()).isTrue();
        commit(transaction);
        assertThat(committed(0)).containsExactly("encoded");
    }

    @Test
    void invalidIdentitiesAndTimeoutsAreRejected() {
        Transaction own = begin();
        Transaction other = transactions
                .beginTransaction(
                        beginRequest().setTransactionalId(topic + "-other").build())
                .getTransaction();
        for (BeginTransactionRequest.Builder invalid : List.of(
                beginRequest().setTransactionalId(""),
                beginRequest().setTransactionalId("é".repeat(128)),
                beginRequest().setTimeoutMillis(900_001),
                beginRequest().setTimeoutMillis(-1),
                beginRequest().setPrevious(other))) {
            assertThat(failure(() -> transactions.beginTransaction(invalid.build()))
                            .reason())
                    .isEqualTo(INVALID_REQUEST);
        }

        assertThat(failure(() ->
                                commit(own.toBuilder().setProducerEpoch(1 << 16).build()))
                        .reason())
                .isEqualTo(INVALID_REQUEST);
        assertThat(failure(() -> write(
                                own.toBuilder().setTransactionalId("unused").build(), 0, "a"))
                        .reason())
                .isEqualTo(UNKNOWN_TRANSACTIONAL_ID);
        assertThat(failure(() -> write(
                                own.toBuilder()
                                        .setProducerId(other.getProducerId())
                                        .build(),
                                0,
                                "a"))
                        .reason())
                .isEqualTo(PRODUCER_FENCED);
        assertThat(read(0, Isolation.READ_UNCOMMITTED)).isEmpty();
    }

    private BeginTransactionRequest.Builder beginRequest() {
        return BeginTransactionRequest.newBuilder().setTransactionalId(topic).setTimeoutMillis(600_000);
    }

    private Transaction begin() {
        return transactions.beginTransaction(beginRequest().build()).getTransaction();
    }

    private static EndTransactionRequest end(Transaction transaction) {
        return EndTransactionRequest.newBuilder().setTransaction(transaction).build();
    }

    private Transaction commit(Transaction transaction) {
        return transactions.commitTransaction(end(transaction)).getNext();
    }

    private Transaction abort(Transaction transaction) {
        return transactions.abortTransaction(end(transaction)).getNext();
    }

    private TransactionDescription describe() {
        return transactions.describeTransaction(DescribeTransactionRequest.newBuilder()
                .setTransactionalId(topic)
                .build());
    }

    private List<String> listed(TransactionState state) {
        return transactions
                .listTransactions(
                        ListTransactionsRequest.newBuilder().addStates(state).build())
                .getTransactionsList()
                .stream()
                .map(TransactionDescription::getTransactionalId)
                .toList();
    }

    private ProduceRequest request(Transaction transaction, int partition, String value) {
        return records(topic, partition, value(value)).toBuilder()
                .setTransaction(transaction)
                .build();
    }

    private void write(Transaction transaction, int partition, String value) {
        messages.produce(request(transaction, partition, value));
    }

    private ProduceResponse writeBatch(Transaction transaction, Bytes batch) {
        return messages.produce(
                batches(topic, batch).toBuilder().setTransaction(transaction).build());
    }

    private static Bytes transactionalBatch(long producerId, short epoch, int sequence) {
        RecordBatchBuilder builder = new RecordBatchBuilder(MIB).transactional(producerId, epoch, sequence);
        assertThat(builder.tryAppend(42, null, Bytes.utf8("encoded"), List.of()))
                .isTrue();
        return builder.build();
    }

    private void sendOffset(Transaction transaction, long offset) {
        groups.commitOffsets(CommitOffsetsRequest.newBuilder()
                .setGroup(topic)
                .setTransaction(transaction)
                .addOffsets(PartitionCommit.newBuilder().setTopic(topic).setOffset(offset))
                .build());
    }

    private List<Long> offsets(boolean requireStable) {
        return groups
                .fetchOffsets(FetchOffsetsRequest.newBuilder()
                        .setGroup(topic)
                        .addPartitions(
                                TopicPartitions.newBuilder().setTopic(topic).addPartitions(0))
                        .setRequireStable(requireStable)
                        .build())
                .getOffsetsList()
                .stream()
                .map(offset -> offset.getOffset())
                .toList();
    }

    private List<String> committed(int partition) {
        return read(partition, Isolation.READ_COMMITTED);
    }

    private List<String> read(int partition, Isolation isolation) {
        return values(messages.fetch(
                fetch(topic, partition, 0).setIsolation(isolation).build()));
    }

    private static List<String> values(FetchResponse response) {
        return response.getRecordsList().stream()
                .map(record -> record.getValue().toStringUtf8())
                .toList();
    }

    /** A produce stream. */
    private static final class Writer implements StreamObserver<ProduceStreamResponse>, AutoCloseable {
        private final BlockingQueue<ErrorReason> errors = new LinkedBlockingQueue<>();
        private final StreamObserver<ProduceStreamRequest> requests =
                MessageServiceGrpc.newStub(broker.channel()).produceStream(this);

        void send(ProduceRequest request) {
            requests.onNext(
                    ProduceStreamRequest.newBuilder().setRequest(request).build());
        }

        /** Returns the next response's error, which is ERROR_REASON_UNSPECIFIED for a success. */
        ErrorReason nextError() {
            try {
                return errors.take();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new AssertionError("no response", e);
            }
        }

        @Override
        public void onNext(ProduceStreamResponse response) {
            errors.add(response.getError().getReason());
        }

        @Override
        public void onError(Throwable thrown) {
            errors.add(ErrorReason.UNRECOGNIZED);
        }

        @Override
        public void onCompleted() {}

        @Override
        public void close() {
            requests.onCompleted();
        }
    }
}
