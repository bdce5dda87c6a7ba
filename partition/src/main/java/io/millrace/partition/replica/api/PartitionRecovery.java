package io.millrace.partition.replica.api;

import java.util.List;
import java.util.Optional;

/**
 * What the cluster's metadata records about the recoveries of one partition from a lost majority
 * (docs/dev/recovery.md#recovering-a-partition). The components are stored in the metadata log, so they must not be
 * renamed.
 *
 * @param generation the number of completed recoveries. Replicas of different generations exchange no Raft messages.
 * @param stopped whether the replicas must not run, because the next recovery is choosing one of them
 * @param index the index of the metadata entry that began this generation
 * @param term the first Raft term of this generation
 * @param nextOffset the offset at which this generation continues, after its offset gap
 * @param uploadedEndOffset the end of the records that earlier generations have uploaded to the object store
 * @param source present until the partition has all of its replicas again
 */
public record PartitionRecovery(
        int generation,
        boolean stopped,
        long index,
        long term,
        long nextOffset,
        long uploadedEndOffset,
        Optional<Source> source) {
    /** The state of a partition that has never been recovered. */
    public static final PartitionRecovery NONE = new PartitionRecovery(0, false, 0, 0, 0, 0, Optional.empty());

    /**
     * The replica that starts as the only voter, with the part of its log that it keeps.
     *
     * @param lastIndex the index of the last entry that it keeps, or 0 if it starts with an empty log
     * @param endOffset the offset after that entry
     * @param newestMillis the timestamp of its newest record, which the transaction markers get too
     * @param transactions the transactions that are open in that log
     */
    public record Source(
            int brokerId,
            long lastIndex,
            long lastTerm,
            long endOffset,
            long newestMillis,
            List<TransactionEnd> transactions) {
        public Source {
            transactions = List.copyOf(transactions);
        }
    }

    /** The outcome that a recovery gives to an open transaction. The offsets are those of its records. */
    public record TransactionEnd(long producerId, short epoch, long firstOffset, long lastOffset, boolean commit) {}

    public PartitionRecovery asStopped() {
        return new PartitionRecovery(generation, true, index, term, nextOffset, uploadedEndOffset, source);
    }

    public PartitionRecovery withIndex(long metadataIndex) {
        return new PartitionRecovery(generation, stopped, metadataIndex, term, nextOffset, uploadedEndOffset, source);
    }

    public PartitionRecovery withoutSource() {
        return new PartitionRecovery(generation, stopped, index, term, nextOffset, uploadedEndOffset, Optional.empty());
    }
}
