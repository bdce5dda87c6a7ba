package io.millrace.raft.log;

import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.log.segment.SegmentSummary;
import java.util.List;
import java.util.OptionalLong;

/**
 * The retention limits of a partition. Whole segments are deleted, oldest first, so a partition may exceed its limits
 * by up to one segment.
 *
 * @param maxAgeMillis a segment is deleted when all of its record timestamps are older than this; {@link #UNLIMITED}
 *     disables the limit
 * @param maxBytes a segment is deleted when the later segments hold at least this many bytes; {@link #UNLIMITED}
 *     disables the limit
 */
public record Retention(long maxAgeMillis, long maxBytes) {
    public static final long UNLIMITED = Long.MAX_VALUE;
    public static final Retention FOREVER = new Retention(UNLIMITED, UNLIMITED);

    public Retention {
        if (maxAgeMillis < 1 || maxBytes < 0) {
            throw new IllegalArgumentException(
                    "retention time must be positive and retention size must not be negative, but they are "
                            + maxAgeMillis + " ms and " + maxBytes + " bytes");
        }
    }

    /**
     * Returns the index of the last entry that may be deleted now, or empty if there is none. The active segment
     * expires only by age, and must be rolled before it is deleted.
     *
     * @param segments the segments of the log, in order
     * @param commitIndex entries after this index are never deleted
     */
    public OptionalLong lastDeletableIndex(List<SegmentSummary> segments, long commitIndex, long nowMillis) {
        long bytesLeft = segments.stream().mapToLong(SegmentSummary::sizeBytes).sum();
        OptionalLong lastDeletableIndex = OptionalLong.empty();
        for (int i = 0; i < segments.size(); i++) {
            SegmentSummary segment = segments.get(i);
            boolean isActive = i == segments.size() - 1;
            bytesLeft -= segment.sizeBytes();
            boolean isDeletable = isActive
                    ? hasRecords(segment) && isExpired(segment.maxTimestamp(), nowMillis)
                    : !hasRecords(segment) || allowsDeleting(segment.maxTimestamp(), bytesLeft, nowMillis);
            if (!isDeletable || segment.lastIndex() > commitIndex) {
                break;
            }
            lastDeletableIndex = OptionalLong.of(segment.lastIndex());
        }
        return lastDeletableIndex;
    }

    /**
     * Returns the index of the last entry of the segments whose records all precede the offset, or empty if there are
     * none. The active segment is excluded.
     *
     * @param segments the segments of the log, in order
     * @param commitIndex entries after this index are never deleted
     */
    public static OptionalLong lastDeletableIndexBefore(List<SegmentSummary> segments, long commitIndex, long offset) {
        OptionalLong lastDeletableIndex = OptionalLong.empty();
        for (SegmentSummary segment : segments.subList(0, Math.max(0, segments.size() - 1))) {
            if (segment.nextOffset() > offset || segment.lastIndex() > commitIndex) {
                break;
            }
            lastDeletableIndex = OptionalLong.of(segment.lastIndex());
        }
        return lastDeletableIndex;
    }

    /** Returns whether the oldest part of a log may be deleted, given its largest timestamp and the bytes after it. */
    public boolean allowsDeleting(long maxTimestamp, long bytesLeft, long nowMillis) {
        return isExpired(maxTimestamp, nowMillis) || (maxBytes < UNLIMITED && bytesLeft >= maxBytes);
    }

    private static boolean hasRecords(SegmentSummary segment) {
        return segment.maxTimestamp() != OffsetReader.NO_TIMESTAMP;
    }

    private boolean isExpired(long maxTimestamp, long nowMillis) {
        return maxAgeMillis < UNLIMITED && maxTimestamp < nowMillis - maxAgeMillis;
    }
}
