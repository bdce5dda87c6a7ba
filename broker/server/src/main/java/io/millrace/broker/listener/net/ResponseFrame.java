package io.millrace.broker.listener.net;

import io.millrace.raft.log.FileSlice;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * An encoded response with its length prefix. Its bytes are on the heap, optionally followed by record batches in a
 * segment file. Used by one thread at a time.
 */
public final class ResponseFrame {
    private final Queue<ByteBuffer> parts;
    private final @Nullable FileSlice files;
    private final Runnable onRelease;
    private int remainingBytes;
    private boolean copiesFiles;

    private ResponseFrame(Queue<ByteBuffer> parts, @Nullable FileSlice files, Runnable onRelease) {
        this.parts = parts;
        this.files = files;
        this.onRelease = onRelease;
        for (ByteBuffer part : parts) {
            remainingBytes += part.remaining();
        }
    }

    /**
     * Creates a frame, which consumes the buffers.
     *
     * @param files an open slice that follows the message, or null
     * @param onRelease runs when the frame has been written or is discarded
     */
    public static ResponseFrame of(List<ByteBuffer> message, @Nullable FileSlice files, Runnable onRelease) {
        int length = files == null ? 0 : files.sizeBytes();
        for (ByteBuffer part : message) {
            length = Math.addExact(length, part.remaining());
        }
        Queue<ByteBuffer> parts = new ArrayDeque<>(1 + message.size());
        parts.add(ByteBuffer.allocate(Integer.BYTES).putInt(0, length));
        parts.addAll(message);
        return new ResponseFrame(parts, files, onRelease);
    }

    /** Creates a frame without any bytes, which stands in the send queue for a request that has no response. */
    public static ResponseFrame omitted(Runnable onRelease) {
        return new ResponseFrame(new ArrayDeque<>(0), null, onRelease);
    }

    /** Makes {@link #copyTo} read the file slice as well, for a connection that cannot use sendfile. */
    void disableZeroCopy() {
        if (files != null && !copiesFiles) {
            copiesFiles = true;
            remainingBytes += files.sizeBytes();
        }
    }

    /** Returns the number of bytes that {@link #copyTo} has not copied yet. */
    int remainingBytes() {
        return remainingBytes;
    }

    /** Returns the open file slice that must be sent after the copied bytes, or null. */
    @Nullable FileSlice files() {
        return copiesFiles ? null : files;
    }

    /** Copies as many of the remaining bytes as the buffer has space for. */
    void copyTo(ByteBuf target) throws IOException {
        for (ByteBuffer part = parts.peek(); part != null && target.isWritable(); part = parts.peek()) {
            int bytes = Math.min(part.remaining(), target.writableBytes());
            if (part.hasArray()) {
                target.writeBytes(part.array(), part.arrayOffset() + part.position(), bytes);
            } else {
                target.writeBytes(part.slice(part.position(), bytes));
            }
            part.position(part.position() + bytes);
            remainingBytes -= bytes;
            if (!part.hasRemaining()) {
                parts.remove();
            }
        }
        if (copiesFiles && files != null && target.isWritable()) {
            int bytes = files.readInto(target.nioBuffer(target.writerIndex(), target.writableBytes()));
            target.writerIndex(target.writerIndex() + bytes);
            remainingBytes -= bytes;
        }
    }

    /** Releases the response's memory and its file. Call it once, when the frame has been written or is discarded. */
    public void release() {
        if (files != null) {
            files.close();
        }
        onRelease.run();
    }
}
