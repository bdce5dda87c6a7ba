package io.millrace.requests.memory;

import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import java.util.function.Supplier;

/**
 * The heap that one connection or call keeps between its requests, such as caches and sessions. All allowances of a
 * broker share one {@link Capacity}. Thread-safe.
 */
public final class StateAllowance {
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

    synchronized void close() {
        release(heldBytes);
        closed = true;
    }
}
