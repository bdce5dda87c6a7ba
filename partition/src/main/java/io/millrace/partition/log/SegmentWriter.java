package io.millrace.partition.log;

import io.millrace.partition.raft.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * The writer that appends frames to the active segment. The frames of one append are collected in a pooled direct
 * buffer. This costs one copy per payload, which any write from the heap needs anyway, and one system call per
 * {@value BufferPool#BUFFER_BYTES} bytes. A large write is padded to whole blocks, so that it needs one disk request
 * instead of three.
 */
final class SegmentWriter {
    private static final int PREALLOCATE_BYTES_MIN = 64 * 1024;

    /**
     * Preallocate space for this many writes of the latest size. More would be cheaper on average, but would further
     * delay the append that writes the zeros.
     */
    private static final int WRITES_AHEAD = 64;

    private static final byte[] ZEROS = new byte[ChannelFile.BLOCK_BYTES];

    private final StorageFile file;
    private final Segment segment;
    private final byte[] header = new byte[EntryFrame.HEADER_BYTES];

    private long written;
    private long flushed;
    private long allocated;
    private long nextPreallocation = PREALLOCATE_BYTES_MIN;
    private @Nullable ByteBuffer buffer;

    /** The file position of the buffer's first byte. Always block-aligned. */
    private long bufferPosition;

    /**
     * The contents of the file's last partial block, if the last write was large. That block is not in the page cache,
     * so a partial write would have to read it from disk first.
     */
    private byte @Nullable [] lastBlock;

    /**
     * Creates a writer positioned at the end of a segment.
     *
     * @param allocated the size of the file, which holds only zeros or a flush marker after the end of the segment
     */
    SegmentWriter(StorageFile file, Segment segment, long allocated) {
        this.file = file;
        this.segment = segment;
        this.written = segment.end();
        this.flushed = written;
        this.allocated = allocated;
    }

    Segment segment() {
        return segment;
    }

    /** Buffers a frame. {@link #flush} writes it to the file. */
    void put(byte type, long index, long term, long durable, long nextOffset, Payload payload) throws IOException {
        ByteBuffer gathered = buffer;
        if (gathered == null) {
            gathered = BufferPool.SHARED.borrow();
            buffer = gathered;
            place(gathered);
        }
        long position = bufferPosition + gathered.position();
        EntryFrame.encodeHeader(
                header, segment.header().salt(), position, type, index, term, durable, nextOffset, payload);
        put(gathered, header, 0, EntryFrame.HEADER_BYTES);
        put(gathered, payload.array(), payload.arrayOffset(), payload.sizeBytes());
    }

    private void put(ByteBuffer gathered, byte[] bytes, int offset, int length) throws IOException {
        int from = offset;
        int left = length;
        while (left > 0) {
            if (!gathered.hasRemaining()) {
                writeOut(gathered);
            }
            int piece = Math.min(left, gathered.remaining());
            gathered.put(bytes, from, piece);
            from += piece;
            left -= piece;
        }
    }

    private void place(ByteBuffer gathered) {
        int inBlock = (int) (written % ChannelFile.BLOCK_BYTES);
        bufferPosition = written - inBlock;
        gathered.clear().position(inBlock);
    }

    private void writeOut(ByteBuffer gathered) throws IOException {
        gathered.flip().position((int) (written - bufferPosition));
        int bytes = gathered.remaining();
        boolean isLarge = bytes >= StorageFile.LARGE_BYTES;
        if (isLarge || lastBlock != null) {
            widen(gathered);
        }
        if (!isLarge) {
            lastBlock = null;
        }
        file.write(gathered, bufferPosition + gathered.position());
        written += bytes;
        place(gathered);
    }

    /**
     * Pads the buffer to whole blocks: at the front with the file's existing bytes, if they are known, and at the end
     * with zeros.
     */
    private void widen(ByteBuffer gathered) {
        if (lastBlock != null) {
            gathered.put(0, lastBlock).position(0);
        }
        int end = gathered.limit();
        lastBlock = new byte[end % ChannelFile.BLOCK_BYTES];
        gathered.get(end - lastBlock.length, lastBlock);
        int zeros = Math.floorMod(-end, ChannelFile.BLOCK_BYTES);
        gathered.limit(end + zeros).put(end, ZEROS, 0, zeros);
    }

    /** Writes the buffered frames without an fsync, and preallocates more space if needed. */
    void flush(LogSettings settings) throws IOException {
        ByteBuffer gathered = buffer;
        if (gathered == null) {
            return;
        }
        writeOut(gathered);
        buffer = null;
        BufferPool.SHARED.giveBack(gathered);
        preallocate(written - flushed, settings);
        flushed = written;
    }

    /** Discards the buffered frames and returns the buffer to the pool. Called after a failure. */
    void abandon() {
        ByteBuffer gathered = buffer;
        buffer = null;
        if (gathered != null) {
            BufferPool.SHARED.giveBack(gathered);
        }
    }

    /**
     * Extends the file with zeros in steps, because an fsync of a file that has grown must also write metadata, which
     * takes twice as long (measured in decision 006). The first steps are small, since most partitions of a large
     * cluster hold little data. Skipped after a large write, because the next write is probably large too and its range
     * would be written twice.
     */
    private void preallocate(long justWritten, LogSettings settings) throws IOException {
        long needed = written + EntryFrame.HEADER_BYTES; // include space for the flush marker
        if (needed <= allocated) {
            return;
        }
        long worthwhile = Math.max(PREALLOCATE_BYTES_MIN, WRITES_AHEAD * justWritten);
        long max = Math.min(settings.preallocateBytesMax(), settings.segmentBytes());
        long step = Math.min(Math.min(nextPreallocation, worthwhile), max);
        if (step == 0 || justWritten >= StorageFile.LARGE_BYTES) {
            allocated = Math.max(allocated, written);
            return;
        }
        long until = written + Math.max(step, EntryFrame.HEADER_BYTES);
        zero(written, until);
        allocated = until;
        nextPreallocation = step * 2;
    }

    private void zero(long from, long until) throws IOException {
        ByteBuffer zeros = BufferPool.SHARED.borrow();
        try {
            zeros.limit((int) Math.min(zeros.capacity(), (until - from + Long.BYTES - 1) & -Long.BYTES));
            while (zeros.hasRemaining()) {
                zeros.putLong(0);
            }
            for (long at = from; at < until; ) {
                int bytes = (int) Math.min(zeros.capacity(), until - at);
                file.write(zeros.clear().limit(bytes), at);
                at += bytes;
            }
        } finally {
            BufferPool.SHARED.giveBack(zeros);
        }
    }

    void force() throws IOException {
        file.force();
    }

    /**
     * Writes a flush marker after the last frame, without an fsync. The next frame overwrites it and carries the same
     * durable index. Until then, the marker distinguishes a corrupt last frame from a torn one.
     */
    void mark() throws IOException {
        EntryFrame.encodeHeader(
                header,
                segment.header().salt(),
                segment.end(),
                EntryFrame.MARK,
                segment.last().index() + 1,
                segment.last().term(),
                segment.last().index(),
                segment.nextOffset(),
                Payload.EMPTY);
        file.write(ByteBuffer.wrap(header), segment.end());
        lastBlock = null; // minimize the memory held by an idle log
    }

    /** Truncates the preallocated space and any flush marker. The caller must fsync. */
    void cutAtEnd() throws IOException {
        file.truncate(segment.end());
        allocated = segment.end();
    }

    void close() throws IOException {
        abandon();
        file.close();
    }
}
