package io.millrace.protocol.link;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import org.jspecify.annotations.Nullable;

/** Reassembles frames from a byte stream. Each frame is copied once, into its own array. */
public final class FrameAssembler {
    /** The number of leading bytes retained from a skipped frame. */
    public static final int START_BYTES = 16;

    /** The maximum number of consecutive reads from one channel, so that other channels are not starved. */
    private static final int READS_AT_A_TIME = 4;

    private final FrameTaker taker;
    private final ByteBuffer length = ByteBuffer.allocate(Integer.BYTES);
    private @Nullable ByteBuffer frame;
    private boolean wanted;
    /** The number of bytes of a skipped frame that remain to be discarded after its prefix. */
    private int toSkip;

    private long takenBytes;

    public FrameAssembler(FrameTaker taker) {
        this.taker = taker;
    }

    /**
     * Consumes all remaining bytes of the buffer.
     *
     * @throws IllegalArgumentException if a frame length is invalid
     */
    public void take(ByteBuffer from) {
        takenBytes += from.remaining();
        while (from.hasRemaining()) {
            ByteBuffer open = frame;
            if (open == null) {
                fill(length, from);
                if (length.hasRemaining()) {
                    return;
                }
                open = begin(length.getInt(0));
                length.clear();
                frame = open;
            }
            fill(open, from);
            if (!open.hasRemaining() && skip(from)) {
                frame = null;
                if (wanted) {
                    taker.complete(open.flip());
                } else {
                    taker.skipped(open.flip(), length.getInt(0));
                }
            }
        }
    }

    /** Returns whether a frame has been partially received. */
    public boolean isWithinFrame() {
        return frame != null || length.position() > 0;
    }

    /** Returns the total number of bytes consumed. */
    public long takenBytes() {
        return takenBytes;
    }

    /**
     * Reads and consumes the available bytes, up to a fairness limit.
     *
     * @param incoming a scratch buffer for reading, fully consumed before this method returns
     * @return false if the peer has closed the connection
     * @throws IllegalArgumentException if a frame length is invalid
     */
    public boolean readFrom(SocketChannel channel, ByteBuffer incoming) {
        for (int reads = 0; reads < READS_AT_A_TIME; reads++) {
            int read = read(channel, incoming.clear());
            if (read < 0) {
                return false;
            }
            take(incoming.flip());
            if (read < incoming.capacity()) {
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
        wanted = taker.begins(bytes);
        int kept = wanted ? bytes : Math.min(bytes, START_BYTES);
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
