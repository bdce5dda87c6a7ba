package io.millrace.partition.producer;

import java.util.Arrays;

/**
 * The aborted transactions of a partition, in the order of their markers. As in Kafka's transaction index, an entry has
 * the last stable offset after the abort. No later entry starts below that offset, which ends a search early.
 *
 * <p>The entries are consecutive fields in one array. A written field never changes, so views and copies share it.
 */
final class AbortLog {
    static final int PRODUCER_ID = 0;
    static final int FIRST_OFFSET = 1;
    static final int MARKER_OFFSET = 2;
    static final int STABLE_OFFSET = 3;
    static final int FIELDS = 4;

    private long[] fields = new long[0];
    private int start;
    private int end;
    /** The end of the part of the array that this instance may write. A copy must not write to the shared array. */
    private int writableEnd;

    void add(long producerId, long firstOffset, long markerOffset, long stableOffset) {
        if (end == writableEnd) {
            reallocate();
        }
        fields[end++] = producerId;
        fields[end++] = firstOffset;
        fields[end++] = markerOffset;
        fields[end++] = stableOffset;
    }

    private void reallocate() {
        int used = end - start;
        fields = Arrays.copyOfRange(fields, start, end + (size() / 2 + 1) * FIELDS);
        start = 0;
        end = used;
        writableEnd = fields.length;
    }

    /** Removes the transactions that have no records from this offset on. */
    void removeBefore(long offset) {
        if (start < end && fields[start + MARKER_OFFSET] <= offset) {
            start = firstEndingAfter(offset);
            if (start > end - start) {
                reallocate();
            }
        }
    }

    /** Returns the position of the first entry whose marker is after the offset, or {@code end}. */
    private int firstEndingAfter(long offset) {
        int low = start / FIELDS;
        int high = end / FIELDS;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (fields[middle * FIELDS + MARKER_OFFSET] > offset) {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
        return low * FIELDS;
    }

    AbortedTransactions overlapping(long fromOffset, long toOffset) {
        int first = fromOffset < toOffset ? firstEndingAfter(fromOffset) : end;
        for (int at = first; at < end; at += FIELDS) {
            if (fields[at + FIRST_OFFSET] < toOffset) {
                return new AbortedTransactions(fields, at, end, toOffset);
            } else if (fields[at + STABLE_OFFSET] >= toOffset) {
                break;
            }
        }
        return AbortedTransactions.NONE;
    }

    int size() {
        return (end - start) / FIELDS;
    }

    AbortLog copy() {
        AbortLog copy = new AbortLog();
        copy.fields = fields;
        copy.start = start;
        copy.end = end;
        copy.writableEnd = end;
        return copy;
    }

    int sizeInBytes() {
        return 4 + Long.BYTES * (end - start);
    }

    void writeTo(ByteWriter to) {
        to.put(size(), 4);
        for (int at = start; at < end; at++) {
            to.put(fields[at], Long.BYTES);
        }
    }

    static AbortLog readFrom(ByteReader from) {
        AbortLog log = new AbortLog();
        for (long remaining = from.count(FIELDS * Long.BYTES); remaining > 0; remaining--) {
            log.add(from.get(8), from.get(8), from.get(8), from.get(8));
        }
        return log;
    }
}
