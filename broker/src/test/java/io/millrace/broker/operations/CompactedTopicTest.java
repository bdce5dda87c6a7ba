package io.millrace.broker.operations;

import static io.millrace.broker.SingleBrokerTestBase.fetch;
import static io.millrace.broker.SingleBrokerTestBase.records;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.grpc.Context;
import io.grpc.stub.StreamObserver;
import io.millrace.broker.TestBroker;
import io.millrace.broker.listener.kafka.KafkaTestClient;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.ConsumeCommit;
import io.millrace.protocol.v1.ConsumeRequest;
import io.millrace.protocol.v1.ConsumeResponse;
import io.millrace.protocol.v1.ConsumeSubscription;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchedPartition;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.Record;
import io.millrace.protocol.v1.SubscribePartition;
import io.millrace.protocol.v1.SubscribeRequest;
import io.millrace.testing.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Reads a compacted partition through each protocol. It has gaps at the start, inside a batch, between batches and at
 * the end. Guards pitfall 17: offset gaps must not hang a consumer.
 */
@Tag("slow")
@Timeout(180)
@SuppressWarnings("NullAway.Init") // Set before all tests.
class CompactedTopicTest {
    private static final String TOPIC = "table";
    private static final List<Long> SURVIVORS = List.of(1L, 3L, 5L);
    private static final long END = 7;

    private static TestBroker broker;
    private static MessageServiceGrpc.MessageServiceBlockingStub messages;

    @BeforeAll
    @Timeout(180)
    static void startAndCompact(@TempDir Path directory) throws Exception {
        broker = TestBroker.start(directory, Map.of("millrace.cleanup-interval", "1s"));
        messages = MessageServiceGrpc.newBlockingStub(broker.channel());
        var _ = AdminServiceGrpc.newBlockingStub(broker.channel())
                .createTopic(CreateTopicRequest.newBuilder()
                        .setName(TOPIC)
                        .setPartitions(1)
                        .putSettings("cleanup.policy", "compact")
                        .putSettings("delete.retention.ms", "0")
                        .putSettings("max.compaction.lag.ms", "1")
                        .build());
        write("x=1", "a=1", "x=2", "b=1");
        write("c=1");
        write("c=2");
        write("x");
        Await.until(
                "the log is compacted",
                () -> offsets(messages.fetch(fetch(TOPIC, 0, 0).build()).getRecordsList()),
                SURVIVORS::equals);
    }

    @AfterAll
    static void stop() {
        broker.close();
    }

    private static void write(String... pairs) {
        Record[] batch = Stream.of(pairs)
                .map(pair -> {
                    Record.Builder record = Record.newBuilder().setKey(ByteString.copyFromUtf8(pair.substring(0, 1)));
                    return (pair.length() == 1 ? record : record.setValue(ByteString.copyFromUtf8(pair))).build();
                })
                .toArray(Record[]::new);
        assertThat(messages.produce(records(TOPIC, 0, batch)).getRecordCount()).isEqualTo(pairs.length);
    }

    private static List<Long> offsets(List<Record> records) {
        return records.stream().map(Record::getOffset).toList();
    }

    @Test
    void fetchFromEveryOffsetReturnsTheLaterRecordsAndReachesTheEnd() throws Exception {
        for (long offset = 0; offset < END; offset++) {
            long from = offset;
            FetchResponse response = messages.fetch(fetch(TOPIC, 0, from).build());
            assertThat(offsets(response.getRecordsList()))
                    .isEqualTo(SURVIVORS.stream().filter(kept -> kept >= from).toList());
            assertThat(response.getNextOffset()).isEqualTo(END);
            assertThat(response.getLogStartOffset()).isZero();
        }
        assertThat(broker.http("/metrics").body())
                .containsPattern("millrace_compaction_rounds_total [1-9]")
                .contains("millrace_compaction_failures_total 0");
    }

    @Test
    void subscriptionReachesTheEnd() {
        try (Context.CancellableContext call = Context.current().withCancellation()) {
            call.run(CompactedTopicTest::subscribeToTheEnd);
        }
    }

    private static void subscribeToTheEnd() {
        var responses = messages.subscribe(SubscribeRequest.newBuilder()
                .addPartitions(SubscribePartition.newBuilder().setTopic(TOPIC))
                .setMaxBytes(1)
                .build());
        List<Record> records = new ArrayList<>();
        for (long next = 0; next < END; ) {
            FetchedPartition fetched = responses.next().getFetched();
            records.addAll(fetched.getRecordsList());
            next = fetched.getNextOffset();
        }
        assertThat(offsets(records)).isEqualTo(SURVIVORS);
    }

    @Test
    void consumeStreamCountsRecordsAndNotOffsetsAsUncommitted() throws Exception {
        BlockingQueue<FetchedPartition> batches = new LinkedBlockingQueue<>();
        StreamObserver<ConsumeRequest> requests = GroupServiceGrpc.newStub(broker.channel())
                .consume(new StreamObserver<ConsumeResponse>() {
                    @Override
                    public void onNext(ConsumeResponse response) {
                        if (response.hasBatch()) {
                            batches.add(response.getBatch());
                        }
                    }

                    @Override
                    public void onError(Throwable thrown) {
                        batches.add(FetchedPartition.getDefaultInstance());
                    }

                    @Override
                    public void onCompleted() {}
                });
        requests.onNext(ConsumeRequest.newBuilder()
                .setSubscribe(ConsumeSubscription.newBuilder()
                        .setGroup("readers")
                        .addTopics(TOPIC)
                        .setMaxUncommittedRecords(2))
                .build());
        assertThat(offsets(batches.take().getRecordsList())).containsExactly(1L, 3L);
        // One record is still uncommitted, although two offsets are.
        requests.onNext(ConsumeRequest.newBuilder()
                .setCommit(ConsumeCommit.newBuilder().setTopic(TOPIC).setOffset(2))
                .build());
        assertThat(offsets(batches.take().getRecordsList())).containsExactly(5L);
        requests.onCompleted();
    }

    @Test
    void kafkaConsumerReachesTheEnd() {
        TopicPartition partition = new TopicPartition(TOPIC, 0);
        try (var consumer = new KafkaConsumer<>(
                KafkaTestClient.properties(broker.clientPort()), new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(partition));
            consumer.seekToBeginning(List.of(partition));
            List<String> seen = new ArrayList<>();
            while (consumer.position(partition) < END) {
                consumer.poll(Duration.ofMillis(100))
                        .forEach(record -> seen.add(record.offset() + ":" + record.value()));
            }
            assertThat(seen).containsExactly("1:a=1", "3:b=1", "5:c=2");
            assertThat(consumer.offsetsForTimes(Map.of(partition, 0L)).get(partition))
                    .satisfies(found -> assertThat(found.offset()).isEqualTo(1));
        }
    }
}
