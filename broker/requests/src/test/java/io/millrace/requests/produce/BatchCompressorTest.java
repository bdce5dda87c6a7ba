package io.millrace.requests.produce;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.millrace.coordinator.schema.SchemaLookup;
import io.millrace.coordinator.schema.SchemaRules;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.v1.ProduceRequest;
import java.io.ByteArrayOutputStream;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** Tests compression through the validator, which decides where it applies. */
class BatchCompressorTest {
    private static final int DECOMPRESSED_BYTES_MAX = 512 << 10;
    private static final Map<String, String> ZSTD = Map.of("compression.type", "zstd");
    private final AtomicLong work = new AtomicLong();

    @Test
    void compressedBatchKeepsItsHeaderAndRecords() {
        Bytes sent = batch(new byte[5_000]).transactional(7, (short) 3, 11).build();
        Bytes expected = batch(new byte[5_000]).transactional(7, (short) 3, 11).build(Compression.ZSTD);
        var request = request(sent);
        request.getTransactionBuilder().setProducerId(7).setProducerEpoch(3);

        assertThat(stored(ZSTD, request)).isEqualTo(expected);
        assertThat(work).hasValue(sent.size());
    }

    @Test
    void compressedBatchKeepsItsLogAppendTime() {
        Bytes expected = batch(new byte[5_000]).build(Compression.ZSTD);
        RecordBatch.at(expected, 0).setLogAppendTime(99);

        assertThat(stored(
                        Map.of("compression.type", "zstd", "message.timestamp.type", "LogAppendTime"),
                        request(zeros(5_000))))
                .isEqualTo(expected);
    }

    @Test
    void defaultTopicsImportsAndSmallBatchesCostNoWork() {
        assertUnchanged(Map.of(), request(zeros(5_000)));
        assertUnchanged(ZSTD, request(zeros(5_000)).setPreserveOffsets(true));
        assertUnchanged(ZSTD, request(zeros(500)));
        assertThat(work).hasValue(0);
    }

    @Test
    void writeThatAClientMustNotCompressIsNotCompressed() {
        assertUnchanged(ZSTD, request(zeros(DECOMPRESSED_BYTES_MAX)));
        assertUnchanged(
                ZSTD,
                request(Collections.nCopies(ProduceValidator.COMPRESSED_BATCHES_MAX + 1, zeros(1_100))
                        .toArray(Bytes[]::new)));
    }

    @Test
    void incompressibleBatchIsNotCompressed() {
        byte[] noise = new byte[5_000];
        new Random(1).nextBytes(noise);
        assertUnchanged(ZSTD, request(batch(noise).build()));
    }

    @Test
    void weakerCodecAppliesOnlyWithinTheSizeLimit() {
        RecordBatchBuilder builder = batch(new byte[1]);
        for (int i = 0; i < 100; i++) {
            assertThat(builder.tryAppend(42, null, Bytes.wrap(new byte[1_500]), List.of()))
                    .isTrue();
        }
        Bytes sent = builder.build(Compression.ZSTD);

        assertThat(RecordBatch.at(stored(Map.of("compression.type", "snappy"), request(sent)), 0)
                        .compression())
                .isEqualTo(Compression.SNAPPY);
        assertUnchanged(Map.of("compression.type", "snappy", "max.message.bytes", "2000"), request(sent));
    }

    @Test
    void partialWriteKeepsItsValidBatchesInOrder() {
        byte[] corrupt = zeros(5_000).toByteArray();
        corrupt[1_000]++;
        var request = request(zeros(10), Bytes.wrap(corrupt), zeros(5_000)).setMode(ProduceRequest.Mode.PARTIAL);

        assertThat(RecordBatches.iterate(stored(ZSTD, request)))
                .extracting(RecordBatch::bytes)
                .containsExactly(zeros(10), batch(new byte[5_000]).build(Compression.ZSTD));
    }

    private void assertUnchanged(Map<String, String> settings, ProduceRequest.Builder request) {
        Bytes sent = Bytes.wrap(request.getRecordBatches().toByteArray());
        assertThat(stored(settings, request)).isEqualTo(sent);
    }

    private Bytes stored(Map<String, String> settings, ProduceRequest.Builder request) {
        var validator = new ProduceValidator(
                ProduceFuzzTest.topics(settings), () -> 1 << 20, 2 << 20, DECOMPRESSED_BYTES_MAX, () -> 99);
        var options = new ProduceValidator.Options(
                false, request.hasTransaction(), false, 0, work::addAndGet, new SchemaRules(SchemaLookup.none()));
        var batches = Objects.requireNonNull(
                        validator.validate(request.build(), options).produce())
                .batches();
        return Bytes.wrap(batches.array(), batches.arrayOffset(), batches.sizeBytes());
    }

    private static ProduceRequest.Builder request(Bytes... batches) {
        var all = new ByteArrayOutputStream();
        for (Bytes batch : batches) {
            all.writeBytes(batch.toByteArray());
        }
        return ProduceRequest.newBuilder()
                .setTopic("t")
                .setPartition(0)
                .setRecordBatches(ByteString.copyFrom(all.toByteArray()));
    }

    private static Bytes zeros(int count) {
        return batch(new byte[count]).build();
    }

    private static RecordBatchBuilder batch(byte[] value) {
        RecordBatchBuilder builder = new RecordBatchBuilder(1 << 20);
        assertThat(builder.tryAppend(42, null, Bytes.wrap(value), List.of())).isTrue();
        return builder;
    }
}
