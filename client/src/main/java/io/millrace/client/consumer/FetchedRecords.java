package io.millrace.client.consumer;

import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.StoredRecord;
import java.util.Collections;
import java.util.List;

/**
 * The result of one fetch. Immutable.
 *
 * @param records the records from the requested offset on, in order; empty if none arrived within the wait time, or if
 *     the offsets before {@code nextOffset} hold only compacted records, aborted records or transaction markers
 * @param nextOffset the offset to fetch next
 * @param available the partition's readable offset range when the broker responded
 * @param codecs for each record, the codec of its batch
 */
public record FetchedRecords(
        List<StoredRecord> records, long nextOffset, OffsetRange available, List<Compression> codecs) {
    /**
     * Creates a result with an unmodifiable copy of the records.
     *
     * @param records the records from the requested offset on, in order; a compacted topic has gaps
     * @param nextOffset the offset to fetch next
     * @param available the partition's readable offset range when the broker responded
     * @param codecs for each record, the codec of its batch
     */
    public FetchedRecords {
        records = List.copyOf(records);
        codecs = List.copyOf(codecs);
    }

    /**
     * Creates a result of uncompressed records.
     *
     * @param records the records from the requested offset on, in order
     * @param nextOffset the offset to fetch next
     * @param available the partition's readable offset range
     */
    public FetchedRecords(List<StoredRecord> records, long nextOffset, OffsetRange available) {
        this(records, nextOffset, available, Collections.nCopies(records.size(), Compression.NONE));
    }
}
