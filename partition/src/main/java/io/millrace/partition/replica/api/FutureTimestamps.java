package io.millrace.partition.replica.api;

import io.millrace.raft.log.segment.SegmentSummary;
import java.util.List;

/**
 * The time at which a replica found timestamps far in the future, which replaces them for retention and compaction.
 * Otherwise one such record would keep all later ones for ever (docs/dev/partitions.md#cluster-time). Immutable.
 *
 * @param endOffset the end of the last segment or remote object for which this holds
 * @param foundMillis the cluster's time when the records before that offset existed
 */
public record FutureTimestamps(long endOffset, long foundMillis) {
    public static final FutureTimestamps NONE = new FutureTimestamps(0, 0);

    private static final long TOLERANCE_MILLIS = 86_400_000;

    /** Returns whether a time is more than a day ahead. It never is while the current time is unknown, which is 0. */
    public static boolean isFarAhead(long millis, long nowMillis) {
        return nowMillis > 0 && millis > nowMillis + TOLERANCE_MILLIS;
    }

    /** Returns the time from which the age of the records before {@code nextOffset} counts. */
    public long ageFrom(long maxTimestamp, long nextOffset, long nowMillis) {
        return isFarAhead(maxTimestamp, nowMillis) && nextOffset <= endOffset ? foundMillis : maxTimestamp;
    }

    /** Applies {@link #ageFrom} to the timestamps of segments. */
    public List<SegmentSummary> applyTo(List<SegmentSummary> segments, long nowMillis) {
        return equals(NONE)
                ? segments
                : segments.stream()
                        .map(it -> it.withMaxTimestamp(ageFrom(it.maxTimestamp(), it.nextOffset(), nowMillis)))
                        .toList();
    }

    /**
     * Returns the value after a check that has found such timestamps. The first of them keeps its time, so later ones
     * wait until it has expired.
     *
     * @param firstOffset the end of the first range with one
     * @param lastOffset the end of the last range with one
     */
    public FutureTimestamps found(long firstOffset, long lastOffset, long nowMillis) {
        return firstOffset <= endOffset && !isFarAhead(foundMillis, nowMillis)
                ? this
                : new FutureTimestamps(lastOffset, nowMillis);
    }
}
