package io.millrace.raft.log;

import io.millrace.raft.log.segment.Segment;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.WritableByteChannel;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file ranges that hold the payloads of consecutive entries, for zero-copy sending. The payloads have been verified
 * but are not kept in memory. A slice can be sent once. The sender {@linkplain #open opens} it first and closes it
 * afterwards. While it is open, the segment stays readable even if it is deleted.
 */
public final class FileSlice implements Closeable {
    private static final Logger LOG = LoggerFactory.getLogger(FileSlice.class);

    record Range(long position, int bytes) {}

    private final LogReader log;
    private final Segment segment;
    private final List<Range> ranges;
    private final int sizeBytes;
    private final long baseOffset;
    private final long nextOffset;
    /** Set when opening the file has failed. Shared with all duplicates of this slice. */
    private final AtomicBoolean openFailed;

    private final AtomicReference<ReadHandleCache.@Nullable Handle> openHandle = new AtomicReference<>();

    private int rangeIndex;
    private int sentBytesOfRange;

    /**
     * Creates a slice.
     *
     * @param baseOffset the offset of the first record
     * @param nextOffset the offset after the last record
     */
    FileSlice(LogReader log, Segment segment, List<Range> ranges, long baseOffset, long nextOffset) {
        this(log, segment, ranges, baseOffset, nextOffset, new AtomicBoolean());
    }

    private FileSlice(
            LogReader log,
            Segment segment,
            List<Range> ranges,
            long baseOffset,
            long nextOffset,
            AtomicBoolean openFailed) {
        this.openFailed = openFailed;
        this.log = log;
        this.segment = segment;
        this.ranges = ranges;
        this.sizeBytes = ranges.stream().mapToInt(Range::bytes).sum();
        this.baseOffset = baseOffset;
        this.nextOffset = nextOffset;
    }

    /** Returns a new slice of the same ranges, so that they can be sent again. */
    public FileSlice duplicate() {
        return new FileSlice(log, segment, ranges, baseOffset, nextOffset, openFailed);
    }

    /** Returns false if opening is already known to fail. Performs no I/O. */
    public boolean canBeOpened() {
        return !openFailed.get() && log.contains(segment);
    }

    /** Opens the segment file. Returns false if the segment has left the log or cannot be opened. */
    public boolean open() {
        try {
            openHandle.set(log.open(segment));
        } catch (IOException e) {
            LOG.debug("Failed to reopen a segment for sending", e);
            openFailed.set(true);
        }
        return openHandle.get() != null;
    }

    public int sizeBytes() {
        return sizeBytes;
    }

    public long baseOffset() {
        return baseOffset;
    }

    public long nextOffset() {
        return nextOffset;
    }

    /** Sends as many of the next {@code bytesMax} bytes as the socket accepts, and returns their number. */
    public int sendTo(WritableByteChannel socket, int bytesMax) throws IOException {
        ReadHandleCache.Handle handle = requireOpen();
        int total = 0;
        while (rangeIndex < ranges.size() && total < bytesMax) {
            Range range = ranges.get(rangeIndex);
            long position = range.position() + sentBytesOfRange;
            int wanted = Math.min(bytesMax - total, range.bytes() - sentBytesOfRange);
            int sent = handle.file().transferTo(position, wanted, socket);
            if (sent == 0) {
                if (position >= handle.file().size()) {
                    throw new IOException("segment file was truncated while it was being sent");
                }
                break;
            }
            advance(sent);
            total += sent;
        }
        return total;
    }

    /**
     * Reads as many of the remaining bytes as fit into the buffer, and counts them as sent. This replaces {@link
     * #sendTo} if the bytes must be encrypted or split into small frames.
     *
     * @return the number of bytes read
     */
    public int readInto(ByteBuffer target) throws IOException {
        ReadHandleCache.Handle handle = requireOpen();
        int start = target.position();
        while (rangeIndex < ranges.size() && target.hasRemaining()) {
            Range range = ranges.get(rangeIndex);
            int wanted = Math.min(target.remaining(), range.bytes() - sentBytesOfRange);
            int read = handle.file().read(target.slice(target.position(), wanted), range.position() + sentBytesOfRange);
            if (read <= 0) {
                throw new IOException("segment file was truncated while it was being sent");
            }
            target.position(target.position() + read);
            advance(read);
        }
        return target.position() - start;
    }

    private ReadHandleCache.Handle requireOpen() throws ClosedChannelException {
        ReadHandleCache.Handle handle = openHandle.get();
        if (handle == null) {
            throw new ClosedChannelException();
        }
        return handle;
    }

    private void advance(int bytes) {
        sentBytesOfRange += bytes;
        if (sentBytesOfRange == ranges.get(rangeIndex).bytes()) {
            rangeIndex++;
            sentBytesOfRange = 0;
        }
    }

    /** Releases the file. Thread-safe and idempotent. */
    @Override
    public void close() {
        ReadHandleCache.Handle handle = openHandle.getAndSet(null);
        if (handle != null) {
            try {
                log.release(handle);
            } catch (IOException e) {
                LOG.warn("Failed to close a segment file after reading", e);
            }
        }
    }
}
