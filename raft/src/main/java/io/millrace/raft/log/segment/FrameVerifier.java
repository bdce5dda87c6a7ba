package io.millrace.raft.log.segment;

import io.millrace.raft.log.storage.StorageFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/**
 * Verifies consecutive frames of a segment without retaining them. Unlike {@link FrameReader}, which allocates arrays
 * for the payloads, it reuses a single buffer.
 */
public final class FrameVerifier {
    /** The read size. It is small enough that the data is still in the CPU cache when it is checksummed. */
    private static final int CHUNK_BYTES = 256 << 10;

    private final StorageFile file;
    private final long salt;
    private final long limit;
    private final ByteBuffer window;

    private long windowStart;
    private int windowBytes;

    private long position;
    private long index;
    private int payloadBytes;
    private long nextOffset;
    private long term;
    private int checksum;
    private byte type;

    /**
     * Creates a verifier that starts at {@code position}, where the frame of entry {@code index} is expected.
     *
     * @param limit the exclusive end position
     * @param buffer a direct buffer of at least {@link #CHUNK_BYTES}, used exclusively by this verifier
     */
    public FrameVerifier(
            StorageFile file, SegmentHeader header, long position, long index, long limit, ByteBuffer buffer) {
        this.file = file;
        this.salt = header.salt();
        this.position = position;
        this.index = index;
        this.limit = limit;
        this.window = buffer;
    }

    /**
     * Reads the frame header and returns whether it plausibly belongs to the expected frame. If so, its fields are
     * available.
     */
    public boolean readHeader() throws IOException {
        if (!load(position, EntryFrame.HEADER_BYTES, EntryFrame.HEADER_BYTES)) {
            return false;
        }
        int at = (int) (position - windowStart);
        checksum = window.getInt(at + EntryFrame.CRC);
        payloadBytes = window.getInt(at + EntryFrame.LENGTH);
        nextOffset = window.getLong(at + EntryFrame.NEXT_OFFSET);
        term = window.getLong(at + EntryFrame.TERM);
        type = window.get(at + EntryFrame.TYPE);
        return window.getLong(at + EntryFrame.INDEX) == index
                && payloadBytes >= 0
                && payloadBytes <= limit - payloadPosition();
    }

    /** Returns whether the frame is complete and its checksum is valid. */
    public boolean verifyBody() throws IOException {
        CRC32C crc = new CRC32C();
        long end = payloadPosition() + payloadBytes;
        long at = position + EntryFrame.LENGTH;
        while (at < end) {
            // Also read the next frame's header, which is needed next.
            if (!load(at, 1, end + EntryFrame.HEADER_BYTES - at)) {
                return false;
            }
            int from = (int) (at - windowStart);
            int bytes = (int) Math.min(windowBytes - from, end - at);
            crc.update(window.limit(from + bytes).position(from));
            window.clear();
            at += bytes;
        }
        return EntryFrame.isChecksumValid(checksum, crc, salt, position);
    }

    public void advance() {
        position = payloadPosition() + payloadBytes;
        index++;
    }

    private boolean load(long from, int needed, long preferred) throws IOException {
        if (from < windowStart || from + needed > windowStart + windowBytes) {
            windowStart = from;
            windowBytes = file.read(window.clear().limit((int) Math.min(preferred, CHUNK_BYTES)), from);
            window.clear();
        }
        return needed <= windowBytes;
    }

    public long index() {
        return index;
    }

    public long term() {
        return term;
    }

    public byte type() {
        return type;
    }

    public long nextOffset() {
        return nextOffset;
    }

    public long payloadPosition() {
        return position + EntryFrame.HEADER_BYTES;
    }

    public int payloadBytes() {
        return payloadBytes;
    }
}
