package io.millrace.protocol.record;

/**
 * Records that a switch between clusters has made unreadable. The components are stored, so they must not be renamed.
 *
 * @param until exclusive
 * @param producerId selects the transactions of one producer, or is {@link #ALL_RECORDS} or {@link #ALL_TRANSACTIONS}
 */
public record DiscardedRange(long from, long until, long producerId) {
    public static final long ALL_RECORDS = -1;
    public static final long ALL_TRANSACTIONS = -2;

    /** Creates a range that selects all records. */
    public DiscardedRange(long from, long until) {
        this(from, until, ALL_RECORDS);
    }

    public boolean overlaps(long otherFrom, long otherUntil) {
        return otherFrom < until && from < otherUntil;
    }

    /** Returns whether this range discards the batch's record at an offset. */
    public boolean contains(RecordBatch batch, long offset) {
        long tag = batch.transactionTag();
        return overlaps(offset, offset + 1)
                && (producerId == ALL_RECORDS
                        || (producerId >= 0 && RecordBatch.tagOf(producerId) == tag)
                        || (producerId == ALL_TRANSACTIONS && tag != RecordBatch.NO_PRODUCER_ID));
    }
}
