package io.millrace.requests.memory;

import io.millrace.common.memory.InFlightKind;
import io.millrace.common.memory.MemoryPool;
import io.millrace.errors.ApiError;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.CapacityUsage;

/**
 * The heap of the complete requests of all listeners, in the in-flight pool. A request is charged from its arrival until
 * its handler has completed. A disconnect releases nothing, because the handler still refers to the request.
 * Thread-safe.
 */
public final class RequestBudget {
    /** The account of all connections that have not authenticated. No principal has this name. */
    public static final String UNAUTHENTICATED = "unauthenticated";

    /** Covers an HTTP or gRPC request with a body of a few kilobytes. */
    private static final long SMALL_CALL_BYTES_MAX = 32 << 10;

    private final MemoryPool pool;
    private final InFlightKind requests;
    private final InFlightKind smallRequests;
    private final InFlightKind waitingFetches;
    private final InFlightKind partitionCalls;

    public RequestBudget(MemoryPool pool) {
        this.pool = pool;
        this.partitionCalls = InFlightKind.partitionCalls(pool);
        this.requests = InFlightKind.requests(pool);
        this.smallRequests = new InFlightKind(pool, "small_request_bytes");
        this.waitingFetches = InFlightKind.waitingFetches(pool);
    }

    /** Opens an empty charge for one request of an {@code Owner.account()}. The caller must close it. */
    public Charge open(String account) {
        return new Charge(requests, account, 0);
    }

    /**
     * Opens a charge whose first bytes count as a kind of their own, so that a small request does not wait for large
     * ones. That kind may always hold a tenth of the pool. If it is full too, the whole request counts as usual.
     */
    public Charge open(String account, long smallBytes) {
        boolean fits = smallRequests.kind().used() < pool.limit() / 10 || smallRequests.admits(account, smallBytes);
        return new Charge(requests, account, fits ? smallBytes : 0);
    }

    /** Like {@link #open(String)}, for a fetch that may wait for records. */
    public Charge openWaiting(String account) {
        return new Charge(waitingFetches, account, 0);
    }

    /**
     * Opens a charge of the given size, for a request that cannot wait. A small one, such as a request for the metrics,
     * is served even while large ones wait. The caller must close it.
     *
     * @throws io.millrace.errors.ApiException see {@link Charge#refusal}
     */
    public Charge acquire(String account, long bytes) {
        Charge charge = open(account, bytes <= SMALL_CALL_BYTES_MAX ? bytes : 0);
        charge.acquire(bytes);
        return charge;
    }

    public CapacityUsage callUsage() {
        return CapacityUsage.of(partitionCalls.kind());
    }

    public CapacityUsage smallUsage() {
        return CapacityUsage.of(smallRequests.kind());
    }

    public CapacityUsage usage() {
        return CapacityUsage.of(requests.kind());
    }

    public CapacityUsage waitingUsage() {
        return CapacityUsage.of(waitingFetches.kind());
    }

    /** One of the ways in which an {@link InFlightKind} counts bytes. */
    @FunctionalInterface
    private interface Rule {
        boolean tryAdd(InFlightKind kind, String account, long bytes);
    }

    /** The heap that one request holds. */
    public final class Charge implements AutoCloseable {
        private final String account;
        private long smallBytes;
        private InFlightKind kind;
        private long heldBytes;
        private long callBytes;
        private boolean closed;

        private Charge(InFlightKind kind, String account, long smallBytes) {
            this.kind = kind;
            this.account = account;
            this.smallBytes = smallBytes;
        }

        /** Adds the first bytes of a request that can wait for them, and returns whether it did. */
        public boolean tryStart(long bytes) {
            return tryAdd(bytes, InFlightKind::tryAdmit);
        }

        /** Adds the first bytes of a request whose frame has a reservation, which the caller releases next. */
        public synchronized void takeOver(long bytes) {
            setHeldBytes(bytes);
            kind.add(account, counted(bytes));
        }

        /**
         * Reserves the memory for the parsed fields of a write and for its calls to partitions, and returns whether it is
         * reserved now. The size of a frame does not show how many partitions it has, so its admission has not covered
         * them.
         *
         * @param bytes the total beyond what the admission has covered; nothing is needed if it is not positive
         */
        public synchronized boolean tryReserveCalls(long bytes) {
            if (callBytes < bytes && partitionCalls.tryContinue(account, bytes - callBytes)) {
                callBytes = bytes;
            }
            return callBytes >= bytes;
        }

        /** Returns whether to wait if {@link #tryReserveCalls} fails. Otherwise, the request must be refused. */
        public boolean mayReserveCallsLater(long bytes) {
            return partitionCalls.mayContinueLater(bytes);
        }

        public synchronized void releaseCalls() {
            partitionCalls.add(account, -callBytes);
            callBytes = 0;
        }

        /** Adds bytes to a request that has started, and returns whether it did. A negative amount always succeeds. */
        public boolean tryAdd(long bytes) {
            return tryAdd(bytes, InFlightKind::tryGrow);
        }

        private synchronized boolean tryAdd(long bytes, Rule rule) {
            if (closed) {
                return bytes <= 0;
            }
            long total = Math.max(0, heldBytes + bytes);
            long growth = counted(total) - counted(heldBytes);
            if (growth <= 0) {
                kind.add(account, growth);
            } else if (!rule.tryAdd(kind, account, growth)) {
                return false;
            }
            setHeldBytes(total);
            return true;
        }

        /**
         * Replaces the whole charge with what a fetch retains while it waits for records. Returns false, and changes
         * nothing, if the account has no memory for another waiting fetch.
         */
        public synchronized boolean tryWait(long retainedBytes) {
            if (closed || !waitingFetches.tryAdmit(account, retainedBytes)) {
                return false;
            }
            release(heldBytes);
            kind = waitingFetches;
            smallBytes = 0; // Idle consumers must not take the memory of heartbeats.
            setHeldBytes(retainedBytes);
            return true;
        }

        private void setHeldBytes(long bytes) {
            smallRequests.add(account, Math.min(bytes, smallBytes) - Math.min(heldBytes, smallBytes));
            heldBytes = bytes;
        }

        private long counted(long bytes) {
            return Math.max(0, bytes - smallBytes);
        }

        /** Like {@link #tryAdd(long)}, but throws the {@link #refusal}. */
        public void acquire(long bytes) {
            if (!tryAdd(bytes)) {
                throw refusal(bytes).asException();
            }
        }

        /** Releases bytes that the request no longer holds, or that a later step now counts. */
        public void release(long bytes) {
            tryAdd(-bytes);
        }

        /** Returns the error for bytes that did not fit: INVALID_REQUEST if they never can, and else OVERLOADED. */
        public synchronized ApiError refusal(long bytes) {
            long needed = counted(heldBytes + bytes);
            return needed > pool.limit()
                    ? new RequestError.InvalidRequest(
                            "request",
                            "needs at least " + needed + " bytes of heap with its response, but " + pool.name() + " is "
                                    + pool.limit() + "; send smaller requests, or give the brokers more heap")
                    : RequestError.Overloaded.ofMemory(kind.kind(), account);
        }

        /** Releases everything. Later additions fail. Idempotent. */
        @Override
        public synchronized void close() {
            release(heldBytes);
            releaseCalls();
            closed = true;
        }
    }
}
