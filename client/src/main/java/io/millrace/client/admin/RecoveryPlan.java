package io.millrace.client.admin;

import io.millrace.protocol.TopicPartition;
import java.util.List;

/**
 * What {@link Admin#recoverPartitions} does with one partition, or would do. The components after {@code reason} are 0
 * or empty unless the partition {@linkplain #isRecovered is recovered}. Immutable.
 *
 * @param partition the partition
 * @param action what happens to it
 * @param reason why it is kept or blocked; if it is recovered, a warning or empty
 * @param sourceBroker the broker whose replica becomes the only voter
 * @param endOffset the end of the surviving records, including those in the object store; any later records are lost
 * @param nextOffset the offset of the first new record
 * @param newestTimestampMillis the timestamp of the newest record in the surviving log, or 0
 * @param transactions the transactions that the recovery ends
 */
public record RecoveryPlan(
        TopicPartition partition,
        Action action,
        String reason,
        int sourceBroker,
        long endOffset,
        long nextOffset,
        long newestTimestampMillis,
        List<Transaction> transactions) {
    /**
     * Creates a plan with a copy of the given list.
     *
     * @param partition the partition
     * @param action what happens to it
     * @param reason why it is kept or blocked; if it is recovered, a warning or empty
     * @param sourceBroker the broker whose replica becomes the only voter
     * @param endOffset the end of the surviving records
     * @param nextOffset the offset of the first new record
     * @param newestTimestampMillis the timestamp of the newest record in the surviving log
     * @param transactions the transactions that the recovery ends
     */
    public RecoveryPlan {
        transactions = List.copyOf(transactions);
    }

    /**
     * Returns whether the recovery changes the partition.
     *
     * @return false if it is kept or blocked
     */
    public boolean isRecovered() {
        return action != Action.KEEP && action != Action.BLOCKED;
    }

    /** What a recovery does with a partition. */
    public enum Action {
        /** Nothing, because the partition has a leader or can elect one. */
        KEEP,
        /** Nothing yet, although the partition has no majority. The reason says what to do first. */
        BLOCKED,
        /** The partition continues with the most recent surviving log. */
        RECOVER,
        /** The partition continues with an empty log, because no usable one survives. */
        EMPTY,
        /** A partition of {@code __transactions} forgets its transactional ids. */
        RESET
    }

    /**
     * A transaction that has no marker in the surviving log.
     *
     * @param producerId the id of its producer
     * @param firstOffset the offset of its first record
     * @param lastOffset the offset of its last surviving record
     * @param committed true if its commit is proven; otherwise it is aborted, although other partitions may have
     *     committed it
     */
    public record Transaction(long producerId, long firstOffset, long lastOffset, boolean committed) {}

    /**
     * The options of a recovery.
     *
     * @param force whether to recover a partition without a leader even if a majority of its replicas seems able to vote
     * @param allowEmpty whether a partition without any usable log continues with an empty one
     * @param offsetGap the number of offsets to skip, so that new records do not reuse those of lost ones; up to 10^12
     */
    public record Options(boolean force, boolean allowEmpty, long offsetGap) {
        /** Neither forces a recovery nor allows empty logs, and skips one billion offsets. */
        public static final Options DEFAULT = new Options(false, false, 1_000_000_000);
    }
}
