package io.millrace.raft.log.cache;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.RecordCursor;
import io.millrace.raft.log.CompactedLog;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.Payload;
import java.io.IOException;
import java.util.Optional;

/** The offset of a record and its timestamp in milliseconds. */
public record OffsetAndTimestamp(long offset, long timestampMillis) {

    /** Returns the first record in an entry with this timestamp or a later one. Decodes at most one batch. */
    static Optional<OffsetAndTimestamp> firstIn(Entry entry, long timestampMillis) {
        return firstIn(entry, timestampMillis, 0);
    }

    /** Returns the first record in an entry with this timestamp or a later one, at or after {@code fromOffset}. */
    public static Optional<OffsetAndTimestamp> firstIn(Entry entry, long timestampMillis, long fromOffset) {
        if (entry.type() != EntryType.DATA) {
            return Optional.empty();
        }
        Payload payload = entry.payload();
        for (RecordBatch batch :
                RecordBatches.iterate(Bytes.wrap(payload.array(), payload.arrayOffset(), payload.sizeBytes()))) {
            Optional<OffsetAndTimestamp> found = firstIn(batch, timestampMillis, fromOffset);
            if (found.isPresent()) {
                return found;
            }
        }
        return Optional.empty();
    }

    /** Returns the first record in a compacted log with this timestamp or a later one, at or after the offset. */
    static Optional<OffsetAndTimestamp> firstIn(CompactedLog file, long timestampMillis, long fromOffset)
            throws IOException {
        CompactedLog.Cursor cursor = file.cursor(fromOffset, timestampMillis);
        for (CompactedLog.Frame frame = cursor.next(); frame != null; frame = cursor.next()) {
            Optional<OffsetAndTimestamp> found = firstIn(frame.batch(), timestampMillis, fromOffset);
            if (found.isPresent()) {
                return found;
            }
        }
        return Optional.empty();
    }

    /** Returns the first record in a batch with this timestamp or a later one, at or after the offset. */
    public static Optional<OffsetAndTimestamp> firstIn(RecordBatch batch, long timestampMillis, long fromOffset) {
        if (batch.maxTimestampMillis() >= timestampMillis && batch.lastOffset() >= fromOffset) {
            for (RecordCursor records = batch.cursor(); records.next(); ) {
                if (records.timestampMillis() >= timestampMillis && records.offset() >= fromOffset) {
                    return Optional.of(new OffsetAndTimestamp(records.offset(), records.timestampMillis()));
                }
            }
        }
        return Optional.empty();
    }
}
