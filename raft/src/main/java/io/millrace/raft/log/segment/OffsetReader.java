package io.millrace.raft.log.segment;

import io.millrace.raft.model.Payload;

/** The log's only access to the payload of a {@code DATA} entry. Implementations are stateless. */
public interface OffsetReader {
    /** The result of {@link #maxTimestamp} for a payload without timestamps. It is less than every real timestamp. */
    long NO_TIMESTAMP = Long.MIN_VALUE;

    /**
     * Returns the offset after the last record of an entry.
     *
     * @param before the next offset before this entry, which must be the entry's base offset
     * @throws IllegalArgumentException if the payload is malformed or has a different base offset
     */
    long nextOffset(Payload data, long before);

    /**
     * Returns the offset of an entry's first record.
     *
     * @throws IllegalArgumentException if the payload is malformed
     */
    long baseOffset(Payload data);

    /**
     * Returns the largest timestamp of the entry's records in milliseconds, or {@link #NO_TIMESTAMP}.
     *
     * @throws IllegalArgumentException if the payload is malformed
     */
    long maxTimestamp(Payload data);

    /** Returns whether an entry has a transaction marker. The payload must be well-formed. */
    default boolean hasMarker(Payload data) {
        return false;
    }

    /** Returns a reader for payloads that consist of one or more v2 record batches with assigned offsets. */
    static OffsetReader recordBatches() {
        return RecordBatchOffsetReader.INSTANCE;
    }

    /** Returns a reader for groups whose entries have no offsets. The next offset never advances. */
    static OffsetReader withoutOffsets() {
        return NoOffsetReader.INSTANCE;
    }
}
