package io.millrace.requests.fetch;

import io.millrace.coordinator.filter.ExpressionError;
import io.millrace.coordinator.filter.FilterScan;
import io.millrace.coordinator.filter.RecordFilter;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchFilter;
import io.millrace.protocol.record.RecordCursor;
import io.millrace.protocol.record.RecordLimits;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.model.Payload;
import java.io.ByteArrayOutputStream;
import java.util.Iterator;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * The filtering of the batches of one read. The result looks like a compacted log, so clients need no special handling.
 * Its last batch, which may be empty, ends before the first record that was not evaluated.
 *
 * <p>It also ends before a record on which the filter fails. The read that starts with that record gets the error.
 */
final class SliceFilter {
    /** Compressed batches can grow a thousandfold, so the size of the read does not bound the work. */
    private static final int DECODED_BYTES_MAX = 8 << 20;

    private final FilterScan scan;
    private final long fromOffset;
    private long stopOffset = Long.MAX_VALUE;
    private long decodedBytes;
    private long storedBytes;
    private OptionalLong failedOffset = OptionalLong.empty();
    private @Nullable ExpressionError lastMissing;

    SliceFilter(FilterScan scan, long fromOffset) {
        this.scan = scan;
        this.fromOffset = fromOffset;
    }

    LogSlice apply(LogSlice slice) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        RecordBatch last = null;
        for (Iterator<RecordBatch> batches = slice.batches().iterator(); batches.hasNext() && !isExhausted(); ) {
            RecordBatch batch = batches.next();
            storedBytes += batch.sizeInBytes();
            RecordBatch kept = batch.isControl() ? batch : RecordBatchFilter.retain(batch, this::keeps);
            if (stopOffset > kept.baseOffset()) {
                last = stopOffset < kept.nextOffset() ? RecordBatchFilter.endBefore(kept, stopOffset) : kept;
                if (last.recordCount() > 0) {
                    write(last, out);
                }
            }
        }
        if (last != null && last.recordCount() == 0) {
            write(last, out);
        }
        return LogSlice.of(Payload.wrap(out.toByteArray()));
    }

    private static void write(RecordBatch batch, ByteArrayOutputStream out) {
        out.write(batch.bytes().unsafeArray(), batch.bytes().unsafeOffset(), batch.sizeInBytes());
    }

    /** Returns the stored size of the batches that were examined. */
    long storedBytes() {
        return storedBytes;
    }

    /** Returns the offset of the first record of the read, if the filter has failed on it. */
    OptionalLong failedOffset() {
        return failedOffset;
    }

    /** Returns what the last record with the result {@code MISSING} lacks, or an empty string if there was none. */
    String skipReason() {
        return lastMissing == null ? "" : lastMissing.message();
    }

    private boolean keeps(RecordCursor record) {
        if (record.offset() < fromOffset) {
            return false;
        }
        if (isExhausted()) {
            stopOffset = Math.min(stopOffset, record.offset());
            return false;
        }
        boolean isFirst = decodedBytes == 0;
        decodedBytes += record.sizeInBytes() + RecordLimits.headerOverheadBytes(record.headerCount());
        RecordFilter.Result result = scan.test(record.toRecord());
        if (result == RecordFilter.Result.DEFERRED || result == RecordFilter.Result.FAILED) {
            stopOffset = record.offset();
        }
        if (result == RecordFilter.Result.FAILED && isFirst) {
            failedOffset = OptionalLong.of(record.offset());
        }
        if (result == RecordFilter.Result.MISSING) {
            lastMissing = scan.error();
        }
        return result == RecordFilter.Result.MATCH;
    }

    private boolean isExhausted() {
        return scan.isExhausted() || decodedBytes >= DECODED_BYTES_MAX || stopOffset != Long.MAX_VALUE;
    }
}
