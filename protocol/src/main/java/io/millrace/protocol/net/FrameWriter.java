package io.millrace.protocol.net;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.SocketChannel;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The outbound frame queue of a socket. The sending thread writes to the socket directly, including frames that other
 * threads have queued in the meantime. When the socket buffer is full, the {@link EventLoop} thread continues.
 * Sending a single message therefore does not wake another thread.
 */
public final class FrameWriter {
    /**
     * The maximum size of one write. Frames are first copied to a staging buffer, so many small frames need one write
     * and a large frame is copied only once.
     */
    private static final int STAGING_BYTES = 128 * 1024;

    private static final ThreadLocal<ByteBuffer> STAGING =
            ThreadLocal.withInitial(() -> ByteBuffer.allocateDirect(STAGING_BYTES));

    /**
     * The maximum number of consecutive writes. It limits the work that a sender does for other senders, and that the
     * event loop does for one channel.
     */
    private static final int CONSECUTIVE_WRITES_MAX = 16;

    /**
     * A queued frame.
     *
     * @param parts the in-memory buffers, starting with the length prefix
     * @param tail the file-backed data that follows the parts, or null
     * @param bytes the payload size of the parts
     * @param onWritten called when the whole frame has been written to the socket
     */
    private record Frame(List<ByteBuffer> parts, @Nullable FrameTail tail, int bytes, Runnable onWritten) {
        boolean hasParts() {
            return parts.stream().anyMatch(ByteBuffer::hasRemaining);
        }
    }

    private final SocketChannel channel;
    private final SelectionKey key;
    private final ChannelHandler owner;
    private final Queue<Frame> queue = new ConcurrentLinkedQueue<>();
    private final AtomicLong queuedBytes = new AtomicLong();
    /**
     * The number of flush requests since the counter was last 0. The thread that increments it from 0 writes until it
     * is 0 again, so only one thread at a time modifies the fields below.
     */
    private final AtomicInteger flushRequests = new AtomicInteger();

    /** A counter that increases whenever the socket accepts data. Written by one thread at a time. */
    private volatile long progress;

    /** Frames that have been dequeued but not completely written. */
    private final Deque<Frame> inProgress = new ArrayDeque<>();

    /**
     * Creates a writer for the channel.
     *
     * @param key the channel's key; {@code OP_WRITE} is set when the socket buffer is full, and the event loop must
     *     then call {@link #onWritable}
     * @param owner closed when a write fails, possibly from any thread
     */
    public FrameWriter(SocketChannel channel, SelectionKey key, ChannelHandler owner) {
        this.channel = channel;
        this.key = key;
        this.owner = owner;
    }

    /** Returns the size of the frames that have not been written to the socket yet, excluding file-backed tails. */
    public long queuedBytes() {
        return queuedBytes.get();
    }

    /**
     * Returns a counter that changes whenever the socket accepts data. A tail counts only when it has been sent
     * completely. Thread-safe.
     */
    public long progress() {
        return progress;
    }

    /** Queues a frame and calls {@link #flush}. */
    public void send(List<ByteBuffer> message) {
        add(message);
        flush();
    }

    /** Queues a frame without a tail or a completion callback. */
    public void add(List<ByteBuffer> message) {
        add(message, null, () -> {});
    }

    /**
     * Queues a frame without blocking. It is sent by a later call to {@link #flush}.
     *
     * @param message the frame without its length prefix; the buffers are read later and must not be modified
     * @param tail file-backed data that ends the frame and is sent by the event loop thread, or null
     * @param onWritten called when the frame has been written to the socket; not called if the channel is closed first
     */
    public void add(List<ByteBuffer> message, @Nullable FrameTail tail, Runnable onWritten) {
        int bytes = 0;
        for (ByteBuffer part : message) {
            bytes += part.remaining();
        }
        List<ByteBuffer> parts = new ArrayList<>(1 + message.size());
        int length = tail == null ? bytes : Math.addExact(bytes, tail.sizeBytes());
        parts.add(ByteBuffer.allocate(Integer.BYTES).putInt(length).flip());
        parts.addAll(message);
        queuedBytes.addAndGet(bytes);
        queue.add(new Frame(parts, tail, bytes, onWritten));
    }

    /** Writes the queued frames unless another thread is already doing so. Does not block. */
    public void flush() {
        if (flushRequests.getAndIncrement() == 0) {
            write(false);
        }
    }

    /** Resumes writing. Called on the event loop thread when the socket becomes writable. */
    public void onWritable() {
        key.interestOpsAnd(~SelectionKey.OP_WRITE);
        write(true);
    }

    private void write(boolean onEventLoop) {
        int seen = flushRequests.get();
        try {
            for (int left = CONSECUTIVE_WRITES_MAX; ; left--) {
                if (inProgress.isEmpty() && queue.isEmpty()) {
                    seen = flushRequests.addAndGet(-seen);
                    if (seen == 0) {
                        return;
                    }
                    continue;
                }
                if (left <= 0 || !writeSome(onEventLoop)) {
                    key.interestOpsOr(SelectionKey.OP_WRITE);
                    key.selector().wakeup();
                    return;
                }
            }
        } catch (IOException | RuntimeException | Error e) {
            owner.close(); // The counter never returns to 0, so no thread writes again.
        }
    }

    /**
     * Performs one write. Only the event loop thread sends tails: the JDK does not prevent the socket from being closed
     * during sendfile, and its file descriptor could then be reused for another client. A registered channel is
     * actually closed by the selecting thread, which rules out this race. It also keeps other threads from blocking on
     * disk reads.
     *
     * @return whether this thread can continue writing
     */
    private boolean writeSome(boolean onEventLoop) throws IOException {
        Frame first = inProgress.peek();
        if (first != null && first.tail() != null && !first.hasParts()) {
            boolean isSent = onEventLoop && first.tail().sendTo(channel);
            if (isSent) {
                finish(first);
            }
            return isSent;
        }
        ByteBuffer staging = STAGING.get().clear();
        stage(staging);
        int written = channel.write(staging.flip());
        boolean isFullyWritten = !staging.hasRemaining();
        advance(written);
        return isFullyWritten;
    }

    @SuppressWarnings("NonAtomicVolatileUpdate") // single writer
    private void recordProgress() {
        progress++;
    }

    /** Copies pending bytes to the staging buffer until it is full. */
    private void stage(ByteBuffer staging) {
        Frame last = null;
        for (Frame frame : inProgress) {
            copy(frame, staging);
            last = frame;
        }
        while (staging.hasRemaining() && (last == null || last.tail() == null)) {
            last = queue.poll();
            if (last == null) {
                return;
            }
            inProgress.add(last);
            copy(last, staging);
        }
    }

    private static void copy(Frame frame, ByteBuffer to) {
        for (ByteBuffer part : frame.parts()) {
            int bytes = Math.min(part.remaining(), to.remaining());
            to.put(to.position(), part, part.position(), bytes);
            to.position(to.position() + bytes);
        }
    }

    /** Advances past the bytes that the socket has accepted, and completes fully written frames. */
    private void advance(int written) {
        if (written > 0) {
            recordProgress();
        }
        int left = written;
        for (Frame frame = inProgress.peek(); frame != null; frame = inProgress.peek()) {
            for (ByteBuffer part : frame.parts()) {
                int bytes = Math.min(part.remaining(), left);
                part.position(part.position() + bytes);
                left -= bytes;
                if (part.hasRemaining()) {
                    return;
                }
            }
            if (frame.tail() != null) {
                return;
            }
            finish(frame);
        }
    }

    private void finish(Frame first) {
        recordProgress();
        inProgress.remove();
        queuedBytes.addAndGet(-first.bytes());
        first.onWritten().run();
    }
}
