package io.millrace.requests.memory;

import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.CapacityUsage;
import io.millrace.node.capacity.Owner;
import io.millrace.node.error.ApiError;
import io.millrace.node.error.RequestError;

/**
 * The limit on the heap of the complete requests of all listeners. A request is charged from its arrival until its
 * handler has completed. A disconnect releases nothing, because the handler still refers to the request.
 *
 * <p>A tenant may hold three quarters of what the others leave. That is more than the usual fair share, because the
 * largest request must fit. All connections that have not authenticated may together hold an eighth. Thread-safe.
 */
public final class RequestBudget {
    /** The tenant of all connections that have not authenticated. No principal or connection has this name. */
    public static final String UNAUTHENTICATED = "unauthenticated";

    private final Capacity capacity;

    public RequestBudget(long bytesMax) {
        this.capacity = new Capacity("request_bytes", bytesMax);
    }

    /** Opens an empty charge for one request. The caller must close it. */
    public Charge open(String tenant) {
        return open(tenant, 0);
    }

    /** @param includedBytes the part of the request that another limit covers, and that therefore always fits */
    public Charge open(String tenant, long includedBytes) {
        return new Charge(Owner.ofAccount(tenant), includedBytes);
    }

    /**
     * Opens a charge of the given size. The caller must close it.
     *
     * @throws io.millrace.node.error.ApiException see {@link Charge#refusal}
     */
    public Charge acquire(String tenant, long bytes) {
        Charge charge = open(tenant);
        charge.acquire(bytes);
        return charge;
    }

    public CapacityUsage usage() {
        return capacity.usage();
    }

    private static long shareOf(Owner owner, long leftByOthers) {
        return owner.principal().equals(UNAUTHENTICATED) ? leftByOthers / 8 : leftByOthers / 4 * 3;
    }

    /** The heap that one request holds. */
    public final class Charge implements AutoCloseable {
        private final Owner owner;
        private final long includedBytes;
        private long heldBytes;
        private boolean closed;

        private Charge(Owner owner, long includedBytes) {
            this.owner = owner;
            this.includedBytes = includedBytes;
        }

        /** Adds bytes if the tenant may take them, and returns whether it did. A negative amount always succeeds. */
        public synchronized boolean tryAdd(long bytes) {
            if (closed) {
                return bytes <= 0;
            }
            long total = Math.max(0, heldBytes + bytes);
            long growth = Math.max(0, total - includedBytes) - Math.max(0, heldBytes - includedBytes);
            if (growth != 0) {
                synchronized (capacity) {
                    long own = capacity.heldBy(owner);
                    if (growth > 0 && own + growth > shareOf(owner, capacity.limit() - capacity.used() + own)) {
                        return false;
                    }
                    capacity.add(owner, growth);
                }
            }
            heldBytes = total;
            return true;
        }

        /** Like {@link #tryAdd}, but throws the {@link #refusal}. */
        public void acquire(long bytes) {
            if (!tryAdd(bytes)) {
                throw refusal(bytes).asException();
            }
        }

        /** Releases bytes that the request no longer holds, or that another limit now covers. */
        public void release(long bytes) {
            tryAdd(-bytes);
        }

        /** Returns the error for bytes that did not fit: INVALID_REQUEST if they never can, and else OVERLOADED. */
        public synchronized ApiError refusal(long bytes) {
            long needed = heldBytes + bytes - includedBytes;
            long shareMax = shareOf(owner, capacity.limit());
            return needed > shareMax
                    ? new RequestError.InvalidRequest(
                            "request",
                            "needs at least " + needed + " bytes of heap with its response, but the limit is "
                                    + shareMax + "; send smaller requests, or raise millrace.client.receive-memory")
                    : new RequestError.Overloaded("the caller has used its share of request_bytes", capacity.limit());
        }

        /** Releases everything. Later additions fail. Idempotent. */
        @Override
        public synchronized void close() {
            release(heldBytes);
            closed = true;
        }
    }
}
