package io.millrace.raft.log;

import io.millrace.raft.log.segment.SegmentSummary;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * The metadata of a {@link CompactedLog}, which is stored at the end of its file.
 *
 * @param startOffset the first offset that the file covers; it is never above the committed log start offset
 * @param endOffset the offset after the last batch
 * @param cleanOffset each key occurs at most once below this offset; it is less than {@code endOffset} only if the key
 *     table filled up within the last batch
 * @param createdMillis when the file was completed
 * @param oldestTombstoneMillis the minimum of {@link CompactedLog.Frame#tombstoneMillis()} over all batches
 * @param framesBytes the size of all frames, which is also the position of the index
 * @param slotCount the number of index slots
 * @param spans consecutive parts of the file, which retention treats like segments
 */
public record CompactedLogSummary(
        long startOffset,
        long endOffset,
        long cleanOffset,
        long createdMillis,
        long oldestTombstoneMillis,
        long framesBytes,
        int slotCount,
        List<Span> spans) {
    private static final int FIXED_BYTES = 6 * Long.BYTES + Integer.BYTES;
    private static final int SPAN_BYTES = 3 * Long.BYTES;

    /** Spans grow geometrically, so even the largest possible file has fewer than 128. */
    static final int BYTES_MAX = FIXED_BYTES + 128 * SPAN_BYTES;

    /** The batches between the previous span and {@code nextOffset}. */
    public record Span(long nextOffset, long sizeBytes, long maxTimestamp) {}

    /** Returns the size of the file. */
    public long sizeBytes() {
        return framesBytes + (long) slotCount * CompactedLog.SLOT_BYTES + encodedBytes() + CompactedLog.TRAILER_BYTES;
    }

    /**
     * Returns what retention must see instead of the segments: the readable spans, as segments with negative indexes,
     * and then the segments that this file has not replaced. A partly replaced segment counts as empty, because
     * counting its records twice would make size-based retention delete too much.
     */
    public List<SegmentSummary> withSegments(List<SegmentSummary> segments, long logStartOffset) {
        List<SegmentSummary> all = new ArrayList<>();
        long index = -spans.size();
        long baseOffset = startOffset;
        for (Span span : spans) {
            if (span.nextOffset() > logStartOffset) {
                all.add(new SegmentSummary(
                        index, index, baseOffset, span.nextOffset(), span.sizeBytes(), span.maxTimestamp()));
            }
            index++;
            baseOffset = span.nextOffset();
        }
        for (SegmentSummary s : segments) {
            if (s.nextOffset() > endOffset || s.equals(segments.get(segments.size() - 1))) {
                long bytes = s.baseOffset() < endOffset ? 0 : s.sizeBytes();
                all.add(new SegmentSummary(
                        s.firstIndex(), s.lastIndex(), s.baseOffset(), s.nextOffset(), bytes, s.maxTimestamp()));
            }
        }
        return all;
    }

    private int encodedBytes() {
        return FIXED_BYTES + spans.size() * SPAN_BYTES;
    }

    ByteBuffer encode() {
        ByteBuffer bytes = ByteBuffer.allocate(encodedBytes());
        bytes.putLong(startOffset).putLong(endOffset).putLong(cleanOffset);
        bytes.putLong(createdMillis).putLong(oldestTombstoneMillis);
        bytes.putLong(framesBytes).putInt(slotCount);
        spans.forEach(span ->
                bytes.putLong(span.nextOffset()).putLong(span.sizeBytes()).putLong(span.maxTimestamp()));
        return bytes.flip();
    }

    static boolean isValidSize(int bytes) {
        return bytes >= FIXED_BYTES && bytes <= BYTES_MAX && (bytes - FIXED_BYTES) % SPAN_BYTES == 0;
    }

    static CompactedLogSummary decode(ByteBuffer bytes) {
        List<Span> spans = new ArrayList<>();
        for (int at = FIXED_BYTES; at < bytes.limit(); at += SPAN_BYTES) {
            spans.add(new Span(bytes.getLong(at), bytes.getLong(at + 8), bytes.getLong(at + 16)));
        }
        return new CompactedLogSummary(
                bytes.getLong(),
                bytes.getLong(),
                bytes.getLong(),
                bytes.getLong(),
                bytes.getLong(),
                bytes.getLong(),
                bytes.getInt(),
                List.copyOf(spans));
    }
}
