package io.millrace.client.producer;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.StoredRecord;
import java.util.Collections;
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
     * Appends a range of offsets, uncompressed. Those without a record become gaps.
     * After a failure, a part of the range may be
     * written: continue at {@link #endOffset}. Records without a timestamp may get the broker's time.
     *
     * @param fromOffset the first offset of the range, where the log must end
     * @param records the records of the range, in order; may be empty
     * @param nextOffset the offset after the range
     * @throws IllegalArgumentException if the records are out of order or outside the range
     * @throws io.millrace.client.common.MillraceException INVALID_REQUEST for the field {@code base_offset} if the log
     *     ends elsewhere, or an error of a produce request
     */
    default void append(long fromOffset, List<StoredRecord> records, long nextOffset) {
        append(fromOffset, records, Collections.nCopies(records.size(), Compression.NONE), nextOffset);
    }

    /**
     * Like {@link #append(long, List, long)}, but stores each record in a batch with the given codec.
     *
     * @param fromOffset the first offset of the range, where the log must end
     * @param records the records of the range, in order; may be empty
     * @param codecs one codec for each record
     * @param nextOffset the offset after the range
     */
    void append(long fromOffset, List<StoredRecord> records, List<Compression> codecs, long nextOffset);

    /**
     * Like {@link #append(long, List, long)}, but copies stored batches without decoding their records. Only the copier
     * of a standby may call it.
     *
     * @param fromOffset the first offset of the range, where the log must end. Earlier records are omitted.
     * @param batches the encoded batches with the committed records of the range, in order
     * @param nextOffset the offset after the range
     */
    void appendBatches(long fromOffset, List<Bytes> batches, long nextOffset);
}
