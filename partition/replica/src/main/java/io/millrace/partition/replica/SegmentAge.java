package io.millrace.partition.replica;

import io.millrace.partition.replica.api.FutureTimestamps;
import io.millrace.raft.log.segment.SegmentSummary;

/**
 * The age of the active segment, counted from the first periodic check that found records in it. Record timestamps are
 * not used, because a producer that replays old records would then cause a new segment at every check. The exception is
 * the first segment after a start. It may be of any age, and its first timestamp is the only evidence.
 */
final class SegmentAge {
    /** The first index of the segment that {@link #sinceMillis} refers to. */
    private long firstIndex = -1;

    private long sinceMillis;

    /** Returns whether the age needs {@link #onFirstTimestamp}. */
    boolean isUnknown(SegmentSummary active) {
        return firstIndex < 0 && active.nextOffset() > active.baseOffset();
    }

    /** Like {@link #update}, but records nothing. A segment that no check has seen may be of any age. */
    long at(SegmentSummary active, long millis) {
        return active.firstIndex() == firstIndex ? millis - sinceMillis : Long.MAX_VALUE - 1;
    }

    /** A timestamp in the future proves nothing, so its segment counts as old. */
    void onFirstTimestamp(SegmentSummary active, long timestampMillis, long nowMillis) {
        firstIndex = active.firstIndex();
        sinceMillis = FutureTimestamps.isFarAhead(timestampMillis, nowMillis) ? 0 : Math.max(0, timestampMillis);
    }

    /**
     * Records a check and returns the age in milliseconds.
     *
     * @param nowMillis the cluster's time, or 0 if it is unknown
     */
    long update(SegmentSummary active, long nowMillis) {
        if (nowMillis <= 0 || firstIndex < 0 || active.nextOffset() == active.baseOffset()) {
            return 0;
        }
        sinceMillis = active.firstIndex() == firstIndex ? Math.min(sinceMillis, nowMillis) : nowMillis;
        firstIndex = active.firstIndex();
        return nowMillis - sinceMillis;
    }
}
