package io.millrace.partition.producer;

import static io.millrace.partition.producer.AbortLog.FIELDS;
import static io.millrace.partition.producer.AbortLog.FIRST_OFFSET;
import static io.millrace.partition.producer.AbortLog.MARKER_OFFSET;
import static io.millrace.partition.producer.AbortLog.PRODUCER_ID;
import static io.millrace.partition.producer.AbortLog.STABLE_OFFSET;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The aborted transactions that overlap a range of offsets. It is an immutable view of an {@link AbortLog}, and may be
 * passed to other threads.
 */
public final class AbortedTransactions {
    public static final AbortedTransactions NONE = new AbortedTransactions(new long[0], 0, 0, 0);

    private final long[] fields;
    private final int start;
    private final int end;
    private final long toOffset;

    /** The positions of the entries, by producer id and then by offset. Built on first use. */
    private volatile int @Nullable [] byProducer;

    AbortedTransactions(long[] fields, int start, int end, long toOffset) {
        this.fields = fields;
        this.start = start;
        this.end = end;
        this.toOffset = toOffset;
    }

    public boolean isEmpty() {
        return start == end;
    }

    /**
     * Returns whether the producer's transactional record at this offset is aborted. A marker is not part of its
     * transaction. The offset must be in the range for which this view was requested.
     */
    public boolean contains(long producerId, long offset) {
        int[] sorted = byProducer();
        int low = 0;
        int high = sorted.length;
        while (low < high) {
            int middle = (low + high) >>> 1;
            int at = sorted[middle];
            int order = Long.compare(fields[at + PRODUCER_ID], producerId);
            if (order < 0 || (order == 0 && fields[at + MARKER_OFFSET] <= offset)) {
                low = middle + 1;
            } else if (order > 0 || fields[at + FIRST_OFFSET] > offset) {
                high = middle;
            } else {
                return true;
            }
        }
        return false;
    }

    private int[] byProducer() {
        int[] sorted = byProducer;
        if (sorted == null) {
            List<Integer> overlapping = new ArrayList<>();
            for (int at = start; at < end; at += FIELDS) {
                if (fields[at + FIRST_OFFSET] < toOffset) {
                    overlapping.add(at);
                }
                if (fields[at + STABLE_OFFSET] >= toOffset) {
                    break;
                }
            }
            overlapping.sort(Comparator.comparingLong(at -> fields[at + PRODUCER_ID]));
            sorted = overlapping.stream().mapToInt(Integer::intValue).toArray();
            byProducer = sorted;
        }
        return sorted;
    }
}
