package io.millrace.raft.log.segment;

/**
 * The properties of a segment that retention needs.
 *
 * @param firstIndex the index of the first entry, even if it has not been appended yet
 * @param lastIndex the index of the last entry, or {@code firstIndex - 1} if the segment is empty
 * @param baseOffset the offset of the first record, even if it has not been appended yet
 * @param nextOffset the offset after the last record
 * @param sizeBytes the size on disk, excluding preallocated space
 * @param maxTimestamp the largest record timestamp in milliseconds, or {@link OffsetReader#NO_TIMESTAMP}
 */
public record SegmentSummary(
        long firstIndex, long lastIndex, long baseOffset, long nextOffset, long sizeBytes, long maxTimestamp) {

    public SegmentSummary withMaxTimestamp(long millis) {
        return new SegmentSummary(firstIndex, lastIndex, baseOffset, nextOffset, sizeBytes, millis);
    }
}
