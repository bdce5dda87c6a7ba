package io.millrace.client.consumer;

import io.millrace.client.common.MillraceException;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;

/**
 * A low-level reader of one partition. It keeps no position: every fetch names its offset. It returns only committed
 * records.
 *
 * <p>Readers are thread-safe, and several fetches may be in flight. Futures fail with a {@link MillraceException}. They
 * complete on the client's worker threads, so dependent stages should not block.
 */
public interface PartitionReader {
    /**
     * Returns the partition that this reader reads.
     *
     * @return the topic and partition number
     */
    TopicPartition partition();

    /**
     * Looks up the offsets that can be read now with {@link IsolationLevel#READ_COMMITTED}.
     *
     * @return a future of the range
     */
    default CompletableFuture<OffsetRange> offsets() {
        return offsets(IsolationLevel.READ_COMMITTED);
    }

    /**
     * Looks up the offsets that can be read now.
     *
     * @param isolationLevel whether the range ends at the last stable offset or at the high watermark
     * @return a future of the range
     */
    CompletableFuture<OffsetRange> offsets(IsolationLevel isolationLevel);

    /**
     * Looks up the first record with the given timestamp or a later one. Producers set the timestamps, so older records
     * may follow it. The search ends at the last stable offset.
     *
     * @param timestampMillis milliseconds since the Unix epoch
     * @return a future of the record's offset, which is empty if there is no such record
     */
    CompletableFuture<OptionalLong> offsetForTimestamp(long timestampMillis);

    /**
     * Fetches records with {@link FetchOptions#DEFAULT}; see {@link #fetch(long, FetchOptions)}.
     *
     * @param offset the offset of the first record to return
     * @return a future of the records
     */
    default CompletableFuture<FetchedRecords> fetch(long offset) {
        return fetch(offset, FetchOptions.DEFAULT);
    }

    /**
     * Fetches records. At the end of the log, the broker waits for new records as the options specify.
     *
     * @param offset the offset of the first record to return
     * @param options the size limits, the maximum wait and the choice of replica
     * @return a future of the records. It fails with OFFSET_OUT_OF_RANGE, whose metadata contains the valid range, or
     *     with CORRUPT_BATCH if a batch is damaged
     */
    CompletableFuture<FetchedRecords> fetch(long offset, FetchOptions options);

    /**
     * Reads stored batches, including transaction markers, for a tool that copies logs. It needs a super user, and no
     * quota applies. Unlike the other methods, it blocks.
     *
     * @param topicId the id of the topic, or 0 for any
     * @param offset the first offset to read
     * @param options the limits and the isolation level
     * @return whole, encoded record batches, whose checksums have not been verified
     * @throws MillraceException UNKNOWN_TOPIC if the topic has another id, or OFFSET_OUT_OF_RANGE
     */
    Bytes readBatches(long topicId, long offset, FetchOptions options);
}
