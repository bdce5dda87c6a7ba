package io.millrace.partition.log;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;

/**
 * Direct buffers shared by all logs of the process, so that a log that nobody writes to holds none, and so that the JDK
 * does not keep a hidden one per thread as large as the largest heap buffer ever written. It grows to as many as are in use
 * at the same time, which is one or two for each thread that works on a log.
 *
 * <p>They are cut from slabs that fit huge pages, which {@code bin/millrace} has the C library ask for: a disk then gets a
 * direct write in one piece, instead of one for every 4 KiB (docs/decisions/006).
 */
final class BufferPool {
    private static final int HUGE_PAGE_BYTES = 2 * 1024 * 1024;

    static final int BUFFER_BYTES = HUGE_PAGE_BYTES;

    private static final int SLAB_BYTES = 4 * HUGE_PAGE_BYTES;

    static final BufferPool SHARED = new BufferPool();

    private final ArrayDeque<ByteBuffer> idle = new ArrayDeque<>();

    /** A cleared buffer of {@link #BUFFER_BYTES}, big endian, that begins at a multiple of a block in memory. */
    synchronized ByteBuffer borrow() {
        if (idle.isEmpty()) {
            ByteBuffer slab =
                    ByteBuffer.allocateDirect(SLAB_BYTES + HUGE_PAGE_BYTES).alignedSlice(HUGE_PAGE_BYTES);
            for (int at = 0; at < SLAB_BYTES; at += BUFFER_BYTES) {
                idle.push(slab.slice(at, BUFFER_BYTES));
            }
        }
        return idle.pop().clear();
    }

    synchronized void giveBack(ByteBuffer buffer) {
        idle.push(buffer);
    }
}
