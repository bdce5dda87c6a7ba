package io.millrace.partition.producer;

/**
 * The aborted transactions that overlap a range of offsets. It is an immutable view of an {@link AbortLog}, and may be
 * passed to other threads.
 */
public final class AbortedTransactions {
    public static final AbortedTransactions NONE = new AbortedTransactions(new long[0], 0, 0);

    private final long[] fields;
    private final int start;
    private final int end;

    AbortedTransactions(long[] fields, int start, int end) {
        this.fields = fields;
        this.start = start;
        this.end = end;
    }

    public boolean isEmpty() {
        return start == end;
    }

    /**
     * Returns whether the producer's transactional record at this offset is aborted. A marker is not part of its
     * transaction. The offset must be in the range for which this view was requested.
     */
    public boolean contains(long producerId, long offset) {
        for (int at = AbortLog.firstEndingAfter(fields, start, end, offset); at < end; at += AbortLog.FIELDS) {
            if (fields[at + AbortLog.PRODUCER_ID] == producerId) {
                return fields[at + AbortLog.FIRST_OFFSET] <= offset;
            } else if (fields[at + AbortLog.STABLE_OFFSET] > offset) {
                return false;
            }
        }
        return false;
    }
}
