package io.millrace.requests.produce;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.errors.ApiException;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.RecordCursor;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.FetchStreamRequest;
import io.millrace.protocol.v1.HeartbeatRequest;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.ProduceStreamRequest;
import io.millrace.protocol.v1.Record;
import io.millrace.requests.health.Readiness;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.request.RequestParser;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Fuzz targets for request parsing and produce validation. Any input must be accepted or fail with an API error, and
 * whatever is accepted must be readable, because replicas and consumers trust it.
 */
@Tag("slow")
class ProduceFuzzTest {
    private static final int BYTES_MAX = 64 << 10;
    private static final long NOW_MILLIS = 1_800_000_000_000L;
    private static final int CRC_POSITION = 17;
    private static final List<Message> OTHER_REQUESTS = List.of(
            FetchStreamRequest.getDefaultInstance(),
            HeartbeatRequest.getDefaultInstance(),
            CreateTopicRequest.getDefaultInstance());
    private static final ProduceValidator VALIDATOR =
            new ProduceValidator(topics(Map.of()), () -> BYTES_MAX / 2, BYTES_MAX, 4 * BYTES_MAX, () -> NOW_MILLIS);

    static TopicLookup topics(Map<String, String> settings) {
        TopicMetadata topic =
                new TopicMetadata("t", 7, new UUID(0, 1), 1, List.of(List.of(1), List.of(1)), new TreeMap<>(settings));
        ClusterMetadata metadata = new ClusterMetadata(
                Optional.of("cluster"),
                1,
                OptionalInt.of(1),
                new TreeMap<>(),
                new TreeSet<>(),
                new TreeMap<>(Map.of("t", topic)),
                7);
        Readiness readiness = new Readiness();
        readiness.markMet(Readiness.Condition.METADATA);
        return new TopicLookup(() -> metadata, readiness);
    }

    static Stream<byte[]> batches() {
        return Stream.of(Compression.values()).map(compression -> {
            RecordBatchBuilder batch = new RecordBatchBuilder(BYTES_MAX);
            Bytes text = Bytes.wrap("again ".repeat(20).getBytes(StandardCharsets.UTF_8));
            assertThat(batch.tryAppend(
                            NOW_MILLIS, text, text, List.of(new io.millrace.protocol.record.Header("h", text))))
                    .isTrue();
            assertThat(batch.tryAppend(NOW_MILLIS, null, null, List.of())).isTrue();
            return batch.build(compression).toByteArray();
        });
    }

    static Stream<byte[]> requests() {
        ProduceRequest.Builder plain = ProduceRequest.newBuilder().setTopic("t").setMode(ProduceRequest.Mode.PARTIAL);
        plain.getRecordsBuilder()
                .addRecords(Record.newBuilder().setTimestampMillis(-1))
                .addRecordsBuilder()
                .setKey(ByteString.copyFromUtf8("k"))
                .addHeadersBuilder()
                .setKey("h");
        return Stream.concat(Stream.of(plain.build()), batches().map(ProduceFuzzTest::requestOf))
                .map(request -> ProduceStreamRequest.newBuilder()
                        .setCorrelationId(1)
                        .setRequest(request)
                        .build()
                        .toByteArray());
    }

    private static ProduceRequest requestOf(byte[] batches) {
        return ProduceRequest.newBuilder()
                .setTopic("t")
                .setPartition(1)
                .setRecordBatches(ByteString.copyFrom(batches))
                .build();
    }

    @MethodSource("requests")
    @FuzzTest(maxDuration = "30s")
    void request(byte[] data) {
        OTHER_REQUESTS.forEach(type -> tolerateRejection(() -> RequestParser.parse(type, ByteBuffer.wrap(data))));
        tolerateRejection(() ->
                validate(RequestParser.parse(ProduceStreamRequest.getDefaultInstance(), ByteBuffer.wrap(data.clone()))
                        .getRequest()));
    }

    /** Repairs the length and the checksum, which would otherwise keep the fuzzer away from the records. */
    @MethodSource("batches")
    @FuzzTest(maxDuration = "30s")
    void batchWithValidChecksum(byte[] data) {
        byte[] batch = data.clone();
        if (batch.length >= RecordBatch.HEADER_SIZE) {
            CRC32C crc = new CRC32C();
            crc.update(batch, CRC_POSITION + 4, batch.length - CRC_POSITION - 4);
            ByteBuffer.wrap(batch).putInt(8, batch.length - 12).putInt(CRC_POSITION, (int) crc.getValue());
        }
        tolerateRejection(() -> validate(requestOf(batch)));
    }

    @ParameterizedTest
    @MethodSource("batches")
    void seedsAreValid(byte[] batch) {
        assertThat(VALIDATOR.validate(requestOf(batch)).messages().recordCount())
                .isEqualTo(2);
    }

    private static void validate(ProduceRequest request) {
        PartitionRequest.Produce produce = VALIDATOR.validate(request).produce();
        if (produce != null) {
            int records = 0;
            for (RecordBatch batch :
                    RecordBatches.iterate(Bytes.wrap(produce.batches().toByteArray()))) {
                for (RecordCursor cursor = batch.cursor(); cursor.next(); records++) {
                    assertThat(cursor.headers()).doesNotContainNull();
                }
            }
            assertThat(records).isEqualTo(produce.recordCount());
        }
    }

    private static void tolerateRejection(Runnable action) {
        try {
            action.run();
        } catch (ApiException e) {
            assertThat(e.error().toProto().getMessage()).hasSizeLessThan(1_100);
        }
    }
}
