package io.millrace.broker.operations;

import static io.millrace.broker.SingleBrokerTestBase.batch;
import static io.millrace.broker.SingleBrokerTestBase.batches;
import static io.millrace.broker.SingleBrokerTestBase.fetch;
import static io.millrace.broker.SingleBrokerTestBase.records;
import static io.millrace.broker.SingleBrokerTestBase.value;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.broker.TestBroker;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.AlterBrokerConfigRequest;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.DescribeTopicRequest;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.PartitionCommit;
import io.millrace.protocol.v1.ProduceResponse;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The broker's flush, compression and deduplication defaults, on a real broker. */
@Tag("slow")
class TopicDefaultsInBrokerTest {
    private static final Map<String, String> BUILT_IN = Map.of("flush.policy", "commit");
    /** Larger than max-decompressed-size, which limits only the batches that clients compress. */
    private static final String LARGE = "x".repeat(100_000);

    @Test
    void defaultsApplyToNewTopicsOnly(@TempDir Path directory) throws Exception {
        try (TestBroker broker = TestBroker.start(directory, Map.of())) {
            assertThat(create(broker, "old")).isEqualTo(BUILT_IN);
        }
        Map<String, String> configuration = Map.of(
                "millrace.flush-interval", "2 s",
                "millrace.compression.type", "zstd",
                "millrace.compression.threshold", "2 KiB",
                "millrace.deduplication", "on",
                "millrace.max-decompressed-size", "64 KiB");
        try (TestBroker broker = TestBroker.start(directory, configuration)) {
            var messages = MessageServiceGrpc.newBlockingStub(broker.channel());
            Map<String, String> inherited = Map.of(
                    "flush.policy", "interval",
                    "flush.interval.ms", "2000",
                    "compression.type", "zstd",
                    "compression.threshold.bytes", "2048",
                    "deduplication.window.ms", "120000");
            assertThat(create(broker, "new")).isEqualTo(inherited);

            assertThat(messages.produce(records("new", 0, value(LARGE))).getFlushPolicy())
                    .isEqualTo(ProduceResponse.FlushPolicy.INTERVAL);
            assertThat(messages.produce(records("new", 0, value(LARGE))).getDuplicatesCount())
                    .isEqualTo(1);
            messages.produce(records("new", 0, value("y".repeat(1_500))));
            messages.produce(batches("new", batch("z".repeat(5_000))));
            byte[] stored = messages.fetch(fetch("new", 0, 0)
                            .setFormat(FetchRequest.Format.RECORD_BATCHES)
                            .build())
                    .getRecordBatches()
                    .toByteArray();
            assertThat(RecordBatches.iterate(Bytes.wrap(stored)))
                    .extracting(RecordBatch::compression)
                    .as("above the threshold, below the threshold, encoded by the client")
                    .containsExactly(Compression.ZSTD, Compression.NONE, Compression.ZSTD);

            assertThat(describe(broker, "old")).isEqualTo(BUILT_IN);
            assertThat(messages.produce(records("old", 0, value("v"))).getFlushPolicy())
                    .isEqualTo(ProduceResponse.FlushPolicy.COMMIT);

            // The first commit creates the internal topic.
            GroupServiceGrpc.newBlockingStub(broker.channel())
                    .commitOffsets(CommitOffsetsRequest.newBuilder()
                            .setGroup("group")
                            .addOffsets(PartitionCommit.newBuilder().setTopic("new"))
                            .build());
            assertThat(describe(broker, TopicName.GROUPS))
                    .containsEntry("flush.policy", "commit")
                    .doesNotContainKeys("compression.type", "deduplication.window.ms");

            admin(broker)
                    .alterBrokerConfig(AlterBrokerConfigRequest.newBuilder()
                            .putSettings("flush-interval", "0 s")
                            .build());
            assertThat(create(broker, "newest")).containsEntry("flush.policy", "commit");
            assertThat(describe(broker, "new")).isEqualTo(inherited);
        }
    }

    private static Map<String, String> create(TestBroker broker, String topic) {
        return admin(broker)
                .createTopic(CreateTopicRequest.newBuilder()
                        .setName(topic)
                        .setPartitions(1)
                        .build())
                .getTopic()
                .getSettingsMap();
    }

    private static Map<String, String> describe(TestBroker broker, String topic) {
        return admin(broker)
                .describeTopic(DescribeTopicRequest.newBuilder().setName(topic).build())
                .getTopic()
                .getSettingsMap();
    }

    private static AdminServiceGrpc.AdminServiceBlockingStub admin(TestBroker broker) {
        return AdminServiceGrpc.newBlockingStub(broker.channel());
    }
}
