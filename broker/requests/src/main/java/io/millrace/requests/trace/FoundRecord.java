package io.millrace.requests.trace;

import com.google.protobuf.ByteString;
import io.millrace.coordinator.transfer.PartitionReader;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordCursor;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.MessageTrace;
import org.jspecify.annotations.Nullable;

/** A copy of a traced record, with the attributes of its batch. */
record FoundRecord(StoredRecord record, long term, boolean transactional, boolean marker) {
    private static final int PART_BYTES_MAX = 16 << 10;
    /** Charged for each header, so that their number is bounded too. */
    private static final int HEADER_OVERHEAD_BYTES = 16;

    static FoundRecord of(RecordBatch batch, RecordCursor cursor) {
        return new FoundRecord(
                PartitionReader.copyOf(cursor),
                batch.partitionLeaderEpoch(),
                batch.isTransactional(),
                batch.isControl());
    }

    /** Adds the record to a trace. It truncates a long key or value, and omits the headers that do not fit. */
    void addTo(MessageTrace.Builder trace) {
        var shown = trace.setTerm(term)
                .getRecordBuilder()
                .setOffset(record.offset())
                .setTimestampMillis(Math.max(0, record.timestampMillis()));
        if (record.key() != null) {
            shown.setKey(prefix(record.key()));
        }
        if (record.value() != null) {
            shown.setValue(prefix(record.value()));
        }
        int headerBytes = 0;
        for (Header header : record.headers()) {
            headerBytes += HEADER_OVERHEAD_BYTES + Bytes.utf8(header.key()).size() + sizeOf(header.value());
            if (headerBytes > PART_BYTES_MAX) {
                break;
            }
            var added = shown.addHeadersBuilder().setKey(header.key());
            if (header.value() != null) {
                added.setValue(prefix(header.value()));
            }
        }
        int largest = Math.max(headerBytes, Math.max(sizeOf(record.key()), sizeOf(record.value())));
        trace.setValueBytes(sizeOf(record.value())).setRecordTruncated(largest > PART_BYTES_MAX);
    }

    private static int sizeOf(@Nullable Bytes bytes) {
        return bytes == null ? 0 : bytes.size();
    }

    private static ByteString prefix(Bytes bytes) {
        return ByteString.copyFrom(bytes.unsafeArray(), bytes.unsafeOffset(), Math.min(bytes.size(), PART_BYTES_MAX));
    }
}
