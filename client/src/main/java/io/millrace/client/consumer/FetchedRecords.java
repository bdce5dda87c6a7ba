package io.millrace.client.consumer;

import io.millrace.protocol.record.StoredRecord;
import java.util.List;

/**
 * The result of one fetch. Immutable.
 *
 * @param records the records from the requested offset on, in order; empty if none arrived within the wait time, or if
 *     the offsets before {@code nextOffset} hold only compacted records, aborted records or transaction markers
 * @param nextOffset the offset to fetch next
 * @param available the partition's readable offset range when the broker responded
 */
public record FetchedRecords(List<StoredRecord> records, long nextOffset, OffsetRange available) {
    /**
     * Creates a result with an unmodifiable copy of the records.
     *
     * @param records the records from the requested offset on, in order; a compacted topic has gaps
     * @param nextOffset the offset to fetch next
     * @param available the partition's readable offset range when the broker responded
     */
    public FetchedRecords {
        records = List.copyOf(records);
    }
}
