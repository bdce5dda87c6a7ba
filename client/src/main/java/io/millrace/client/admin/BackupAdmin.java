package io.millrace.client.admin;

import io.millrace.client.common.MillraceException;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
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
     * Imports one entry. Restore the records first, and keep the order of the export.
     *
     * @param entry an encoded {@code StateEntry}
     * @return false if an existing user, quota or share group was kept in place of the entry or a part of it
     * @throws IllegalArgumentException if the entry is malformed or has an unknown type
     */
    boolean importState(Bytes entry);
}
