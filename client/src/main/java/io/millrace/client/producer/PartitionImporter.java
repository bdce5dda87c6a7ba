package io.millrace.client.producer;

import io.millrace.protocol.record.StoredRecord;
import java.util.List;

/**
 * A writer of records that keep their offsets and timestamps, for migration and restore. It needs {@code READ},
 * {@code WRITE}, {@code ALTER} and {@code ALTER_CONFIGS} on a topic without deduplication.
 * Its methods block. Thread-safe.
 */
public interface PartitionImporter {
    /**
     * Returns the offset after the last committed one, confirmed by a majority of the replicas.
     *
     * @return the high watermark
     * @throws io.millrace.client.common.MillraceException if the partition is unknown or unavailable
     */
    long endOffset();

    /**
     * Appends a range of offsets. Those without a record become gaps. After a failure, a part of the range may be
     * written: continue at {@link #endOffset}. Records without a timestamp may get the broker's time.
     *
     * @param fromOffset the first offset of the range, where the log must end
     * @param records the records of the range, in order; may be empty
     * @param nextOffset the offset after the range
     * @throws IllegalArgumentException if the records are out of order or outside the range
     * @throws io.millrace.client.common.MillraceException INVALID_REQUEST for the field {@code base_offset} if the log
     *     ends elsewhere, or an error of a produce request
     */
    void append(long fromOffset, List<StoredRecord> records, long nextOffset);
}
