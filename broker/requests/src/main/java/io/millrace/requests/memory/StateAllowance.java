package io.millrace.requests.memory;

import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import java.util.List;
import java.util.function.Supplier;

/**
 * The heap that one connection or call keeps between its requests, such as caches and sessions. All allowances of a
 * broker share one {@link Capacity}. Thread-safe.
 */
public final class StateAllowance {
    private static final int NAME_BYTES = 128;

    private final Capacity capacity;
    private final Supplier<Owner> owner;
    private long heldBytes;
    private boolean closed;

    /** @param owner must return the same owner from its first use on */
    public StateAllowance(Capacity capacity, Supplier<Owner> owner) {
        this.capacity = capacity;
        this.owner = owner;
    }

    /** Charges bytes. Returns false if they do not fit, or if the connection has ended. */
    public synchronized boolean tryAdd(long bytes) {
        boolean added = !closed && capacity.tryAdd(owner.get(), bytes);
        heldBytes += added ? bytes : 0;
        return added;
    }

    /** Releases the bytes of a successful {@link #tryAdd}. */
    public synchronized void release(long bytes) {
        if (!closed && bytes > 0) {
            heldBytes -= bytes;
            capacity.add(owner.get(), -bytes);
        }
    }

    /**
     * Sets the total that this allowance holds.
     *
     * @throws io.millrace.errors.ApiException OVERLOADED if it must grow and cannot; it then keeps its size
     */
    public synchronized void resize(long bytes) {
        if (bytes <= heldBytes) {
            release(heldBytes - bytes);
        } else if (!tryAdd(bytes - heldBytes)) {
            throw capacity.overloaded(owner.get(), capacity.limit()).asException();
        }
    }

    /** Returns the approximate heap size of a list of names, with an entry for each in another collection. */
    public static long heapBytesOf(List<String> names) {
        long bytes = 0;
        for (String name : names) {
            bytes += NAME_BYTES + 2L * name.length();
        }
        return bytes;
    }

    /** Releases everything. Later additions fail. Idempotent. */
    public synchronized void close() {
        release(heldBytes);
        closed = true;
    }
}
