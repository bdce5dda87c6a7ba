package io.millrace.broker.listener.net;

import java.nio.ByteBuffer;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * The complete requests of one connection that wait for a dispatcher thread. They are handled one at a time, in order.
 * One thread adds requests; the other methods are thread-safe.
 */
public final class FrameQueue {
    /** The size at which the connection stops reading until the dispatcher has caught up. */
    public static final int BYTES_FULL = 4 << 20;

    /** An estimate of the heap that an empty request occupies. */
    private static final int REQUEST_OVERHEAD_BYTES = 128;

    /**
     * What the queues of all connections share.
     *
     * @param bytes the size of all queued requests
     */
    public record Shared(Executor executor, long bytesMax, AtomicLong bytes) {
        public Shared(Executor executor, long bytesMax) {
            this(executor, bytesMax, new AtomicLong());
        }
    }

    private final Shared shared;
    private final Consumer<ByteBuffer> handler;
    private final Runnable onSpaceAvailable;
    private final Queue<ByteBuffer> requests = new ConcurrentLinkedQueue<>();
    private final AtomicLong bytes = new AtomicLong();
    /** The number of requests that are queued or being handled. A dispatcher task runs while it is positive. */
    private final AtomicInteger count = new AtomicInteger();

    /**
     * Creates a queue. Both callbacks run on the executor.
     *
     * @param handler handles one request, and must not throw
     * @param onSpaceAvailable called when the queue is no longer full
     */
    public FrameQueue(Shared shared, Consumer<ByteBuffer> handler, Runnable onSpaceAvailable) {
        this.shared = shared;
        this.handler = handler;
        this.onSpaceAvailable = onSpaceAvailable;
    }

    /** Adds a request, unless the queues of all connections have reached their limit. */
    public boolean offer(ByteBuffer request) {
        long size = sizeOf(request);
        if (shared.bytes().getAndAdd(size) >= shared.bytesMax()) {
            shared.bytes().addAndGet(-size);
            return false;
        }
        bytes.addAndGet(size);
        requests.add(request);
        if (count.getAndIncrement() == 0) {
            shared.executor().execute(this::dispatch);
        }
        return true;
    }

    public boolean isFull() {
        return bytes.get() >= BYTES_FULL;
    }

    private void dispatch() {
        do {
            ByteBuffer request = requests.remove();
            long size = sizeOf(request);
            handler.accept(request);
            shared.bytes().addAndGet(-size);
            long before = bytes.getAndAdd(-size);
            if (before >= BYTES_FULL && before - size < BYTES_FULL) {
                onSpaceAvailable.run();
            }
        } while (count.decrementAndGet() > 0);
    }

    private static long sizeOf(ByteBuffer request) {
        return (long) request.remaining() + REQUEST_OVERHEAD_BYTES;
    }
}
