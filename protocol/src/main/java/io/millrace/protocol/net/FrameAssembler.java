package io.millrace.protocol.net;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import org.jspecify.annotations.Nullable;

/** Reassembles frames from a byte stream. Each frame is copied once, into its own array. */
public final class FrameAssembler {
    /** The number of leading bytes retained from a skipped frame. */
    public static final int SKIPPED_PREFIX_BYTES = 16;

    /** The maximum number of consecutive reads from one channel, so that other channels are not starved. */
    private static final int CONSECUTIVE_READS_MAX = 4;

    private final FrameHandler handler;
    private final ByteBuffer length = ByteBuffer.allocate(Integer.BYTES);
    private @Nullable ByteBuffer frame;
    private boolean accepted;
    /** The number of bytes of a skipped frame that remain to be discarded after its prefix. */
    private int toSkip;

    private long consumedBytes;

    public FrameAssembler(FrameHandler handler) {
        this.handler = handler;
    }

    /**
     * Consumes all remaining bytes of the buffer.
     *
     * @throws IllegalArgumentException if a frame length is invalid
     */
    public void consume(ByteBuffer from) {
        consumedBytes += from.remaining();
        while (from.hasRemaining()) {
            ByteBuffer current = frame;
            if (current == null) {
                fill(length, from);
                if (length.hasRemaining()) {
                    return;
                }
                current = begin(length.getInt(0));
                length.clear();
                frame = current;
            }
            fill(current, from);
            if (!current.hasRemaining() && skip(from)) {
                frame = null;
                if (accepted) {
                    handler.onFrame(current.flip());
                } else {
                    handler.onFrameSkipped(current.flip(), length.getInt(0));
                }
            }
        }
    }

    /** Returns whether a frame has been partially received. */
    public boolean hasPartialFrame() {
        return frame != null || length.position() > 0;
    }

    /** Returns the total number of bytes consumed. */
    public long consumedBytes() {
        return consumedBytes;
    }

    /**
     * Reads and consumes the available bytes, up to a fairness limit.
     *
     * @param readBuffer a scratch buffer for reading, fully consumed before this method returns
     * @return false if the peer has closed the connection
     * @throws IllegalArgumentException if a frame length is invalid
     */
    public boolean readFrom(SocketChannel channel, ByteBuffer readBuffer) {
        for (int reads = 0; reads < CONSECUTIVE_READS_MAX; reads++) {
            int read = read(channel, readBuffer.clear());
            if (read < 0) {
                return false;
            }
            consume(readBuffer.flip());
            if (read < readBuffer.capacity()) {
                return true;
            }
        }
        return true;
    }

    /**
     * Treats a read error as end of stream. A process that is killed with unread data resets its connections instead of
     * closing them.
     */
    private static int read(SocketChannel channel, ByteBuffer to) {
        try {
            return channel.read(to);
        } catch (IOException e) {
            return -1;
        }
    }

    private ByteBuffer begin(int bytes) {
        if (bytes < 0) {
            throw new IllegalArgumentException("invalid frame length: " + bytes + " bytes");
        }
        accepted = handler.onFrameStart(bytes);
        int kept = accepted ? bytes : Math.min(bytes, SKIPPED_PREFIX_BYTES);
        toSkip = bytes - kept;
        return ByteBuffer.allocate(kept);
    }

    /** Discards the unwanted rest of the frame and returns whether the end of the frame was reached. */
    private boolean skip(ByteBuffer from) {
        int skipped = Math.min(toSkip, from.remaining());
        from.position(from.position() + skipped);
        toSkip -= skipped;
        return toSkip == 0;
    }

    private static void fill(ByteBuffer to, ByteBuffer from) {
        int bytes = Math.min(to.remaining(), from.remaining());
        to.put(to.position(), from, from.position(), bytes);
        to.position(to.position() + bytes);
        from.position(from.position() + bytes);
    }
}
