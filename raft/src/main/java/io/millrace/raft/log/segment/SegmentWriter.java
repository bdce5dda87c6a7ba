package io.millrace.raft.log.segment;

import io.millrace.raft.log.storage.BufferPool;
import io.millrace.raft.log.storage.ChannelFile;
import io.millrace.raft.log.storage.StorageFile;
import io.millrace.raft.model.Payload;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The writer that appends frames to the active segment. The frames of one append are collected in a pooled direct
 * buffer. This costs one copy per payload, which any write from the heap needs anyway, and one system call per
 * {@value BufferPool#BUFFER_BYTES} bytes. A large write is padded to whole blocks, so that it needs one disk request
 * instead of three.
 */
public final class SegmentWriter {
    private static final int PREALLOCATE_BYTES_MIN = 64 * 1024;

    /**
     * Preallocate space for this many writes of the latest size. More would be cheaper on average, but would further
     * delay the append that writes the zeros.
     */
    private static final int PREALLOCATED_WRITES = 64;

    private static final byte[] ZEROS = new byte[ChannelFile.BLOCK_BYTES];

    private final StorageFile file;
    private final SegmentFile fsyncs;
    private final Segment segment;
    private final byte[] header = new byte[EntryFrame.HEADER_BYTES];

    private long written;
    private long previousEnd;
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
    public SegmentWriter(StorageFile file, Segment segment, long allocated) {
        this.file = file;
        this.fsyncs = new SegmentFile(file);
        this.segment = segment;
        this.written = segment.end();
        this.previousEnd = written;
        this.allocated = allocated;
    }

    public Segment segment() {
        return segment;
    }

    public SegmentFile file() {
        return fsyncs;
    }

    /** Buffers a frame. {@link #writeBuffered} writes it to the file. */
    public void put(byte type, long index, long term, long durable, long nextOffset, Payload payload)
            throws IOException {
        ByteBuffer staging = buffer;
        if (staging == null) {
            staging = BufferPool.SHARED.acquire();
            buffer = staging;
            resetBuffer(staging);
        }
        long position = bufferPosition + staging.position();
        EntryFrame.encodeHeader(
                header, segment.header().salt(), position, type, index, term, durable, nextOffset, payload);
        put(staging, header, 0, EntryFrame.HEADER_BYTES);
        put(staging, payload.array(), payload.arrayOffset(), payload.sizeBytes());
    }

    private void put(ByteBuffer staging, byte[] bytes, int offset, int length) throws IOException {
        int from = offset;
        int remaining = length;
        while (remaining > 0) {
            if (!staging.hasRemaining()) {
                writeOut(staging);
            }
            int chunk = Math.min(remaining, staging.remaining());
            staging.put(bytes, from, chunk);
            from += chunk;
            remaining -= chunk;
        }
    }

    private void resetBuffer(ByteBuffer staging) {
        int inBlock = (int) (written % ChannelFile.BLOCK_BYTES);
        bufferPosition = written - inBlock;
        staging.clear().position(inBlock);
    }

    private void writeOut(ByteBuffer staging) throws IOException {
        staging.flip().position((int) (written - bufferPosition));
        int bytes = staging.remaining();
        boolean isLarge = bytes >= StorageFile.LARGE_BYTES;
        if (isLarge || lastBlock != null) {
            padToBlocks(staging);
        }
        if (!isLarge) {
            lastBlock = null;
        }
        file.write(staging, bufferPosition + staging.position());
        written += bytes;
        resetBuffer(staging);
    }

    /**
     * Pads the buffer to whole blocks: at the front with the file's existing bytes, if they are known, and at the end
     * with zeros.
     */
    private void padToBlocks(ByteBuffer staging) {
        if (lastBlock != null) {
            staging.put(0, lastBlock).position(0);
        }
        int end = staging.limit();
        lastBlock = new byte[end % ChannelFile.BLOCK_BYTES];
        staging.get(end - lastBlock.length, lastBlock);
        int zeros = Math.floorMod(-end, ChannelFile.BLOCK_BYTES);
        staging.limit(end + zeros).put(end, ZEROS, 0, zeros);
    }

    /** Writes the buffered frames without an fsync, and preallocates more space if needed. */
    public void writeBuffered(LogSettings settings) throws IOException {
        ByteBuffer staging = buffer;
        if (staging == null) {
            return;
        }
        writeOut(staging);
        buffer = null;
        BufferPool.SHARED.release(staging);
        preallocate(written - previousEnd, settings);
        previousEnd = written;
    }

    /**
     * Writes the buffered frames and returns a copy of them. They must have fitted into one buffer. No space is
     * preallocated, because no fsync follows.
     */
    public Payload writeBufferedAndCopy() throws IOException {
        ByteBuffer staging = Objects.requireNonNull(buffer);
        int start = (int) (written - bufferPosition);
        byte[] frames = new byte[staging.position() - start];
        staging.get(start, frames);
        writeOut(staging);
        discardBuffer();
        previousEnd = written;
        return Payload.wrap(frames);
    }

    /** Discards the buffered frames and returns the buffer to the pool. Called after a failure. */
    public void discardBuffer() {
        ByteBuffer staging = buffer;
        buffer = null;
        if (staging != null) {
            BufferPool.SHARED.release(staging);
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
        long usefulBytes = Math.max(PREALLOCATE_BYTES_MIN, PREALLOCATED_WRITES * justWritten);
        long max = Math.min(settings.preallocateBytesMax(), settings.segmentBytes());
        long step = Math.min(Math.min(nextPreallocation, usefulBytes), max);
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
        ByteBuffer zeros = BufferPool.SHARED.acquire();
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
            BufferPool.SHARED.release(zeros);
        }
    }

    public void fsync() throws IOException {
        fsyncs.flush();
    }

    /**
     * Writes a flush marker after the last frame, without an fsync. The next frame overwrites it and carries the same
     * durable index. Until then, the marker distinguishes a corrupt last frame from a torn one.
     */
    public void writeFlushMarker() throws IOException {
        EntryFrame.encodeHeader(
                header,
                segment.header().salt(),
                segment.end(),
                EntryFrame.FLUSH_MARKER,
                segment.last().index() + 1,
                segment.last().term(),
                segment.last().index(),
                segment.nextOffset(),
                Payload.EMPTY);
        file.write(ByteBuffer.wrap(header), segment.end());
        lastBlock = null; // minimize the memory held by an idle log
    }

    /** Truncates the preallocated space and any flush marker. The caller must fsync. */
    public void truncateToEnd() throws IOException {
        file.truncate(segment.end());
        allocated = segment.end();
    }

    public void close() throws IOException {
        discardBuffer();
        fsyncs.close();
    }
}
