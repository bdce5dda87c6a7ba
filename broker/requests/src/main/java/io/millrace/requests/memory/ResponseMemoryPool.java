package io.millrace.requests.memory;

import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.node.error.RequestError;
import io.millrace.node.security.Session;
import io.millrace.protocol.record.RecordLimits;
import io.millrace.protocol.security.Principal;
import io.millrace.requests.request.RequestContext;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The memory budget for responses. Memory is reserved before records are read or written, and is held until the
 * connection has accepted the response, however long that takes.
 *
 * <p>A connection may hold an eighth of the free memory, or a single response. Stalled clients therefore leave memory
 * for new ones, and each connection gets more when there are few (Choudhury and Hahne, "Dynamic queue length thresholds
 * for shared-memory packet switches", 1998). All connections of a principal share a {@link Capacity}. Thread-safe.
 */
public final class ResponseMemoryPool {
    private static final int CONNECTION_SHARE_DIVISOR = 8;
    /**
     * One response gets this fraction of its connection's remaining share, so that later responses shrink instead of
     * failing.
     */
    private static final int RESPONSE_SHARE_DIVISOR = 4;
    /** The smallest reservation that is worth a fetch. */
    private static final int RESERVATION_BYTES_MIN = 16 << 10;

    private final LongSupplier bytesMax;
    private final Map<String, Long> connections = new HashMap<>();
    private final Capacity capacity;
    private final Function<Principal, Owner> owners;

    /**
     * Creates a pool.
     *
     * @param bytesMax supplies the current limit; read for each response
     */
    public ResponseMemoryPool(LongSupplier bytesMax) {
        this(bytesMax, principal -> Owner.NONE);
    }

    /** Creates a pool in which each principal has a fair share. */
    public ResponseMemoryPool(LongSupplier bytesMax, Function<Principal, Owner> owners) {
        this.bytesMax = bytesMax;
        this.owners = owners;
        this.capacity = new Capacity("response_bytes", bytesMax);
    }

    public Capacity capacity() {
        return capacity;
    }

    /** Returns whether more than 40% is in use. One principal can reach that, because its share is half. */
    public boolean isScarce() {
        return bytes() > bytesMax.getAsLong() / 5 * 2;
    }

    public long bytes() {
        return capacity.used();
    }

    /** Opens an account for the responses of one call. */
    public Account open(RequestContext caller) {
        return new Account(caller.connection().key(), caller.session());
    }

    /** Opens an account without a principal. */
    public Account open(String connection) {
        return new Account(connection, Session.ANONYMOUS);
    }

    /**
     * Returns how many more bytes the connection may reserve.
     *
     * @param heldByResponse the bytes already held for this response; if the connection holds nothing else, it may use
     *     the rest of its principal's share
     */
    private long availableFor(Account account, long heldByResponse) {
        long free = bytesMax.getAsLong() - bytes();
        long held = connections.getOrDefault(account.connection, 0L);
        long share = capacity.available(account.owner());
        return held == heldByResponse ? share : Math.min(share, free / CONNECTION_SHARE_DIVISOR - held);
    }

    private void add(String connection, long size) {

        connections.merge(connection, size, (held, more) -> held + more == 0 ? null : held + more);
    }

    /** The memory held by all responses of one call. */
    public final class Account {
        private final String connection;
        private final Session session;
        private @Nullable Owner owner;
        private long held;
        private volatile boolean closed;

        private Account(String connection, Session session) {
            this.connection = connection;
            this.session = session;
        }

        /** Resolved on first use, because a Kafka connection opens its account before it authenticates. */
        private Owner owner() {
            if (owner == null) {
                owner = owners.apply(session.principal());
            }
            return owner;
        }

        public String connection() {
            return connection;
        }

        /** Returns whether the call has ended. */
        public boolean isClosed() {
            return closed;
        }

        /** Creates an empty reservation for one response. */
        public Reservation newReservation() {
            return new Reservation(this);
        }

        /** Releases all memory, because the call has ended. */
        public void close() {
            synchronized (ResponseMemoryPool.this) {
                change(-held);
                closed = true;
            }
        }

        private void change(long size) {
            if (size != 0 && !closed) {
                held += size;
                add(connection, size);
                capacity.add(owner(), size);
            }
        }
    }

    /** The memory held by one response. */
    public final class Reservation {
        private final Account account;
        private long held;

        private Reservation(Account account) {
            this.account = account;
        }

        /**
         * Reserves memory for records that are about to be read.
         *
         * @return the number of bytes granted, which may be fewer than requested
         * @throws io.millrace.node.error.ApiException OVERLOADED if not even the minimum is available
         */
        public int reserve(int requested) {
            synchronized (ResponseMemoryPool.this) {
                long available = availableFor(account, held);
                int granted =
                        (int) Math.min(requested, Math.max(RESERVATION_BYTES_MIN, available / RESPONSE_SHARE_DIVISOR));
                hold(held + granted, available);
                return granted;
            }
        }

        /**
         * Sets the reservation to the actual size of the complete response.
         *
         * @throws io.millrace.node.error.ApiException OVERLOADED if the response is larger than the reservation and
         *     does not fit
         */
        public void resize(long size) {
            synchronized (ResponseMemoryPool.this) {
                hold(size, size > held ? availableToComplete(size) : 0);
            }
        }

        /** A principal's only response may exceed the share, which can be smaller than one batch. */
        private long availableToComplete(long size) {
            long free = bytesMax.getAsLong() - bytes();
            if (!account.owner().exempt() && capacity.heldBy(account.owner()) == held) {
                return free;
            }
            // Concurrent fetches reserve their connection's whole share, so none of them could grow to a large batch.
            boolean mayExceed = size > RecordLimits.ORDINARY_REQUEST_BYTES_MAX
                    && connections.getOrDefault(account.connection, 0L) < 2 * free / CONNECTION_SHARE_DIVISOR;
            return mayExceed ? capacity.available(account.owner()) : availableFor(account, held);
        }

        public void release() {
            resize(0);
        }

        /** Starts an operation, and releases this reservation if the operation throws or its stage fails. */
        public <T> CompletionStage<T> releaseOnFailure(Supplier<CompletionStage<T>> operation) {
            try {
                return operation.get().whenComplete((result, thrown) -> {
                    if (thrown != null) {
                        release();
                    }
                });
            } catch (RuntimeException e) {
                release();
                throw e;
            }
        }

        /** Releases a part of the reservation that was not used. */
        public void shrink(int size) {
            synchronized (ResponseMemoryPool.this) {
                hold(Math.max(0, held - size), 0);
            }
        }

        private void hold(long size, long available) {
            if (size > held && size - held > available) {
                throw new RequestError.Overloaded(
                                "too many responses are waiting for clients to read them, on this or other connections",
                                bytesMax.getAsLong())
                        .asException();
            }
            account.change(size - held);
            held = size;
        }
    }
}
