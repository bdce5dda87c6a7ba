package io.millrace.protocol.record;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.CorruptRecordBatchException.Reason;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.xerial.snappy.Snappy;

/** Tests for size limits and malicious input, which {@link KafkaCompatibilityTest} cannot compare with Kafka. */
class CompressionTest {
    private static final int MIB = 1 << 20;

    @ParameterizedTest
    @EnumSource(names = "NONE", mode = EnumSource.Mode.EXCLUDE)
    void compressesOnlyIfResultIsSmaller(Compression compression) {
        byte[] noise = new byte[10_000];
        new Random(1).nextBytes(noise);

        RecordBatch zeros = RecordBatch.at(batch(compression, new byte[10_000]), 0);
        RecordBatch random = RecordBatch.at(batch(compression, noise), 0);

        assertThat(zeros.compression()).isEqualTo(compression);
        assertThat(zeros.sizeInBytes()).isLessThan(1_000);
        assertThat(random.compression()).isEqualTo(Compression.NONE);
        random.validateRecords();
    }

    @ParameterizedTest
    @EnumSource(names = "NONE", mode = EnumSource.Mode.EXCLUDE)
    void rejectsBatchThatDecompressesBeyondLimit(Compression compression) {
        Bytes plain = batch(Compression.NONE, new byte[4 * MIB]);
        int records = plain.size() - RecordBatch.HEADER_SIZE;
        RecordBatch bomb = RecordBatch.at(batch(compression, new byte[4 * MIB]), 0);

        assertThat(bomb.validateRecords(records)).isEqualTo(new RecordBatch.RecordSizes(records, records, 0));
        assertRejected(Reason.TOO_LARGE, () -> bomb.validateRecords(records - 1));
        assertRejected(Reason.TOO_LARGE, () -> bomb.cursor(1));
    }

    @Test
    void rejectsOversizedSnappyBlockWithoutAllocating() {
        // Raw snappy starts with the uncompressed length, here 2 GiB - 1 in five bytes.
        Bytes claim = Bytes.wrap(new byte[] {(byte) 0xff, (byte) 0xff, (byte) 0xff, (byte) 0xff, 7, 0, 0});

        assertThatExceptionOfType(IOException.class)
                .isThrownBy(() -> Codec.decompress(Compression.SNAPPY, claim, 16 * MIB, true));
    }

    @Test
    void readsRawSnappyWithoutFraming() throws Exception {
        byte[] plain = new byte[100_000];
        Arrays.fill(plain, (byte) 3);

        Bytes decompressed = Codec.decompress(Compression.SNAPPY, Bytes.wrap(Snappy.compress(plain)), MIB, true);

        assertThat(decompressed).isEqualTo(Bytes.wrap(plain));
    }

    @Property(tries = 2000)
    void corruptCompressedDataIsReadOrRejectedAsCorrupt(@ForAll Compression compression, @ForAll Random random) {
        byte[] value = new byte[3_000];
        for (int i = 0; i < value.length; i++) {
            value[i] = (byte) random.nextInt(4);
        }
        byte[] corrupted = batch(compression, value).toByteArray();
        int section = corrupted.length - RecordBatch.HEADER_SIZE;
        for (int flips = 1 + random.nextInt(3); flips > 0; flips--) {
            corrupted[RecordBatch.HEADER_SIZE + random.nextInt(section)] ^= (byte) (1 << random.nextInt(8));
        }

        try {
            RecordBatch.at(Bytes.wrap(Samples.withValidCrc(corrupted)), 0).validateRecords(MIB);
        } catch (CorruptRecordBatchException e) {
            assertThat(e.position()).isBetween(0, corrupted.length);
        }
    }

    @ParameterizedTest
    @EnumSource(names = "NONE", mode = EnumSource.Mode.EXCLUDE)
    void rejectsTruncatedCompressedData(Compression compression) {
        byte[] whole = batch(compression, new byte[100_000]).toByteArray();
        for (int size = RecordBatch.HEADER_SIZE; size < whole.length; size++) {
            byte[] truncated = Arrays.copyOf(whole, size);
            BatchLayout.putInt(truncated, BatchLayout.BATCH_LENGTH, size - BatchLayout.LENGTH_OVERHEAD);

            assertThatThrownBy(() -> RecordBatch.at(Bytes.wrap(Samples.withValidCrc(truncated)), 0)
                            .validateRecords(MIB))
                    .isInstanceOf(CorruptRecordBatchException.class)
                    .hasMessageNotContainingAny("null", "Exception");
        }
    }

    @Test
    void rejectsRecordCountThatDoesNotMatchDecompressedRecords() {
        byte[] wrongCount = batch(Compression.GZIP, new byte[1_000]).toByteArray();
        BatchLayout.putInt(wrongCount, BatchLayout.RECORD_COUNT, 2);
        BatchLayout.putInt(wrongCount, BatchLayout.LAST_OFFSET_DELTA, 1);

        assertRejected(
                Reason.BAD_LENGTH,
                () -> RecordBatch.at(Bytes.wrap(Samples.withValidCrc(wrongCount)), 0)
                        .validateRecords());
    }

    private static void assertRejected(Reason reason, Runnable read) {
        assertThatExceptionOfType(CorruptRecordBatchException.class)
                .isThrownBy(read::run)
                .returns(reason, CorruptRecordBatchException::reason);
    }

    private static Bytes batch(Compression compression, byte[] value) {
        RecordBatchBuilder builder = new RecordBatchBuilder(Samples.UNBOUNDED);
        if (!builder.tryAppend(1, null, Bytes.wrap(value), List.of())) {
            throw new AssertionError("the record does not fit");
        }
        return builder.build(compression);
    }
}
