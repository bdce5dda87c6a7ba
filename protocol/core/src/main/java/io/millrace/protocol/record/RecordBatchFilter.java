package io.millrace.protocol.record;

import io.millrace.protocol.Bytes;
import java.io.ByteArrayOutputStream;
import java.util.List;
import java.util.function.Predicate;

/** The removal of records from a stored batch, for log compaction, committed reads and filters. */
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
        return withRecords(batch, Bytes.wrap(records.toByteArray()), count, maxTimestamp);
    }

    /** Returns what {@link #retain} returns if no record matches, without decoding the records. */
    public static RecordBatch empty(RecordBatch batch) {
        return withRecords(batch, Bytes.wrap(new byte[0]), 0, RecordBatch.NO_TIMESTAMP);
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

    private static RecordBatch withRecords(RecordBatch batch, Bytes records, int count, long maxTimestamp) {
        Bytes section = records;
        if (count > 0 && batch.isCompressed()) {
            section = Codec.compress(batch.compression(), section);
        }
        byte[] array = new byte[BatchLayout.RECORDS + section.size()];
        batch.bytes().slice(0, BatchLayout.RECORDS).copyTo(array, 0);
        section.copyTo(array, BatchLayout.RECORDS);
        if (count == 0) {
            int attributes = BatchLayout.getShort(array, BatchLayout.ATTRIBUTES);
            BatchLayout.putShort(array, BatchLayout.ATTRIBUTES, (short) (attributes & ~BatchLayout.CODEC_MASK));
        } else {
            BatchLayout.putLong(array, BatchLayout.MAX_TIMESTAMP, maxTimestamp);
        }
        BatchLayout.putInt(array, BatchLayout.BATCH_LENGTH, array.length - BatchLayout.LENGTH_OVERHEAD);
        BatchLayout.putInt(array, BatchLayout.RECORD_COUNT, count);
        BatchLayout.putInt(array, BatchLayout.CRC, BatchLayout.crcOf(array, 0, array.length));
        return RecordBatch.at(Bytes.wrap(array), 0);
    }
}
