package io.millrace.protocol.record;

import io.millrace.protocol.Bytes;
import java.io.ByteArrayOutputStream;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/** Modified copies of a batch, mostly with fewer records, for log compaction, committed reads and filters. */
public final class RecordBatchFilter {
    private RecordBatchFilter() {}

    /** Returns a batch that covers offsets but has no records. Its timestamp is 0, so that searches by time skip it. */
    public static RecordBatch gap(long baseOffset, int offsets, long term) {
        RecordBatchBuilder builder = new RecordBatchBuilder(2 * RecordBatch.HEADER_SIZE);
        builder.tryAppend(0, null, null, List.of());
        byte[] bytes = builder.build().toByteArray();
        RecordBatches.assignOffsets(bytes, 0, bytes.length, baseOffset, (int) Math.min(term, Integer.MAX_VALUE));
        return endBefore(empty(RecordBatch.at(Bytes.wrap(bytes), 0)), baseOffset + offsets);
    }

    /**
     * Returns a batch with the records that match, or the same batch if all of them do. The records keep their bytes.
     * The batch keeps its offset range, leader epoch, producer fields and attributes, except that an empty batch is not
     * compressed.
     *
     * @param keep called once for each record, in order; must not advance the cursor
     * @throws CorruptRecordBatchException if the batch is invalid
     * @throws CompressionUnavailableException if the library of the batch's codec cannot be loaded
     */
    public static RecordBatch retain(RecordBatch batch, Predicate<RecordCursor> keep) {
        ByteArrayOutputStream records = new ByteArrayOutputStream();
        int count = 0;
        long maxTimestamp = RecordBatch.NO_TIMESTAMP;
        for (RecordCursor cursor = batch.cursor(); cursor.next(); ) {
            if (keep.test(cursor)) {
                cursor.writeTo(records);
                count++;
                maxTimestamp = Math.max(maxTimestamp, cursor.timestampMillis());
            }
        }
        if (count == batch.recordCount()) {
            return batch;
        }
        return withRecords(batch, batch.compression(), Bytes.wrap(records.toByteArray()), count, maxTimestamp);
    }

    /** Returns what {@link #retain} returns if no record matches, without decoding the records. */
    public static RecordBatch empty(RecordBatch batch) {
        return withRecords(batch, Compression.NONE, Bytes.wrap(new byte[0]), 0, RecordBatch.NO_TIMESTAMP);
    }

    /**
     * Returns a copy with a shorter offset range.
     *
     * @param nextOffset greater than the base offset and than the offsets of all records in the batch
     */
    public static RecordBatch endBefore(RecordBatch batch, long nextOffset) {
        byte[] array = batch.bytes().toByteArray();
        BatchLayout.putInt(array, BatchLayout.LAST_OFFSET_DELTA, Math.toIntExact(nextOffset - 1 - batch.baseOffset()));
        BatchLayout.putInt(array, BatchLayout.CRC, BatchLayout.crcOf(array, 0, array.length));
        return RecordBatch.at(Bytes.wrap(array), 0);
    }

    /**
     * Returns a committed batch in the form that a standby stores. It has no producer and needs no marker, but keeps
     * its {@link RecordBatch#transactionTag}, so that a failover can discard its transaction.
     *
     * @param from the first offset of the copy. The records are encoded again only if it is not the base offset.
     * @param nextOffset the offset after the copy, which is above the offsets of all records
     */
    public static RecordBatch copyForStandby(RecordBatch batch, long from, long nextOffset) {
        byte[] array = (from == batch.baseOffset() ? batch.bytes() : startingAt(batch, from)).toByteArray();
        long producer = batch.transactionTag();
        int attributes = BatchLayout.getShort(array, BatchLayout.ATTRIBUTES);
        long epoch =
                producer < 0 ? RecordBatch.NO_PRODUCER_EPOCH : BatchLayout.COPIED_TRANSACTION_EPOCH + (producer >>> 31);
        BatchLayout.putLong(array, BatchLayout.BASE_OFFSET, from);
        BatchLayout.putShort(array, BatchLayout.ATTRIBUTES, (short) (attributes & ~BatchLayout.TRANSACTIONAL_BIT));
        BatchLayout.putInt(array, BatchLayout.LAST_OFFSET_DELTA, Math.toIntExact(nextOffset - 1 - from));
        BatchLayout.putLong(array, BatchLayout.PRODUCER_ID, RecordBatch.NO_PRODUCER_ID);
        BatchLayout.putShort(array, BatchLayout.PRODUCER_EPOCH, (short) epoch);
        BatchLayout.putInt(
                array,
                BatchLayout.BASE_SEQUENCE,
                producer < 0 ? RecordBatch.NO_SEQUENCE : (int) (producer & Integer.MAX_VALUE));
        BatchLayout.putInt(array, BatchLayout.CRC, BatchLayout.crcOf(array, 0, array.length));
        return RecordBatch.at(Bytes.wrap(array), 0);
    }

    /**
     * Returns a copy with another codec. The records keep their bytes, and the header changes only in its codec, length
     * and checksum.
     *
     * @param batch a validated batch with records
     * @param codec any codec except {@code NONE}
     * @throws CompressionUnavailableException if the library of either codec cannot be loaded
     */
    public static RecordBatch compress(RecordBatch batch, Compression codec) {
        Bytes records = batch.recordBytes(RecordBatch.DECOMPRESSED_BYTES_MAX, /* strict= */ false);
        return withRecords(batch, codec, records, batch.recordCount(), batch.maxTimestampMillis());
    }

    private static Bytes startingAt(RecordBatch batch, long from) {
        RecordBatchBuilder builder = new RecordBatchBuilder(Integer.MAX_VALUE);
        for (StoredRecord record : batch.records()) {
            if (record.offset() >= from) {
                builder.skipTo((int) (record.offset() - from));
                builder.tryAppend(record.timestampMillis(), record.key(), record.value(), record.headers());
            }
        }
        if (builder.recordCount() == 0) {
            return empty(batch).bytes();
        }
        Bytes built = builder.build(batch.compression(), new CompressionTypes(Set.of(batch.compression())));
        if (batch.timestampType() == TimestampType.LOG_APPEND_TIME) {
            RecordBatch.at(built, 0).setLogAppendTime(batch.maxTimestampMillis());
        }
        return built;
    }

    /** Removes the discarded records of a batch. Markers stay, because they can end an earlier transaction. */
    public static RecordBatch without(RecordBatch batch, List<DiscardedRange> discarded) {
        return batch.isControl()
                        || discarded.stream().noneMatch(it -> it.overlaps(batch.baseOffset(), batch.nextOffset()))
                ? batch
                : retain(batch, record -> discarded.stream().noneMatch(it -> it.contains(batch, record.offset())));
    }

    private static RecordBatch withRecords(
            RecordBatch batch, Compression preferred, Bytes records, int count, long maxTimestamp) {
        Compression codec = count == 0 ? Compression.NONE : preferred;
        Bytes section = codec == Compression.NONE ? records : Codec.compress(codec, records);
        byte[] array = new byte[BatchLayout.RECORDS + section.size()];
        batch.bytes().slice(0, BatchLayout.RECORDS).copyTo(array, 0);
        section.copyTo(array, BatchLayout.RECORDS);
        int attributes = BatchLayout.getShort(array, BatchLayout.ATTRIBUTES) & ~BatchLayout.CODEC_MASK;
        BatchLayout.putShort(array, BatchLayout.ATTRIBUTES, (short) (attributes | codec.id()));
        if (count > 0) {
            BatchLayout.putLong(array, BatchLayout.MAX_TIMESTAMP, maxTimestamp);
        }
        BatchLayout.putInt(array, BatchLayout.BATCH_LENGTH, array.length - BatchLayout.LENGTH_OVERHEAD);
        BatchLayout.putInt(array, BatchLayout.RECORD_COUNT, count);
        BatchLayout.putInt(array, BatchLayout.CRC, BatchLayout.crcOf(array, 0, array.length));
        return RecordBatch.at(Bytes.wrap(array), 0);
    }
}
