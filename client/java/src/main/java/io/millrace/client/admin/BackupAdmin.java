package io.millrace.client.admin;

import io.millrace.client.common.MillraceException;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * The operations behind {@code millrace backup}. Exports and imports need a super user. Thread-safe. All methods block,
 * and fail with a {@link MillraceException}.
 */
public interface BackupAdmin {
    /**
     * The offsets of a partition at one moment.
     *
     * @param start the log start offset
     * @param lastStable the offset below which all transactions have ended
     * @param highWatermark the offset after the last acknowledged record
     */
    record LogBounds(long start, long lastStable, long highWatermark) {}

    /**
     * Looks up the offsets of a partition with a linearizable read.
     *
     * @param partition the partition
     * @return offsets that include every write that was acknowledged before the call
     */
    LogBounds bounds(TopicPartition partition);

    /**
     * Exports group offsets, share groups, routes, scheduled messages, ACLs, users and quotas, in this order.
     *
     * @param sink receives each encoded {@code StateEntry} of {@code backup.proto}; the entries include credentials
     */
    void exportState(Consumer<Bytes> sink);

    /**
     * Exports the same state as {@link #exportState}, but pauses the commits of transactions while it reads the group
     * offsets and the bounds of all partitions. These then include all commit markers of a transaction, or none. Needs
     * feature level 2.
     *
     * @param pauseMax the time after which commits resume in any case, at most 30 seconds
     * @param sink receives each encoded {@code StateEntry}. A scheduled message that is cancelled during the export
     *     appears again with that state; import neither copy
     * @return the bounds, or empty if the pause was interrupted; then discard the entries and try again
     */
    Optional<Map<TopicPartition, LogBounds>> exportSnapshot(Duration pauseMax, Consumer<Bytes> sink);

    /**
     * Reads about 1 MiB of a log with a linearizable fetch, including uncommitted records and transaction markers.
     *
     * @param partition the partition
     * @param offset the first offset to read
     * @return whole, encoded record batches, whose checksums have not been verified
     */
    Bytes fetchBatches(TopicPartition partition, long offset);

    /**
     * Imports one entry. Restore the records first, and keep the order of the export.
     *
     * @param entry an encoded {@code StateEntry}
     * @return false if an existing user, quota or share group was kept in place of the entry or a part of it
     * @throws IllegalArgumentException if the entry is malformed or has an unknown type
     */
    boolean importState(Bytes entry);

    /**
     * Starts a call of {@code ReadState} or {@code WriteState}, for the copier of a standby. It does not block.
     *
     * @param request an encoded {@code StateItem} of {@code backup.proto}
     * @param write whether to write the item instead of reading it
     * @return the encoded response
     * @throws IllegalArgumentException if the request is malformed
     */
    default CompletableFuture<Bytes> copyState(Bytes request, boolean write) {
        throw new UnsupportedOperationException("this implementation cannot copy to a standby");
    }
}
