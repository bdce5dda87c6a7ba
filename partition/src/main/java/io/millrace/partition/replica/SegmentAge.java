package io.millrace.partition.replica;

import io.millrace.raft.log.segment.SegmentSummary;

/**
 * The age of the active segment, counted from the first check that found records in it. Record timestamps are not used,
 * because a producer that replays old records would then cause a new segment at every check. The exception is the first
 * segment that a replica ever checks. It may be of any age, and its newest timestamp is the only evidence.
 *
 * @param firstIndex the first index of the segment that {@code sinceMillis} refers to
 */
record SegmentAge(long firstIndex, long sinceMillis) {
    static final SegmentAge NONE = new SegmentAge(-1, 0);

    /** Returns the value after a check at this cluster time. */
    SegmentAge checked(SegmentSummary active, long nowMillis) {
        if (active.nextOffset() == active.baseOffset()) {
            return this;
        }
        long millis = nowMillis;
        if (active.firstIndex() == firstIndex) {
            millis = sinceMillis;
        } else if (equals(NONE)) {
            millis = Math.max(0, active.maxTimestamp());
        }
        return new SegmentAge(active.firstIndex(), Math.min(millis, nowMillis));
    }

    /** Returns the age in milliseconds at a given time, or 0 if no check has found records in this segment. */
    long at(SegmentSummary active, long millis) {
        return active.firstIndex() == firstIndex ? millis - sinceMillis : 0;
    }
}
