package io.millrace.broker.listener.kafka.records;

import static io.millrace.broker.listener.kafka.records.RecordRequests.MIB;
import static io.millrace.broker.listener.kafka.records.RecordRequests.at;
import static io.millrace.broker.listener.kafka.records.RecordRequests.batch;
import static io.millrace.broker.listener.kafka.records.RecordRequests.batches;
import static io.millrace.broker.listener.kafka.records.RecordRequests.createTopic;
import static io.millrace.broker.listener.kafka.records.RecordRequests.fetch;
import static io.millrace.broker.listener.kafka.records.RecordRequests.partitions;
import static io.millrace.broker.listener.kafka.records.RecordRequests.produce;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.millrace.broker.TestBroker;
import io.millrace.broker.listener.kafka.KafkaTestClient;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.shaded.kafka.common.message.FetchRequestData;
import io.millrace.shaded.kafka.common.message.FetchResponseData;
import io.millrace.shaded.kafka.common.message.FetchResponseData.PartitionData;
import io.millrace.shaded.kafka.common.message.ProduceRequestData;
import io.millrace.shaded.kafka.common.message.ProduceResponseData;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests large requests, large batches and the empty batches of imports. */
@Tag("slow")
@Timeout(120)
class KafkaSizesTest {
    private static TestBroker broker;
    private static String oldTopic;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        try (TestBroker before = TestBroker.start(
                directory, Map.of("millrace.max-request-size", "32 MiB", "millrace.max-decompressed-size", "32 MiB"))) {
            oldTopic = createTopic(before, 2, 1, Map.of("max.message.bytes", "30000000"));
        }
        broker = TestBroker.start(directory, Map.of("millrace.max-request-size", "16 MiB"));
    }

    @AfterAll
    static void stop() {
        broker.close();
    }

    @Test
    void concurrentRequestsThatExceedTheReceiveMemoryAreAllAccepted() throws Exception {
        String topic = createTopic(broker, 18, 1, Map.of());
        byte[] batch = batch(Collections.nCopies(80, "x".repeat(10_000)).toArray(String[]::new));
        Callable<List<Errors>> producer = () -> write(topic, 18, batch);
        ExecutorService threads = Executors.newCachedThreadPool();
        try {
            for (Future<List<Errors>> result : threads.invokeAll(Collections.nCopies(12, producer))) {
                assertThat(result.get()).hasSize(18).containsOnly(Errors.NONE);
            }
        } finally {
            threads.shutdownNow();
        }
    }

    @Test
    void topicWithAStoredLimitAboveTheCeilingStillWorks() throws IOException {
        var _ = AdminServiceGrpc.newBlockingStub(broker.channel())
                .alterTopic(AlterTopicRequest.newBuilder()
                        .setName(oldTopic)
                        .putSettings("max.message.bytes", "30000000")
                        .putSettings("segment.ms", "600000")
                        .build());

        assertThat(write(oldTopic, 1, new byte[18_000_000])).containsOnly(Errors.MESSAGE_TOO_LARGE);
        assertThat(write(oldTopic, 2, batch("x".repeat(3 * MIB)))).containsOnly(Errors.NONE);
        assertThat(read(fetch(oldTopic, at(1, 0), at(0, 0))))
                .map(it -> batches(it).size())
                .containsExactly(1, 0);
    }

    @Test
    void importedGapIsSkippedUnlessItEndsTheLog() throws IOException {
        String topic = createTopic(broker, 1, 1, Map.of());
        RecordBatchBuilder gap = RecordRequests.builder();
        gap.skipTo(100);
        var _ = MessageServiceGrpc.newBlockingStub(broker.channel())
                .produce(ProduceRequest.newBuilder()
                        .setTopic(topic)
                        .setPartition(0)
                        .setPreserveOffsets(true)
                        .setRecordBatches(ByteString.copyFrom(gap.build().toByteArray()))
                        .build());
        FetchRequestData request = fetch(topic, at(0, 0).setPartitionMaxBytes(100));
        assertThat(batches(read(request.setMaxWaitMs(10)).get(0)))
                .map(RecordBatch::nextOffset)
                .containsExactly(100L);

        try (KafkaTestClient client = new KafkaTestClient(broker.clientPort())) {
            var waiting = client.send(request.setMaxWaitMs(60_000), 12);
            write(topic, 1, batch("after"));
            assertThat(batches(partitions(client.receive(waiting, FetchResponseData.class))
                            .get(0)))
                    .map(RecordBatch::baseOffset)
                    .containsExactly(100L);
        }
    }

    private static List<PartitionData> read(FetchRequestData request) throws IOException {
        try (KafkaTestClient client = new KafkaTestClient(broker.clientPort())) {
            return partitions(client.call(request, 12, FetchResponseData.class));
        }
    }

    private static List<Errors> write(String topic, int partitions, byte[] batch) throws IOException {
        ProduceRequestData request = produce(topic, 0, batch);
        var data = request.topicData().iterator().next();
        data.setPartitionData(IntStream.range(0, partitions)
                .mapToObj(i -> data.partitionData().get(0).duplicate().setIndex(i))
                .toList());
        try (KafkaTestClient client = new KafkaTestClient(broker.clientPort())) {
            return client
                    .call(request, 12, ProduceResponseData.class)
                    .responses()
                    .iterator()
                    .next()
                    .partitionResponses()
                    .stream()
                    .map(it -> Errors.forCode(it.errorCode()))
                    .toList();
        }
    }
}
