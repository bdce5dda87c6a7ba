package io.millrace.protocol.record;

import io.millrace.protocol.Bytes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A record read from a batch. The key, the value and the header values are slices of the batch and keep it in memory.
 *
 * @param offset the offset in the partition once the leader has assigned it, and before that the index in the batch
 * @param timestampMillis milliseconds since the epoch, or {@link RecordBatch#NO_TIMESTAMP}
 * @param key the key; null is distinct from empty
 * @param value the value; null is distinct from empty
 * @param headers the headers in the producer's order
 */
public record StoredRecord(
        long offset,
        long timestampMillis,
        @Nullable Bytes key,
        @Nullable Bytes value,
        List<Header> headers) {
    /** Copies the header list unless it is already immutable. */
    public StoredRecord {
        headers = List.copyOf(headers);
    }
}
