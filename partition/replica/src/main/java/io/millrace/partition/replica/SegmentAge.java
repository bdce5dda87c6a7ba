package io.millrace.partition.replica;

import io.millrace.raft.log.segment.SegmentSummary;

/**
 * The age of the active segment, counted from the first periodic check that found records in it. Record timestamps are
 * not used, because a producer that replays old records would then cause a new segment at every check. The exception is
 * the first check after a start, when they are the only evidence of the age.
 */
final class SegmentAge {
    private boolean hasChecked;

    /** The first index of the segment that {@link #sinceMillis} refers to. */
    private long firstIndex = -1;

    private long sinceMillis;

    /**
     * Records a check and returns the age in milliseconds.
     *
     * @param nowMillis the cluster's time, or 0 if it is unknown
     */
    long update(SegmentSummary active, long nowMillis) {
        if (nowMillis <= 0) {
            return 0;
        }
        boolean hasRecords = active.nextOffset() > active.baseOffset();
        if (hasRecords && active.firstIndex() != firstIndex) {
            firstIndex = active.firstIndex();
            sinceMillis = hasChecked ? nowMillis : Math.max(0, Math.min(nowMillis, active.maxTimestamp()));
        }
        hasChecked = true;
        return hasRecords ? nowMillis - sinceMillis : 0;
    }
}
