package io.millrace.coordinator.transfer.model;

import io.millrace.protocol.record.BatchStamp;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordLimits;
import io.millrace.protocol.record.StoredRecord;
import java.util.List;

/**
 * The result of an internal read.
 *
 * @param records in offset order; only those of a scan keep their batches in memory
 * @param stamps for each record, the stamp of its batch; the records of a batch share one instance
 * @param nextOffset where to continue. A requested offset below it that has no record here is deleted, aborted or a
 *     transaction marker.
 * @param endOffset the last stable offset
 * @param topicDeleted if true, there are no records and the offsets have no meaning
 * @param wholeBatches the batches that the reader has not decoded. Their records are not in {@code records}.
 */
public record ReadResult(
        List<StoredRecord> records,
        List<BatchStamp> stamps,
        long nextOffset,
        long logStartOffset,
        long endOffset,
        boolean topicDeleted,
        List<RecordBatch> wholeBatches) {
    public ReadResult {
        records = List.copyOf(records);
    }

    public ReadResult(
            List<StoredRecord> records,
            List<BatchStamp> stamps,
            long nextOffset,
            long logStartOffset,
            long endOffset,
            boolean topicDeleted) {
        this(records, stamps, nextOffset, logStartOffset, endOffset, topicDeleted, List.of());
    }

    /** Returns whether the record at an index is in the same batch as the one before it. */
    @SuppressWarnings("ReferenceEquality")
    public boolean continuesBatch(int index) {
        return index > 0 && stamps.get(index) == stamps.get(index - 1);
    }

    /** Returns the uncompressed size of the records below an offset. */
    public long sizeBytesBelow(long offset) {
        return records.stream()
                .filter(record -> record.offset() < offset)
                .mapToLong(it ->
                        RecordBatchBuilder.sizeOfBatchOf(it.key(), it.value(), it.headers()) - RecordBatch.HEADER_SIZE)
                .sum();
    }

    /** Returns the approximate heap size of the records, without their batches. */
    public long heapBytes() {
        return sizeBytesBelow(nextOffset)
                + RecordLimits.OBJECT_BYTES
                        * records.stream()
                                .mapToLong(it -> 1 + it.headers().size())
                                .sum();
    }
}
