package io.millrace.protocol.record;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.CorruptRecordBatchException.Reason;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;

/** Checks that malformed batches are rejected with the correct reason and cause no other kind of failure. */
class RecordBatchCorruptionTest {
    /** Field positions in a batch with a single 9-byte record that has key "k", value "v" and no headers. */
    private static final int LENGTH_AT = BatchLayout.RECORDS;

    private static final int ATTRIBUTES_AT = LENGTH_AT + 1;
    private static final int TIMESTAMP_DELTA_AT = LENGTH_AT + 2;
    private static final int OFFSET_DELTA_AT = LENGTH_AT + 3;
    private static final int KEY_LENGTH_AT = LENGTH_AT + 4;
    private static final int VALUE_LENGTH_AT = LENGTH_AT + 6;
    private static final int HEADER_COUNT_AT = LENGTH_AT + 8;

    @Test
    void everyBitFlipIsDetectedExceptInLeaderAssignedFields() {
        byte[] batch = Samples.smallBatch().toByteArray();
        for (int bit = 0; bit < batch.length * 8; bit++) {
            byte[] corrupted = batch.clone();
            corrupted[bit / 8] ^= (byte) (1 << bit % 8);
            int at = bit / 8;
            boolean sign = bit == 7; // The sign bit of the base offset, in its first byte.
            boolean isLeaderField = at < BatchLayout.BATCH_LENGTH
                    || (at >= BatchLayout.PARTITION_LEADER_EPOCH && at < BatchLayout.MAGIC);
            if (isLeaderField && !sign) {
                RecordBatch.at(Bytes.wrap(corrupted), 0).validateRecords();
            } else {
                assertThatThrownBy(
                                () -> RecordBatch.at(Bytes.wrap(corrupted), 0).validate())
                        .as("bit %d", bit)
                        .isInstanceOf(CorruptRecordBatchException.class);
            }
        }
    }

    @Test
    void batchCutAtAnyPositionIsReportedAsTruncated() {
        Bytes batch = Samples.smallBatch();
        for (int size = 0; size < batch.size(); size++) {
            Bytes truncated = batch.slice(0, size);
            assertReason(Reason.TRUNCATED, () -> RecordBatch.at(truncated, 0));
        }
    }

    @Test
    void truncatedBatchWithAdjustedLengthFailsChecksum() {
        Bytes batch = Samples.smallBatch();
        for (int size = RecordBatch.HEADER_SIZE; size < batch.size(); size++) {
            byte[] truncated = batch.slice(0, size).toByteArray();
            BatchLayout.putInt(truncated, BatchLayout.BATCH_LENGTH, size - BatchLayout.LENGTH_OVERHEAD);
            assertReason(
                    Reason.BAD_CRC,
                    () -> RecordBatch.at(Bytes.wrap(truncated), 0).validate());
            // With a recomputed checksum, record validation still fails.
            Samples.withValidCrc(truncated);
            assertThatThrownBy(() -> RecordBatch.at(Bytes.wrap(truncated), 0).validateRecords())
                    .isInstanceOf(CorruptRecordBatchException.class);
        }
    }

    @Property(tries = 20_000)
    void corruptionWithValidChecksumIsRejectedOrReadLikeKafka(@ForAll long seed) {
        Random random = new Random(seed);
        byte[] batch = Samples.smallBatch().toByteArray();
        for (int i = random.nextInt(3); i >= 0; i--) {
            // Corrupt only the attributes and later bytes. The earlier fields have their own tests.
            int at = BatchLayout.ATTRIBUTES + random.nextInt(batch.length - BatchLayout.ATTRIBUTES);
            batch[at] = (byte) (random.nextBoolean() ? random.nextInt() : batch[at] ^ 1 << random.nextInt(8));
        }
        Bytes corrupted = Bytes.wrap(Samples.withValidCrc(batch));
        try {
            RecordBatch.at(corrupted, 0).validateRecords();
        } catch (CorruptRecordBatchException rejection) {
            assertThat(rejection.reason()).isNotEqualTo(Reason.BAD_CRC);
            assertThat(rejection.position()).isBetween(0, corrupted.size());
            return;
        }
        assertThat(Samples.decode(corrupted)).isEqualTo(KafkaOracle.decode(corrupted));
    }

    @Property(tries = 20_000)
    void rejectsRandomBytes(@ForAll @Size(max = 200) byte[] garbage, @ForAll boolean plausible) {
        if (plausible && garbage.length >= RecordBatch.HEADER_SIZE) {
            // Fix the framing and the checksum, or almost no input would reach record validation.
            garbage[BatchLayout.MAGIC] = BatchLayout.MAGIC_V2;
            BatchLayout.putInt(garbage, BatchLayout.BATCH_LENGTH, garbage.length - BatchLayout.LENGTH_OVERHEAD);
            int count = 1 + (garbage[BatchLayout.RECORD_COUNT] & 1);
            BatchLayout.putInt(garbage, BatchLayout.RECORD_COUNT, count);
            BatchLayout.putInt(garbage, BatchLayout.LAST_OFFSET_DELTA, count - 1);
            Arrays.fill(garbage, BatchLayout.ATTRIBUTES, BatchLayout.LAST_OFFSET_DELTA, (byte) 0);
            Arrays.fill(garbage, BatchLayout.BASE_TIMESTAMP, BatchLayout.RECORD_COUNT, (byte) 0);
            garbage[BatchLayout.BASE_OFFSET] &= 0x7f;
            Samples.withValidCrc(garbage);
        }
        try {
            for (RecordBatch batch : RecordBatches.iterate(Bytes.wrap(garbage))) {
                batch.validateRecords();
                batch.records().forEach(r -> {});
            }
        } catch (CorruptRecordBatchException e) {
            assertThat(e.position()).isBetween(0, garbage.length);
            return;
        }
        // Only empty input is accepted, or in rare cases a batch that happens to be valid.
        assertThat(garbage.length == 0 || plausible).isTrue();
    }

    @Test
    void eachInvalidHeaderFieldHasSpecificReason() {
        assertHeaderRejected(Reason.BAD_MAGIC, b -> b[BatchLayout.MAGIC] = 1);
        assertHeaderRejected(Reason.BAD_MAGIC, b -> b[BatchLayout.MAGIC] = -2);
        assertHeaderRejected(Reason.BAD_LENGTH, b -> BatchLayout.putInt(b, BatchLayout.BATCH_LENGTH, 48));
        assertHeaderRejected(
                Reason.BAD_LENGTH, b -> BatchLayout.putInt(b, BatchLayout.BATCH_LENGTH, Integer.MIN_VALUE));
        assertHeaderRejected(Reason.TRUNCATED, b -> BatchLayout.putInt(b, BatchLayout.BATCH_LENGTH, Integer.MAX_VALUE));
        assertHeaderRejected(Reason.TRUNCATED, b -> BatchLayout.putInt(b, BatchLayout.BATCH_LENGTH, b.length - 11));
        assertHeaderRejected(Reason.BAD_ATTRIBUTES, b -> BatchLayout.putShort(b, BatchLayout.ATTRIBUTES, (short) 0x40));
        assertHeaderRejected(
                Reason.BAD_ATTRIBUTES, b -> BatchLayout.putShort(b, BatchLayout.ATTRIBUTES, (short) 0x8000));
        assertHeaderRejected(Reason.UNSUPPORTED_CODEC, b -> BatchLayout.putShort(b, BatchLayout.ATTRIBUTES, (short) 5));
        assertHeaderRejected(Reason.EMPTY, b -> BatchLayout.putInt(b, BatchLayout.RECORD_COUNT, 0));
        assertHeaderRejected(Reason.BAD_COUNT, b -> BatchLayout.putInt(b, BatchLayout.RECORD_COUNT, -1));
        assertHeaderRejected(Reason.BAD_COUNT, b -> BatchLayout.putInt(b, BatchLayout.LAST_OFFSET_DELTA, 1));
        assertHeaderRejected(Reason.BAD_COUNT, b -> {
            BatchLayout.putInt(b, BatchLayout.RECORD_COUNT, Integer.MAX_VALUE);
            BatchLayout.putInt(b, BatchLayout.LAST_OFFSET_DELTA, Integer.MAX_VALUE - 1);
        });
        assertHeaderRejected(Reason.BAD_OFFSET, b -> BatchLayout.putLong(b, BatchLayout.BASE_OFFSET, -1));
        assertHeaderRejected(Reason.BAD_OFFSET, b -> BatchLayout.putLong(b, BatchLayout.BASE_OFFSET, Long.MAX_VALUE));
        assertHeaderRejected(Reason.BAD_TIMESTAMP, b -> BatchLayout.putLong(b, BatchLayout.BASE_TIMESTAMP, -2));
        assertHeaderRejected(Reason.BAD_TIMESTAMP, b -> BatchLayout.putLong(b, BatchLayout.MAX_TIMESTAMP, 99));
        assertHeaderRejected(
                Reason.BAD_TIMESTAMP, b -> BatchLayout.putLong(b, BatchLayout.MAX_TIMESTAMP, Long.MIN_VALUE));
        assertHeaderRejected(Reason.BAD_PRODUCER, b -> BatchLayout.putLong(b, BatchLayout.PRODUCER_ID, -2));
        assertHeaderRejected(Reason.BAD_PRODUCER, b -> BatchLayout.putLong(b, BatchLayout.PRODUCER_ID, 1));
        assertHeaderRejected(Reason.BAD_PRODUCER, b -> {
            BatchLayout.putLong(b, BatchLayout.PRODUCER_ID, 1);
            BatchLayout.putShort(b, BatchLayout.PRODUCER_EPOCH, (short) 0);
        });
    }

    @Test
    void eachInvalidRecordFieldHasSpecificReason() {
        assertRecordRejected(Reason.BAD_LENGTH, b -> b[LENGTH_AT] = varint(-1));
        assertRecordRejected(Reason.BAD_LENGTH, b -> b[LENGTH_AT] = varint(5));
        assertRecordRejected(Reason.BAD_LENGTH, b -> b[LENGTH_AT] = varint(7));
        assertRecordRejected(Reason.BAD_LENGTH, b -> b[LENGTH_AT] = varint(9));
        assertRecordRejected(Reason.BAD_LENGTH, b -> Varint.write(b, LENGTH_AT, Integer.MAX_VALUE));
        assertRecordRejected(Reason.BAD_LENGTH, b -> Varint.write(b, LENGTH_AT, Integer.MIN_VALUE));
        assertRecordRejected(Reason.BAD_VARINT, b -> Varint.write(b, LENGTH_AT, 1L << 32));
        assertRecordRejected(Reason.BAD_VARINT, b -> Arrays.fill(b, LENGTH_AT, b.length, (byte) 0xff));
        assertRecordRejected(Reason.BAD_ATTRIBUTES, b -> b[ATTRIBUTES_AT] = 1);
        // 100 - 64 does not match the base timestamp.
        assertRecordRejected(Reason.BAD_TIMESTAMP, b -> b[TIMESTAMP_DELTA_AT] = varint(-64));
        assertRecordRejected(Reason.BAD_TIMESTAMP, b -> b[TIMESTAMP_DELTA_AT] = varint(1));
        assertRecordRejected(Reason.BAD_LENGTH, b -> Arrays.fill(b, TIMESTAMP_DELTA_AT, b.length, (byte) 0xff));
        assertRecordRejected(Reason.BAD_OFFSET, b -> b[OFFSET_DELTA_AT] = varint(1));
        assertRecordRejected(Reason.BAD_OFFSET, b -> b[OFFSET_DELTA_AT] = varint(-1));
        assertRecordRejected(Reason.BAD_LENGTH, b -> b[KEY_LENGTH_AT] = varint(-2));
        assertRecordRejected(Reason.BAD_LENGTH, b -> b[KEY_LENGTH_AT] = varint(5));
        assertRecordRejected(
                Reason.BAD_LENGTH, b -> b[KEY_LENGTH_AT] = varint(4)); // Leaves no space for the value length.
        assertRecordRejected(Reason.BAD_LENGTH, b -> b[VALUE_LENGTH_AT] = varint(-2));
        assertRecordRejected(Reason.BAD_LENGTH, b -> b[VALUE_LENGTH_AT] = varint(63));
        assertRecordRejected(Reason.BAD_COUNT, b -> b[HEADER_COUNT_AT] = varint(-1));
        assertRecordRejected(Reason.BAD_COUNT, b -> b[HEADER_COUNT_AT] = varint(1));
        // A maximum timestamp that no record has.
        assertRecordRejected(Reason.BAD_TIMESTAMP, b -> BatchLayout.putLong(b, BatchLayout.MAX_TIMESTAMP, 101));
    }

    @Test
    void rejectsOverflowingTimestamps() {
        Bytes batch = Samples.batchOf(List.of(
                new StoredRecord(0, 5, null, null, List.of()),
                new StoredRecord(1, Long.MAX_VALUE, null, null, List.of())));
        RecordBatch.at(batch, 0).validateRecords();
        int secondDeltaAt = BatchLayout.RECORDS + BatchLayout.RECORD_SIZE_MIN + 2;
        for (long delta : new long[] {Long.MAX_VALUE, Long.MAX_VALUE - 4, Long.MIN_VALUE + 1}) {
            byte[] corrupted = batch.toByteArray();
            Varint.write(corrupted, secondDeltaAt, delta);
            assertThat(Varint.sizeOf(delta)).isEqualTo(10);
            assertReason(
                    Reason.BAD_TIMESTAMP,
                    () -> RecordBatch.at(Bytes.wrap(Samples.withValidCrc(corrupted)), 0)
                            .validateRecords());
        }
    }

    @Test
    void rejectsTimestampDeltaOfMoreThan64Bits() {
        byte[] batch = Samples.batchOf(List.of(new StoredRecord(0, 5, Bytes.wrap(new byte[20]), null, List.of())))
                .toByteArray();
        Arrays.fill(batch, TIMESTAMP_DELTA_AT, TIMESTAMP_DELTA_AT + 9, (byte) 0x80);
        batch[TIMESTAMP_DELTA_AT + 9] = 2;
        assertReason(
                Reason.BAD_VARINT,
                () -> RecordBatch.at(Bytes.wrap(Samples.withValidCrc(batch)), 0).validateRecords());
    }

    @Test
    void recordCannotExtendIntoNextRecord() {
        StoredRecord plain = new StoredRecord(0, 100, Bytes.utf8("k"), Bytes.utf8("v"), List.of());
        Bytes two = Samples.batchOf(List.of(plain, plain));

        byte[] headers = two.toByteArray();
        headers[HEADER_COUNT_AT] = varint(1);
        assertReason(
                Reason.BAD_COUNT,
                () -> RecordBatch.at(Bytes.wrap(Samples.withValidCrc(headers)), 0)
                        .validateRecords());

        byte[] value = two.toByteArray();
        value[VALUE_LENGTH_AT] = varint(3);
        assertReason(
                Reason.BAD_LENGTH,
                () -> RecordBatch.at(Bytes.wrap(Samples.withValidCrc(value)), 0).validateRecords());

        byte[] count = two.toByteArray();
        count[HEADER_COUNT_AT] = (byte) 0x80; // The varint continues into the length of the next record.
        assertReason(
                Reason.BAD_LENGTH,
                () -> RecordBatch.at(Bytes.wrap(Samples.withValidCrc(count)), 0).validateRecords());
    }

    @Test
    void rejectsBytesAfterLastRecord() {
        byte[] batch = singleRecordBatch();
        byte[] longer = Arrays.copyOf(batch, batch.length + 1);
        BatchLayout.putInt(longer, BatchLayout.BATCH_LENGTH, longer.length - BatchLayout.LENGTH_OVERHEAD);
        RecordBatch trailing = RecordBatch.at(Bytes.wrap(Samples.withValidCrc(longer)), 0);
        trailing.validate();
        assertReason(Reason.BAD_LENGTH, trailing::validateRecords);
    }

    @Test
    void widestTimestampRangeIsRefusedButStaysReadable() {
        Bytes batch = Samples.batchOf(List.of(
                new StoredRecord(0, RecordBatch.NO_TIMESTAMP, null, null, List.of()),
                new StoredRecord(1, Long.MAX_VALUE, null, null, List.of())));
        RecordBatch.at(batch, 0).validateRecords();
        assertThat(Samples.decode(batch)).isEqualTo(KafkaOracle.decode(batch));
        assertThat(Samples.decode(batch).get(1).timestampMillis()).isEqualTo(Long.MAX_VALUE);
    }

    @Test
    void rejectsInvalidRecordHeaderLengths() {
        Bytes oneHeader = Samples.batchOf(
                List.of(new StoredRecord(0, 100, null, null, List.of(new Header("ab", Bytes.utf8("cd"))))));
        int keyLengthAt = BatchLayout.RECORDS + 7;
        int valueLengthAt = keyLengthAt + 3;
        for (byte corruption : new byte[] {varint(-1), varint(-2), varint(6), varint(63), (byte) 0x80}) {
            byte[] batch = oneHeader.toByteArray();
            batch[keyLengthAt] = corruption;
            assertThatThrownBy(() -> RecordBatch.at(Bytes.wrap(Samples.withValidCrc(batch)), 0)
                            .validateRecords())
                    .isInstanceOf(CorruptRecordBatchException.class);
        }
        for (byte corruption : new byte[] {varint(-1), varint(-2), varint(1), varint(3), varint(63), (byte) 0x80}) {
            byte[] batch = oneHeader.toByteArray();
            batch[valueLengthAt] = corruption;
            assertReason(
                    Reason.BAD_LENGTH,
                    () -> RecordBatch.at(Bytes.wrap(Samples.withValidCrc(batch)), 0)
                            .validateRecords());
        }
    }

    @Test
    void malformedUtf8InHeaderKeyIsReadLikeKafka() {
        byte[] batch = Samples.batchOf(List.of(new StoredRecord(0, 100, null, null, List.of(new Header("ab", null)))))
                .toByteArray();
        batch[BatchLayout.RECORDS + 8] = (byte) 0xff;
        Bytes sealed = Bytes.wrap(Samples.withValidCrc(batch));

        assertThatThrownBy(RecordBatch.at(sealed, 0)::validateRecords).hasMessageContaining("BAD_HEADER_KEY");
        assertThat(Samples.decode(sealed).get(0).headers()).containsExactly(new Header("?b", null));
    }

    @Test
    void errorReportsReasonAndPosition() {
        byte[] good = singleRecordBatch();
        byte[] bad = singleRecordBatch();
        bad[OFFSET_DELTA_AT] = varint(3);
        Samples.withValidCrc(bad);
        byte[] both = Arrays.copyOf(good, good.length + bad.length);
        System.arraycopy(bad, 0, both, good.length, bad.length);

        RecordBatch second = RecordBatch.at(Bytes.wrap(both), good.length);

        assertThatExceptionOfType(CorruptRecordBatchException.class)
                .isThrownBy(second::validateRecords)
                .withMessage(
                        "BAD_OFFSET at byte %d: record 0 of 1: offset delta 3 instead of 0", good.length + LENGTH_AT)
                .returns(good.length + LENGTH_AT, CorruptRecordBatchException::position);
    }

    @Test
    void corruptRecordDoesNotPreventReadingBatchHeader() {
        byte[] batch = singleRecordBatch();
        batch[KEY_LENGTH_AT] = varint(50);
        RecordBatch corrupted = RecordBatch.at(Bytes.wrap(Samples.withValidCrc(batch)), 0);
        corrupted.validate();
        assertThat(corrupted.recordCount()).isEqualTo(1);
        assertReason(Reason.BAD_LENGTH, () -> corrupted.records().iterator().next());
    }

    private static byte[] singleRecordBatch() {
        return Samples.batchOf(List.of(new StoredRecord(0, 100, Bytes.utf8("k"), Bytes.utf8("v"), List.of())))
                .toByteArray();
    }

    private static byte varint(int value) {
        byte[] one = new byte[5];
        if (Varint.write(one, 0, value) != 1) {
            throw new AssertionError(value + " takes more than one byte");
        }
        return one[0];
    }

    private static void assertHeaderRejected(Reason reason, Consumer<byte[]> corruption) {
        byte[] batch = singleRecordBatch();
        corruption.accept(batch);
        Samples.withValidCrc(batch);
        assertReason(reason, () -> RecordBatch.at(Bytes.wrap(batch), 0).validate());
    }

    private static void assertRecordRejected(Reason reason, Consumer<byte[]> corruption) {
        byte[] batch = singleRecordBatch();
        corruption.accept(batch);
        Samples.withValidCrc(batch);
        RecordBatch.at(Bytes.wrap(batch), 0).validate();
        assertReason(reason, () -> RecordBatch.at(Bytes.wrap(batch), 0).validateRecords());
    }

    private static void assertReason(Reason reason, Runnable read) {
        assertThatExceptionOfType(CorruptRecordBatchException.class)
                .isThrownBy(read::run)
                .returns(reason, CorruptRecordBatchException::reason);
    }
}
