package io.millrace.broker.listener.kafka.transaction;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.broker.TestBroker;
import io.millrace.broker.listener.kafka.KafkaTestClient;
import io.millrace.protocol.v1.ForceAbortTransactionRequest;
import io.millrace.protocol.v1.TransactionServiceGrpc;
import io.millrace.shaded.kafka.common.compress.Compression;
import io.millrace.shaded.kafka.common.message.AddOffsetsToTxnRequestData;
import io.millrace.shaded.kafka.common.message.AddOffsetsToTxnResponseData;
import io.millrace.shaded.kafka.common.message.AddPartitionsToTxnRequestData;
import io.millrace.shaded.kafka.common.message.AddPartitionsToTxnRequestData.AddPartitionsToTxnTopic;
import io.millrace.shaded.kafka.common.message.AddPartitionsToTxnResponseData;
import io.millrace.shaded.kafka.common.message.EndTxnRequestData;
import io.millrace.shaded.kafka.common.message.EndTxnResponseData;
import io.millrace.shaded.kafka.common.message.InitProducerIdRequestData;
import io.millrace.shaded.kafka.common.message.InitProducerIdResponseData;
import io.millrace.shaded.kafka.common.message.OffsetFetchRequestData;
import io.millrace.shaded.kafka.common.message.OffsetFetchRequestData.OffsetFetchRequestTopic;
import io.millrace.shaded.kafka.common.message.OffsetFetchResponseData;
import io.millrace.shaded.kafka.common.message.ProduceRequestData;
import io.millrace.shaded.kafka.common.message.ProduceRequestData.PartitionProduceData;
import io.millrace.shaded.kafka.common.message.ProduceRequestData.TopicProduceData;
import io.millrace.shaded.kafka.common.message.ProduceResponseData;
import io.millrace.shaded.kafka.common.message.TxnOffsetCommitRequestData;
import io.millrace.shaded.kafka.common.message.TxnOffsetCommitRequestData.TxnOffsetCommitRequestPartition;
import io.millrace.shaded.kafka.common.message.TxnOffsetCommitRequestData.TxnOffsetCommitRequestTopic;
import io.millrace.shaded.kafka.common.message.TxnOffsetCommitResponseData;
import io.millrace.shaded.kafka.common.message.WriteTxnMarkersRequestData;
import io.millrace.shaded.kafka.common.message.WriteTxnMarkersRequestData.WritableTxnMarker;
import io.millrace.shaded.kafka.common.message.WriteTxnMarkersRequestData.WritableTxnMarkerTopic;
import io.millrace.shaded.kafka.common.message.WriteTxnMarkersResponseData;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.shaded.kafka.common.record.internal.MemoryRecords;
import io.millrace.shaded.kafka.common.record.internal.SimpleRecord;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.UUID;
import org.apache.kafka.clients.admin.AbortTransactionSpec;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListConsumerGroupOffsetsOptions;
import org.apache.kafka.clients.admin.ListOffsetsOptions;
import org.apache.kafka.clients.admin.ListTransactionsOptions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.ProducerState;
import org.apache.kafka.clients.admin.TransactionListing;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.InvalidProducerEpochException;
import org.apache.kafka.common.errors.InvalidTxnStateException;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.errors.TransactionalIdNotFoundException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests transactions with Kafka's client (V2) and with the requests of older clients (V1). The numbers refer to the
 * pitfalls that other implementations have met.
 */
@Timeout(120)
@Tag("slow")
class KafkaTransactionsTest {
    private static final String END = "end";

    private static TestBroker broker;
    private static Admin admin;
    private static KafkaTestClient client;

    /** The name of the test's topic and transactional id. */
    private final String name = "t-" + UUID.randomUUID();

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        broker = TestBroker.start(directory, Map.of());
        admin = Admin.create(KafkaTestClient.properties(broker.clientPort()));
        client = new KafkaTestClient(broker.clientPort());
    }

    @AfterAll
    static void stop() throws IOException {
        client.close();
        admin.close();
        broker.close();
    }

    @BeforeEach
    void createTopic() throws Exception {
        admin.createTopics(List.of(new NewTopic(name, 2, (short) 1))).all().get();
    }

    @Test
    void javaClientCommitsAndAbortsWithANewEpochEachTime() throws Exception {
        try (var producer = transactionalProducer()) {
            int firstEpoch = admin.describeTransactions(List.of(name))
                    .description(name)
                    .get()
                    .producerEpoch();
            for (String value : List.of("a", "aborted", "b")) {
                begin(producer, value);
                send(producer, 1, value);
                if (value.equals("aborted")) {
                    producer.abortTransaction();
                } else {
                    producer.commitTransaction();
                }
            }
            assertThat(admin.describeTransactions(List.of(name))
                            .description(name)
                            .get()
                            .producerEpoch())
                    .isEqualTo(firstEpoch + 3);
        }
        assertThat(committed(0)).containsExactly("a", "b");
        assertThat(committed(1)).containsExactly("a", "b");
    }

    @Test
    void latestOffsetOfACommittedReadIsTheLastStableOffset() throws Exception {
        try (var producer = transactionalProducer()) {
            begin(producer, "open");

            assertThat(latest(IsolationLevel.READ_COMMITTED)).isZero();
            assertThat(latest(IsolationLevel.READ_UNCOMMITTED)).isEqualTo(1);
            producer.abortTransaction();
        }
    }

    private long latest(IsolationLevel isolation) throws Exception {
        TopicPartition partition = new TopicPartition(name, 0);
        return admin.listOffsets(Map.of(partition, OffsetSpec.latest()), new ListOffsetsOptions(isolation))
                .partitionResult(partition)
                .get()
                .offset();
    }

    @Test
    void newProducerFencesTheOldOneAndAbortsItsTransaction() throws Exception {
        try (var old = transactionalProducer()) {
            begin(old, "old");
            try (var next = transactionalProducer()) {
                assertThatThrownBy(old::commitTransaction).isInstanceOf(ProducerFencedException.class);
                begin(next, "new");
                next.commitTransaction();
            }
        }
        assertThat(committed(0)).containsExactly("new");
    }

    /** These are the two exceptions from which Kafka Streams recovers. */
    @Test
    void producerLearnsThatTheBrokerHasAbortedItsTransaction() throws Exception {
        try (var producer = transactionalProducer()) {
            begin(producer, "first");
            forceAbort();
            assertThatThrownBy(() -> send(producer, 1, "late")).hasCauseInstanceOf(InvalidProducerEpochException.class);
            producer.abortTransaction();
            begin(producer, "second");
            producer.commitTransaction();
            begin(producer, "third");
            forceAbort();
            assertThatThrownBy(producer::commitTransaction).isInstanceOf(ProducerFencedException.class);
        }
        assertThat(committed(0)).containsExactly("second");
    }

    @Test
    void producerContinuesAfterATimeout() throws Exception {
        try (var producer = producer(Map.of("transactional.id", name, "transaction.timeout.ms", "1"))) {
            producer.initTransactions();
            for (int i = 0; i < 2; i++) {
                producer.beginTransaction();
                assertThatThrownBy(() -> {
                            while (true) {
                                send(producer, 0, "late");
                            }
                        })
                        .hasCauseInstanceOf(InvalidProducerEpochException.class);
                producer.abortTransaction();
            }
            producer.beginTransaction();
            producer.commitTransaction();
        }
        assertThat(committed(0)).isEmpty();
    }

    @Test
    void adminClientSeesAnOpenTransaction() throws Exception {
        TopicPartition partition = new TopicPartition(name, 0);
        try (var producer = transactionalProducer()) {
            begin(producer, "open");
            var described =
                    admin.describeTransactions(List.of(name)).description(name).get();
            assertThat(described.state()).isEqualTo(TransactionState.ONGOING);
            assertThat(described.topicPartitions()).containsExactly(partition);
            assertThat(described.transactionStartTimeMs()).isPresent();
            assertThat(admin.describeProducers(List.of(partition))
                            .partitionResult(partition)
                            .get()
                            .activeProducers())
                    .singleElement()
                    .matches(active -> active.producerId() == described.producerId())
                    .matches(active -> active.currentTransactionStartOffset().orElse(-1) == 0);
            assertThat(list(new ListTransactionsOptions()
                            .filterStates(Set.of(TransactionState.ONGOING))
                            .filterProducerIds(Set.of(described.producerId()))))
                    .containsExactly(name);
            assertThat(list(new ListTransactionsOptions().filterStates(Set.of(TransactionState.EMPTY))))
                    .doesNotContain(name);
            assertThat(list(new ListTransactionsOptions().filterOnDuration(3_600_000)))
                    .doesNotContain(name);
        }
        assertThatThrownBy(() ->
                        admin.describeTransactions(List.of("unused")).all().get())
                .hasCauseInstanceOf(TransactionalIdNotFoundException.class);
    }

    /** The steps of {@code kafka-transactions abort}. */
    @Test
    void abortInOnePartitionAbortsTheWholeTransaction() throws Exception {
        try (var producer = producer(Map.of("transactional.id", name, "transaction.timeout.ms", "900000"));
                var plain = producer(Map.of())) {
            producer.initTransactions();
            begin(producer, "aborted");
            send(producer, 1, "aborted");
            send(plain, 0, "blocked");
            ProducerState open = openTransaction();
            int coordinatorEpoch = open.coordinatorEpoch().orElseThrow();

            assertThatThrownBy(() -> abort(open.producerId(), open.producerEpoch() + 1, coordinatorEpoch))
                    .hasCauseInstanceOf(InvalidProducerEpochException.class);
            assertThatThrownBy(() -> abort(Long.MAX_VALUE, open.producerEpoch(), coordinatorEpoch))
                    .hasCauseInstanceOf(InvalidTxnStateException.class);
            assertThat(latest(IsolationLevel.READ_COMMITTED)).isZero();

            abort(open.producerId(), open.producerEpoch(), coordinatorEpoch);

            assertThat(committed(0)).containsExactly("blocked");
            assertThat(committed(1)).isEmpty();
            assertThatThrownBy(producer::commitTransaction).isInstanceOf(ProducerFencedException.class);
        }
    }

    /** Without the timestamp, {@code find-hanging} would report transactions that end while it runs. */
    @Test
    void openTransactionHasTheTimestampOfItsLastBatch() throws Exception {
        OldProducer producer = new OldProducer();
        assertThat(producer.add(3, 0)).containsExactly(Errors.NONE);
        assertThat(producer.write(0, "a")).isEqualTo(Errors.NONE);

        assertThat(openTransaction().lastTimestamp()).isEqualTo(42);
    }

    @Test
    void markerRequestsOtherThanOneAbortChangeNothing() throws Exception {
        OldProducer producer = new OldProducer();
        assertThat(producer.add(3, 0)).containsExactly(Errors.NONE);
        assertThat(producer.write(0, "a")).isEqualTo(Errors.NONE);

        assertThat(producer.writeMarker(true, 0)).containsExactly(Errors.INVALID_REQUEST);
        assertThat(producer.writeMarker(false, 0, 1)).containsExactly(Errors.INVALID_REQUEST, Errors.INVALID_REQUEST);
        assertThat(producer.writeMarker(false, 1)).containsExactly(Errors.INVALID_TXN_STATE);
        assertThat(producer.writeMarker(false, 2)).containsExactly(Errors.UNKNOWN_TOPIC_OR_PARTITION);
        assertThat(producer.end(3, true)).isEqualTo(Errors.NONE);
        assertThat(producer.writeMarker(false, 0)).containsExactly(Errors.INVALID_TXN_STATE);

        assertThat(committed(0)).containsExactly("a");
    }

    /** Returns the producer whose open transaction starts at offset 0 of partition 0. */
    private ProducerState openTransaction() throws Exception {
        TopicPartition partition = new TopicPartition(name, 0);
        return admin.describeProducers(List.of(partition)).partitionResult(partition).get().activeProducers().stream()
                .filter(producer -> producer.currentTransactionStartOffset().orElse(-1) == 0)
                .findFirst()
                .orElseThrow();
    }

    private void abort(long producerId, int epoch, int coordinatorEpoch) throws Exception {
        var spec = new AbortTransactionSpec(new TopicPartition(name, 0), producerId, (short) epoch, coordinatorEpoch);
        admin.abortTransaction(spec).all().get();
    }

    @Test
    void durationFilterCountsFromTheStartOfACompletedTransaction() throws Exception {
        var olderThanAnHour = new ListTransactionsOptions().filterOnDuration(3_600_000);
        try (var producer = transactionalProducer()) {
            assertThat(list(olderThanAnHour)).as("an id without a transaction").contains(name);
            begin(producer, "a");
            long startMillis = startTimeMillis();
            producer.commitTransaction();

            var completed = new ListTransactionsOptions()
                    .filterStates(Set.of(TransactionState.COMPLETE_COMMIT))
                    .filterOnDuration(0);
            Await.until(
                    "the completed transaction is listed", () -> list(completed).contains(name));
            assertThat(list(olderThanAnHour)).doesNotContain(name);
            assertThat(startTimeMillis()).isEqualTo(startMillis);
        }
    }

    @Test
    void oldClientWritesOnlyToPartitionsOfItsOpenTransaction() throws Exception {
        OldProducer producer = new OldProducer();
        assertThat(producer.write(0, "before add")).isEqualTo(Errors.INVALID_TXN_STATE);
        assertThat(producer.add(3, 0, 2))
                .containsExactly(Errors.OPERATION_NOT_ATTEMPTED, Errors.UNKNOWN_TOPIC_OR_PARTITION);
        assertThat(producer.write(0, "after failed add")).isEqualTo(Errors.INVALID_TXN_STATE);

        assertThat(producer.add(0, 0)).containsExactly(Errors.NONE);
        assertThat(producer.write(0, "a")).isEqualTo(Errors.NONE);
        assertThat(producer.end(0, true)).isEqualTo(Errors.NONE);
        assertThat(producer.end(4, true)).as("a repeated commit").isEqualTo(Errors.NONE);
        assertThat(producer.end(4, false)).isEqualTo(Errors.INVALID_TXN_STATE);

        assertThat(producer.add(3, 1)).as("waits for the markers").containsExactly(Errors.NONE);
        assertThat(producer.write(1, "delayed")).isEqualTo(Errors.INVALID_TXN_STATE);
        assertThat(producer.add(3, 0)).containsExactly(Errors.NONE);
        assertThat(producer.write(1, "aborted")).isEqualTo(Errors.NONE);
        assertThat(producer.end(3, false)).isEqualTo(Errors.NONE);

        assertThat(producer.add(3, 0)).containsExactly(Errors.NONE);
        assertThat(producer.write(1, "reused"))
                .as("a sequence reused after an abort (13)")
                .isEqualTo(Errors.OUT_OF_ORDER_SEQUENCE_NUMBER);
        assertThat(producer.write(2, "b")).isEqualTo(Errors.NONE);
        assertThat(producer.end(3, true)).isEqualTo(Errors.NONE);
        assertThat(committed(0)).containsExactly("a", "b");
    }

    @Test
    void javaClientCommitsOffsetsWithItsTransaction() throws Exception {
        TopicPartition partition = new TopicPartition(name, 0);
        try (var producer = transactionalProducer()) {
            for (int offset : new int[] {5, 6}) {
                producer.beginTransaction();
                producer.sendOffsetsToTransaction(Map.of(partition, new OffsetAndMetadata(offset)), standaloneGroup());
                assertThat(fetchOffset(true)).isEqualTo("-1 UNSTABLE_OFFSET_COMMIT");
                assertThat(fetchOffset(false)).isEqualTo(offset == 5 ? "-1 NONE" : "5 NONE");
                if (offset == 5) {
                    producer.commitTransaction();
                } else {
                    producer.abortTransaction();
                }
            }
        }
        assertThat(admin.listConsumerGroupOffsets(name, new ListConsumerGroupOffsetsOptions().requireStable(true))
                        .partitionsToOffsetAndMetadata()
                        .get())
                .isEqualTo(Map.of(partition, new OffsetAndMetadata(5)));
    }

    @SuppressWarnings("removal") // the replacement needs a consumer
    private ConsumerGroupMetadata standaloneGroup() {
        return new ConsumerGroupMetadata(name);
    }

    @Test
    void oldClientCommitsOffsetsOnlyAfterAddingTheGroup() throws Exception {
        OldProducer producer = new OldProducer();
        assertThat(producer.commitOffset(4, "")).isEqualTo(Errors.INVALID_TXN_STATE);
        assertThat(producer.addOffsets(0)).isEqualTo(Errors.NONE);
        for (int version = 0; version <= 4; version++) {
            assertThat(producer.commitOffset(version, "")).isEqualTo(Errors.NONE);
        }
        assertThat(producer.commitOffset(3, "stranger")).isEqualTo(Errors.UNKNOWN_MEMBER_ID);

        var _ = new OldProducer();
        assertThat(producer.commitOffset(4, "")).isEqualTo(Errors.INVALID_PRODUCER_EPOCH);
        assertThat(fetchOffset(true)).isEqualTo("-1 NONE");
    }

    /** Returns the group's offset for partition 0, and the error. */
    private String fetchOffset(boolean requireStable) throws IOException {
        var request = new OffsetFetchRequestData()
                .setGroupId(name)
                .setRequireStable(requireStable)
                .setTopics(List.of(new OffsetFetchRequestTopic().setName(name).setPartitionIndexes(List.of(0))));
        var fetched = client.call(request, 7, OffsetFetchResponseData.class)
                .topics()
                .get(0)
                .partitions()
                .get(0);
        return fetched.committedOffset() + " " + Errors.forCode(fetched.errorCode());
    }

    @Test
    void delayedEndCannotEndTheNextTransaction() throws Exception {
        OldProducer delayed = new OldProducer();
        assertThat(delayed.add(3, 0)).containsExactly(Errors.NONE);
        assertThat(delayed.end(5, true)).isEqualTo(Errors.NONE);
        OldProducer next = new OldProducer(delayed.id, (short) (delayed.epoch + 1));
        assertThat(next.add(3, 0)).containsExactly(Errors.NONE);
        assertThat(next.write(0, "aborted")).isEqualTo(Errors.NONE);
        var _ = delayed.end(5, true);
        assertThat(next.end(5, false)).as("(14)").isEqualTo(Errors.NONE);
        assertThat(committed(0)).isEmpty();
    }

    @Test
    void fencingHasTheCodeOfTheRequestVersion() throws IOException {
        OldProducer fenced = new OldProducer();
        OldProducer current = new OldProducer();
        assertThat(fenced.add(1, 0)).containsExactly(Errors.INVALID_PRODUCER_EPOCH);
        assertThat(fenced.add(2, 0)).containsExactly(Errors.PRODUCER_FENCED);
        assertThat(fenced.addOffsets(1)).isEqualTo(Errors.INVALID_PRODUCER_EPOCH);
        assertThat(fenced.addOffsets(2)).isEqualTo(Errors.PRODUCER_FENCED);
        assertThat(fenced.end(1, true)).isEqualTo(Errors.INVALID_PRODUCER_EPOCH);
        assertThat(fenced.end(2, true)).isEqualTo(Errors.PRODUCER_FENCED);
        assertThat(fenced.write(0, "x")).isEqualTo(Errors.INVALID_PRODUCER_EPOCH);
        var bump = init().setProducerId(fenced.id).setProducerEpoch(fenced.epoch);
        assertThat(initError(bump, 3)).isEqualTo(Errors.INVALID_PRODUCER_EPOCH);
        assertThat(initError(bump, 4)).isEqualTo(Errors.PRODUCER_FENCED);
        assertThat(current.addOffsets(4)).isEqualTo(Errors.NONE);
    }

    @Test
    void invalidInitIsRejected() throws IOException {
        for (int timeoutMillis : new int[] {0, 900_001}) {
            assertThat(initError(init().setTransactionTimeoutMs(timeoutMillis), 5))
                    .as("(20)")
                    .isEqualTo(Errors.INVALID_TRANSACTION_TIMEOUT);
        }
        assertThat(initError(init().setTransactionalId(""), 5)).isEqualTo(Errors.INVALID_REQUEST);
        assertThat(initError(init().setProducerId(1), 5)).isEqualTo(Errors.INVALID_REQUEST);
        assertThat(initError(init().setProducerId(1).setProducerEpoch((short) -2), 5))
                .as("the coordinator would store this epoch, and fail to load it")
                .isEqualTo(Errors.INVALID_REQUEST);
        assertThat(initError(init().setProducerId(-2).setProducerEpoch((short) 0), 5))
                .isEqualTo(Errors.INVALID_REQUEST);
        assertThat(new OldProducer(1, (short) 0).end(3, true)).isEqualTo(Errors.INVALID_PRODUCER_ID_MAPPING);
    }

    private static KafkaProducer<String, String> producer(Map<String, String> settings) {
        Properties properties = KafkaTestClient.properties(broker.clientPort());
        properties.putAll(settings);
        properties.put("retry.backoff.ms", "10");
        return new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
    }

    private KafkaProducer<String, String> transactionalProducer() {
        var producer = producer(Map.of("transactional.id", name));
        producer.initTransactions();
        return producer;
    }

    private void begin(KafkaProducer<String, String> producer, String value) throws Exception {
        producer.beginTransaction();
        send(producer, 0, value);
    }

    private void send(KafkaProducer<String, String> producer, int partition, String value) throws Exception {
        producer.send(new ProducerRecord<>(name, partition, null, value)).get();
    }

    private void forceAbort() {
        var _ = TransactionServiceGrpc.newBlockingStub(broker.channel())
                .forceAbortTransaction(ForceAbortTransactionRequest.newBuilder()
                        .setTransactionalId(name)
                        .build());
    }

    /** Returns the committed values of a partition. It times out if a transaction is still open there. */
    private List<String> committed(int partition) throws Exception {
        Properties properties = KafkaTestClient.properties(broker.clientPort());
        properties.putAll(Map.of(
                "isolation.level", "read_committed", "auto.offset.reset", "earliest", "fetch.max.wait.ms", "20"));
        try (var plain = producer(Map.of());
                var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
            send(plain, partition, END);
            consumer.assign(List.of(new TopicPartition(name, partition)));
            List<String> values = new ArrayList<>();
            while (!values.remove(END)) {
                consumer.poll(Duration.ofSeconds(1)).forEach(record -> values.add(record.value()));
            }
            return values;
        }
    }

    private long startTimeMillis() throws Exception {
        return admin.describeTransactions(List.of(name))
                .description(name)
                .get()
                .transactionStartTimeMs()
                .orElseThrow();
    }

    private static List<String> list(ListTransactionsOptions options) throws Exception {
        return admin.listTransactions(options).all().get().stream()
                .map(TransactionListing::transactionalId)
                .toList();
    }

    private InitProducerIdRequestData init() {
        return new InitProducerIdRequestData().setTransactionalId(name).setTransactionTimeoutMs(900_000);
    }

    private static Errors initError(InitProducerIdRequestData request, int version) throws IOException {
        return Errors.forCode(
                client.call(request, version, InitProducerIdResponseData.class).errorCode());
    }

    /** A producer that adds its partitions explicitly. It writes to partition 0. */
    private final class OldProducer {
        private final long id;
        private final short epoch;

        OldProducer() throws IOException {
            var response = client.call(init(), 0, InitProducerIdResponseData.class);
            assertThat(Errors.forCode(response.errorCode())).isEqualTo(Errors.NONE);
            this.id = response.producerId();
            this.epoch = response.producerEpoch();
        }

        OldProducer(long id, short epoch) {
            this.id = id;
            this.epoch = epoch;
        }

        List<Errors> add(int version, Integer... partitions) throws IOException {
            var request = new AddPartitionsToTxnRequestData()
                    .setV3AndBelowTransactionalId(name)
                    .setV3AndBelowProducerId(id)
                    .setV3AndBelowProducerEpoch(epoch);
            request.v3AndBelowTopics()
                    .add(new AddPartitionsToTxnTopic().setName(name).setPartitions(List.of(partitions)));
            return client
                    .call(request, version, AddPartitionsToTxnResponseData.class)
                    .resultsByTopicV3AndBelow()
                    .find(name)
                    .resultsByPartition()
                    .stream()
                    .map(result -> Errors.forCode(result.partitionErrorCode()))
                    .toList();
        }

        Errors addOffsets(int version) throws IOException {
            var request = new AddOffsetsToTxnRequestData()
                    .setTransactionalId(name)
                    .setProducerId(id)
                    .setProducerEpoch(epoch)
                    .setGroupId(name);
            return Errors.forCode(client.call(request, version, AddOffsetsToTxnResponseData.class)
                    .errorCode());
        }

        Errors commitOffset(int version, String memberId) throws IOException {
            var request = new TxnOffsetCommitRequestData()
                    .setTransactionalId(name)
                    .setProducerId(id)
                    .setProducerEpoch(epoch)
                    .setGroupId(name)
                    .setMemberId(memberId)
                    .setGenerationIdOrMemberEpoch(memberId.isEmpty() ? -1 : 1)
                    .setTopics(List.of(new TxnOffsetCommitRequestTopic()
                            .setName(name)
                            .setPartitions(List.of(new TxnOffsetCommitRequestPartition().setCommittedOffset(3)))));
            var response = client.call(request, version, TxnOffsetCommitResponseData.class);
            return Errors.forCode(response.topics().get(0).partitions().get(0).errorCode());
        }

        Errors write(int sequence, String value) throws IOException {
            var records = MemoryRecords.withTransactionalRecords(
                    Compression.NONE,
                    id,
                    epoch,
                    sequence,
                    new SimpleRecord(42, value.getBytes(StandardCharsets.UTF_8)));
            var request = new ProduceRequestData()
                    .setTransactionalId(name)
                    .setAcks((short) -1)
                    .setTimeoutMs(60_000);
            request.topicData()
                    .add(new TopicProduceData()
                            .setName(name)
                            .setPartitionData(List.of(new PartitionProduceData().setRecords(records))));
            var response = client.call(request, 11, ProduceResponseData.class);
            return Errors.forCode(response.responses()
                    .iterator()
                    .next()
                    .partitionResponses()
                    .get(0)
                    .errorCode());
        }

        List<Errors> writeMarker(boolean commit, Integer... partitions) throws IOException {
            var topic = new WritableTxnMarkerTopic().setName(name).setPartitionIndexes(List.of(partitions));
            var marker = new WritableTxnMarker()
                    .setProducerId(id)
                    .setProducerEpoch(epoch)
                    .setTransactionResult(commit)
                    .setTopics(List.of(topic));
            var request = new WriteTxnMarkersRequestData().setMarkers(List.of(marker));
            var response = client.call(request, 1, WriteTxnMarkersResponseData.class);
            return response.markers().get(0).topics().get(0).partitions().stream()
                    .map(result -> Errors.forCode(result.errorCode()))
                    .toList();
        }

        Errors end(int version, boolean commit) throws IOException {
            var request = new EndTxnRequestData()
                    .setTransactionalId(name)
                    .setProducerId(id)
                    .setProducerEpoch(epoch)
                    .setCommitted(commit);
            return Errors.forCode(
                    client.call(request, version, EndTxnResponseData.class).errorCode());
        }
    }
}
