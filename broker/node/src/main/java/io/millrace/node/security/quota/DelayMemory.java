package io.millrace.node.security.quota;

import io.millrace.protocol.security.Principal;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * The memory budget for the requests that wait for a quota. One queue may hold half as much as remains free, or a single
 * request. A principal can have a queue for each client id, so together they may hold only as much as remains free.
 * Thread-safe.
 */
final class DelayMemory {
    private final LongSupplier bytesMax;
    private final Map<Principal, Long> bytesByPrincipal = new HashMap<>();
    /** Changed only under the lock. Each write reads it, while it holds the lock of another limit. */
    private final AtomicLong bytes = new AtomicLong();

    DelayMemory(LongSupplier bytesMax) {
        this.bytesMax = bytesMax;
    }

    synchronized boolean tryReserve(Principal principal, long size, long heldByQueue) {
        long free = bytesMax.getAsLong() - bytes() - size;
        long held = bytesByPrincipal.getOrDefault(principal, 0L);
        boolean exceedsShare = (heldByQueue > 0 && heldByQueue + size > free / 2) || (held > 0 && held + size > free);
        if (size > 0 && (free < 0 || exceedsShare)) {
            return false;
        }
        add(principal, size);
        return true;
    }

    synchronized void release(Principal principal, long size) {
        add(principal, -size);
    }

    private void add(Principal principal, long size) {
        bytes.addAndGet(size);
        bytesByPrincipal.merge(principal, size, Long::sum);
        bytesByPrincipal.remove(principal, 0L);
    }

    long bytes() {
        return bytes.get();
    }
}
