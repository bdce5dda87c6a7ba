package io.millrace.raft.log.segment;

import io.millrace.raft.log.storage.PositionalReader;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * A sequential reader of the frames in a segment. For each frame, call {@link #readHeader()}, then {@link #readBody()} unless
 * the frame is skipped, then {@link #advance()}. Payloads are views of the read buffers, which are never reused.
 */
public final class FrameReader {
    private final PositionalReader file;
    private final long salt;
    private final long limit;
    private final int chunkBytes;

    private byte[] window = new byte[0];
    private ByteBuffer view = ByteBuffer.wrap(window);
    private long windowStart;
    private int windowBytes;

    private long position;
    private long index;
    private int at;
    private int payloadBytes;
    private String problem = "";

    /**
     * Creates a reader that starts at {@code position}, where the frame of entry {@code index} is expected.
     *
     * @param limit the exclusive end position
     * @param chunkBytes the read size
     */
    public FrameReader(
            PositionalReader file, SegmentHeader header, long position, long index, long limit, int chunkBytes) {
        this.file = file;
        this.salt = header.salt();
        this.position = position;
        this.index = index;
        this.limit = limit;
        this.chunkBytes = chunkBytes;
    }

    boolean atEnd() {
        return position >= limit;
    }

    /**
     * Reads the frame header and returns whether it plausibly belongs to the expected frame or a flush marker. If so,
     * its fields are available.
     */
    public boolean readHeader() throws IOException {
        if (!load(EntryFrame.HEADER_BYTES)) {
            return fail("a truncated frame header");
        }
        payloadBytes = view.getInt(at + EntryFrame.LENGTH);
        long foundIndex = view.getLong(at + EntryFrame.INDEX);
        byte type = view.get(at + EntryFrame.TYPE);
        if (foundIndex != index) {
            return fail("a frame with index " + foundIndex);
        }
        if (type < EntryFrame.FLUSH_MARKER || type > EntryType.codeMax()) {
            return fail("a frame of unknown type " + type);
        }
        if (payloadBytes < 0 || payloadBytes > limit - position - EntryFrame.HEADER_BYTES) {
            return fail("a frame of length " + payloadBytes + " that does not fit into the file");
        }
        return true;
    }

    /** Reads the payload and returns whether the frame is complete and its checksum is valid. */
    public boolean readBody() throws IOException {
        if (!load(EntryFrame.HEADER_BYTES + payloadBytes)) {
            return fail("a truncated frame");
        }
        if (!EntryFrame.isChecksumValid(window, at, payloadBytes, salt, position)) {
            return fail("a frame with an invalid checksum");
        }
        return true;
    }

    public void advance() {
        position += EntryFrame.HEADER_BYTES + (long) payloadBytes;
        index++;
    }

    private boolean fail(String description) {
        problem = description;
        return false;
    }

    private boolean load(int bytes) throws IOException {
        if (position < windowStart || position + bytes > windowStart + windowBytes) {
            if (position + bytes > limit) {
                return false;
            }
            // The next header comes with a large frame, so that looking at it does not load another chunk.
            long wanted = Math.max((long) bytes + EntryFrame.HEADER_BYTES, chunkBytes);
            window = new byte[(int) Math.min(wanted, limit - position)];
            view = ByteBuffer.wrap(window);
            windowStart = position;
            windowBytes = file.read(view.duplicate(), position);
        }
        at = (int) (position - windowStart);
        return bytes <= windowBytes - at;
    }

    public long position() {
        return position;
    }

    public long index() {
        return index;
    }

    public String problem() {
        return problem;
    }

    public boolean isFlushMarker() {
        return view.get(at + EntryFrame.TYPE) == EntryFrame.FLUSH_MARKER;
    }

    public long term() {
        return view.getLong(at + EntryFrame.TERM);
    }

    long durableIndex() {
        return view.getLong(at + EntryFrame.DURABLE);
    }

    public long nextOffset() {
        return view.getLong(at + EntryFrame.NEXT_OFFSET);
    }

    public int payloadBytes() {
        return payloadBytes;
    }

    int frameBytes() {
        return EntryFrame.HEADER_BYTES + payloadBytes;
    }

    /** Returns the payload. Valid only after {@link #readBody()}. */
    Payload payload() {
        return Payload.wrap(window, at + EntryFrame.HEADER_BYTES, payloadBytes);
    }

    /** Returns the entry. Valid only after {@link #readBody()}, and not for a flush marker. */
    public Entry entry() {
        return new Entry(index, term(), EntryType.ofCode(view.get(at + EntryFrame.TYPE)), payload());
    }

    /** Returns the largest timestamp in the entry. Valid only after {@link #readBody()}. */
    public long maxTimestamp(OffsetReader offsets) {
        return view.get(at + EntryFrame.TYPE) == EntryType.DATA.code()
                ? offsets.maxTimestamp(payload())
                : OffsetReader.NO_TIMESTAMP;
    }
}
