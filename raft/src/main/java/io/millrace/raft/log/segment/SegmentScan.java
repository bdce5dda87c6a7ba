package io.millrace.raft.log.segment;

import io.millrace.raft.log.storage.StorageFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.OptionalLong;

/**
 * A scan of the frames that are not yet part of a {@link Segment}'s in-memory state. It adds valid frames to the
 * segment and stops at the first missing or invalid frame.
 */
public final class SegmentScan {
    static final int CHUNK_BYTES = 256 * 1024;

    private final StorageFile file;
    private final Segment segment;
    private final long limit;

    private long provenDurable;
    private boolean foundValidFrame;
    private boolean endedOnFlushMarker;
    private String problem = "";

    private SegmentScan(StorageFile file, Segment segment, long limit) {
        this.file = file;
        this.segment = segment;
        this.limit = limit;
    }

    /**
     * Adds all valid frames after the current end of the segment.
     *
     * @param stopBefore the index of the first entry not to add
     * @param limit the size of the file
     */
    public static SegmentScan run(
            StorageFile file,
            Segment segment,
            SparseIndex sparse,
            long stopBefore,
            long limit,
            LogSettings settings,
            OffsetReader offsets)
            throws IOException {
        SegmentScan scan = new SegmentScan(file, segment, limit);
        FrameReader frames = new FrameReader(
                file, segment.header(), segment.end(), segment.last().index() + 1, limit, CHUNK_BYTES);
        while (frames.index() < stopBefore && !frames.atEnd()) {
            if (!frames.readHeader() || !frames.readBody()) {
                scan.problem = frames.problem();
                break;
            }
            if (frames.term() < segment.last().term()) {
                // Terms never fall within a log, so this frame is left over from before a truncation.
                scan.problem = "a frame of term " + frames.term() + " after term "
                        + segment.last().term();
                break;
            }
            scan.foundValidFrame = true;
            scan.provenDurable = Math.max(scan.provenDurable, frames.durableIndex());
            if (frames.isFlushMarker()) {
                scan.endedOnFlushMarker = true;
                scan.problem = "a flush marker";
                break;
            }
            segment.add(
                    frames.index(),
                    frames.term(),
                    frames.nextOffset(),
                    frames.maxTimestamp(offsets),
                    frames.frameBytes(),
                    sparse,
                    settings.indexIntervalBytes());
            frames.advance();
        }
        return scan;
    }

    /** Returns the highest durable index recorded in any valid frame. */
    public long provenDurable() {
        return provenDurable;
    }

    /** Returns whether the scan found any valid frame or flush marker. */
    public boolean foundValidFrame() {
        return foundValidFrame;
    }

    public boolean endedOnFlushMarker() {
        return endedOnFlushMarker;
    }

    /** Returns the reason why the scan stopped before the limit. */
    public String problem() {
        return problem;
    }

    /** A description of the bytes after the position where the scan stopped. */
    public record Tail(boolean isZero, OptionalLong proofPosition) {}

    /**
     * Searches the tail for a valid frame whose durable index covers the missing entry. Frames written between two
     * fsyncs reach the disk in any order, so a valid frame alone proves nothing: it may have been written together with
     * the missing one.
     */
    public Tail examineTail() throws IOException {
        long from = segment.end() + (endedOnFlushMarker ? EntryFrame.HEADER_BYTES : 0);
        long expected = segment.last().index() + 1;
        boolean zero = true;
        byte[] chunk = new byte[(int) Math.max(0, Math.min(CHUNK_BYTES, limit - from))];
        ByteBuffer bytes = ByteBuffer.wrap(chunk);
        for (long start = from; start < limit; ) {
            int read = file.read(bytes.clear(), start);
            int candidates = Math.max(0, read - EntryFrame.HEADER_BYTES + 1);
            for (int at = 0; at < read && zero; at++) {
                zero = chunk[at] == 0;
            }
            for (int at = 0; at < candidates && !zero; at++) {
                if (isCandidate(bytes, at, start + at, expected)
                        && isValidFrame(start + at, bytes.getLong(at + EntryFrame.INDEX))) {
                    return new Tail(false, OptionalLong.of(start + at));
                }
            }
            if (candidates == 0) {
                break;
            }
            start += candidates; // a header that spans two chunks is examined in the second
        }
        return new Tail(zero, OptionalLong.empty());
    }

    /**
     * Filters candidate positions. It is cheap enough to run at every byte of a segment, and rarely matches anything
     * but a frame.
     */
    private boolean isCandidate(ByteBuffer bytes, int at, long position, long expected) {
        long index = bytes.getLong(at + EntryFrame.INDEX);
        long durable = bytes.getLong(at + EntryFrame.DURABLE);
        int length = bytes.getInt(at + EntryFrame.LENGTH);
        return index > expected
                && durable >= expected
                && durable < index
                && length >= 0
                && length <= limit - position - EntryFrame.HEADER_BYTES;
    }

    private boolean isValidFrame(long position, long index) throws IOException {
        FrameReader frame = new FrameReader(file, segment.header(), position, index, limit, EntryFrame.HEADER_BYTES);
        return frame.readHeader() && frame.readBody();
    }
}
