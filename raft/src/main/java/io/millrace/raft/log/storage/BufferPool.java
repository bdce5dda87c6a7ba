package io.millrace.raft.log.storage;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;

/**
 * A pool of direct buffers shared by all logs in the process. With it, an idle log holds no buffer, and the JDK does
 * not cache a hidden per-thread buffer as large as the largest heap buffer ever written. The pool grows to the peak
 * number of buffers in use, which is one or two per thread that works on a log.
 *
 * <p>Buffers are sliced from slabs aligned to huge pages, which {@code bin/millrace} enables in the C library. A direct
 * write then reaches the disk in one piece instead of one piece per 4 KiB (docs/dev/storage.md#log-format).
 */
public final class BufferPool {
    private static final int HUGE_PAGE_BYTES = 2 * 1024 * 1024;

    public static final int BUFFER_BYTES = HUGE_PAGE_BYTES;

    private static final int SLAB_BYTES = 4 * HUGE_PAGE_BYTES;

    public static final BufferPool SHARED = new BufferPool();

    private final ArrayDeque<ByteBuffer> idle = new ArrayDeque<>();

    /** Returns a cleared, big-endian, block-aligned buffer of {@link #BUFFER_BYTES}. */
    public synchronized ByteBuffer acquire() {
        if (idle.isEmpty()) {
            ByteBuffer slab =
                    ByteBuffer.allocateDirect(SLAB_BYTES + HUGE_PAGE_BYTES).alignedSlice(HUGE_PAGE_BYTES);
            for (int at = 0; at < SLAB_BYTES; at += BUFFER_BYTES) {
                idle.push(slab.slice(at, BUFFER_BYTES));
            }
        }
        return idle.pop().clear();
    }

    public synchronized void release(ByteBuffer buffer) {
        idle.push(buffer);
    }
}
