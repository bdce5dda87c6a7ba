package io.millrace.node.security.quota;

import java.util.function.LongSupplier;

/**
 * The memory budget for the requests that wait for a quota. One queue may hold half as much as remains free, or a single
 * request, so a full queue leaves memory for other principals. Thread-safe.
 */
final class DelayMemory {
    private final LongSupplier bytesMax;
    private long bytes;

    DelayMemory(LongSupplier bytesMax) {
        this.bytesMax = bytesMax;
    }

    synchronized boolean tryReserve(long size, long heldByQueue) {
        long free = bytesMax.getAsLong() - bytes - size;
        if (size > 0 && (free < 0 || (heldByQueue > 0 && heldByQueue + size > free / 2))) {
            return false;
        }
        bytes += size;
        return true;
    }

    synchronized void release(long size) {
        bytes -= size;
    }

    synchronized long bytes() {
        return bytes;
    }
}
