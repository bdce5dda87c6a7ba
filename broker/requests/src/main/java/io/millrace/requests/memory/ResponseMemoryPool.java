package io.millrace.requests.memory;

import io.millrace.common.memory.HeapBudget;
import io.millrace.common.memory.InFlightKind;
import io.millrace.common.memory.LargeArrays;
import io.millrace.common.memory.MemoryPool;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.CapacityUsage;
import io.millrace.node.capacity.Owner;
import io.millrace.node.security.Session;
import io.millrace.protocol.record.RecordLimits;
import io.millrace.protocol.security.Principal;
import io.millrace.requests.request.RequestContext;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The memory of responses, in the in-flight pool. It is reserved before records are read or written, and is held until the
 * connection has accepted the response, however long that takes.
 *
 * <p>A connection may hold an eighth of the free memory, or a single response. Stalled clients therefore leave memory
 * for new ones, and each connection gets more when there are few (Choudhury and Hahne, "Dynamic queue length thresholds
 * for shared-memory packet switches", 1998). All connections of a principal have one share together.
 *
 * <p>A read that gets no memory can wait for it. Connections are served round robin, and each one's reads in order. A
 * waiting read holds no response memory, so reads cannot wait for each other. Thread-safe.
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

    /** Reads leave this fraction of a cap to the responses of writes. */
    private static final int WRITE_HEADROOM_DIVISOR = 16;

    /** Other components release memory of the in-flight pool without a notification, so waiting reads check it. */
    private static final Executor RETRY = CompletableFuture.delayedExecutor(10, TimeUnit.MILLISECONDS, Runnable::run);

    /** A read that waits for {@code bytes}. Its request occupies {@code requestBytes} of heap meanwhile. */
    private record Waiter(Reservation reservation, long bytes, long requestBytes, CompletableFuture<Boolean> result) {}

    /** The waiting reads of one connection, oldest first. */
    private static final class Waiters {
        final Set<Waiter> reads = new LinkedHashSet<>();
        long requestBytes;
    }

    /** By connection, in the order of their next turns. */
    private final Map<String, Waiters> waiting = new LinkedHashMap<>();

    /** The principals whose next read does not fit into their share. Their later reads must not overtake it. */
    private final Set<Owner> blocked = new HashSet<>();

    /** The limit on all {@link StateAllowance}s, and on the requests of the reads that wait. */
    private final Capacity connectionState;

    private final AtomicInteger waitingReads = new AtomicInteger();

    private final LongSupplier bytesMax;
    private final Map<String, Long> connections = new HashMap<>();
    private final InFlightKind memory;
    private final AtomicBoolean isRetryScheduled = new AtomicBoolean();

    /** The optional cap. */
    private final Capacity capacity;

    private final Function<Principal, Owner> owners;

    /**
     * Creates a pool that has only a cap.
     *
     * @param bytesMax supplies the current cap; read for each response
     */
    public ResponseMemoryPool(LongSupplier bytesMax) {
        this(bytesMax, principal -> Owner.NONE);
    }

    /** Creates a pool in which each principal has a fair share. */
    public ResponseMemoryPool(LongSupplier bytesMax, Function<Principal, Owner> owners) {
        this(
                InFlightKind.unlimitedPool(),
                bytesMax,
                owners,
                new Capacity("connection_bytes", HeapBudget.LOCAL_STATE.bytes()));
    }

    /** @param connectionState the limit in bytes on what connections and calls keep besides their responses */
    public ResponseMemoryPool(
            MemoryPool inFlight, LongSupplier bytesMax, Function<Principal, Owner> owners, Capacity connectionState) {
        this.memory = new InFlightKind(inFlight, "response_bytes");
        this.connectionState = connectionState;
        this.bytesMax = bytesMax;
        this.owners = owners;
        this.capacity = new Capacity("response_bytes", bytesMax);
    }

    public CapacityUsage usage() {
        return CapacityUsage.of(memory.kind()).atMost(bytesMax.getAsLong());
    }

    /** Returns the limit on all {@link StateAllowance}s. */
    public Capacity connectionState() {
        return connectionState;
    }

    /** Returns the number of reads that wait for memory. */
    public int waitingReads() {
        return waitingReads.get();
    }

    /** Returns whether a read waits for the memory of other connections, and not only for its own client to read. */
    public synchronized boolean isExhausted() {
        return !blocked.isEmpty();
    }

    /** Returns whether responses hold more than half of what they could. */
    public boolean isScarce() {
        return bytes()
                > Math.min(bytesMax.getAsLong() - bytes(), memory.kind().pool().free());
    }

    private long limitBytes() {
        return Math.min(bytesMax.getAsLong(), memory.kind().pool().limit());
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
        long held = connections.getOrDefault(account.connection, 0L);
        long share = availableTo(account.owner());
        return held == heldByResponse ? share : share / CONNECTION_SHARE_DIVISOR - held;
    }

    private long availableTo(Owner owner) {
        return Math.min(capacity.available(owner), memory.available(owner.account()));
    }

    private boolean tryEnqueue(Waiter waiter) {
        Account account = waiter.reservation().account;
        Waiters queue = waiting.getOrDefault(account.connection, new Waiters());
        if (queue.requestBytes > connectionState.available(account.owner()) / CONNECTION_SHARE_DIVISOR
                || !connectionState.tryAdd(account.owner(), waiter.requestBytes())) {
            return false;
        }
        waiting.put(account.connection, queue);
        queue.reads.add(waiter);
        queue.requestBytes += waiter.requestBytes();
        waitingReads.incrementAndGet();
        return true;
    }

    /** Returns false if the wait has already ended. */
    private synchronized boolean dequeue(Waiter waiter) {
        Account account = waiter.reservation().account;
        Waiters queue = waiting.get(account.connection);
        if (queue == null || !queue.reads.remove(waiter)) {
            return false;
        }
        queue.requestBytes -= waiter.requestBytes();
        connectionState.add(account.owner(), -waiter.requestBytes());
        waitingReads.decrementAndGet();
        if (queue.reads.isEmpty()) {
            waiting.remove(account.connection);
        }
        if (waiting.isEmpty()) {
            blocked.clear();
        }
        return true;
    }

    /** Gives free memory to the waiting reads. Call it after each release, without the lock. */
    private void serveWaiters() {
        while (waitingReads.get() > 0) {
            Waiter served = reserveForNext();
            if (served == null) {
                retryLater();
                return;
            }
            served.result().complete(true);
        }
    }

    private void retryLater() {
        if (isRetryScheduled.compareAndSet(false, true)) {
            RETRY.execute(() -> {
                isRetryScheduled.set(false);
                serveWaiters();
            });
        }
    }

    private synchronized @Nullable Waiter reserveForNext() {
        Waiter next = nextInTurn();
        if (next != null) {
            dequeue(next);
            String connection = next.reservation().account.connection;
            Waiters rest = waiting.remove(connection);
            if (rest != null) {
                waiting.put(connection, rest);
            }
            next.reservation().set(next.bytes());
        }
        return next;
    }

    private @Nullable Waiter nextInTurn() {
        Set<Owner> found = new HashSet<>();
        for (Waiters queue : waiting.values()) {
            Waiter oldest = queue.reads.iterator().next();
            Account account = oldest.reservation().account;
            if (found.contains(account.owner())) {
                continue;
            }
            if (oldest.reservation().fitsRecords(oldest.bytes())) {
                return oldest;
            } else if (!connections.containsKey(account.connection)) { // Otherwise it waits for its own client.
                found.add(account.owner());
            }
        }
        blocked.clear();
        blocked.addAll(found);
        return null;
    }

    private void add(String connection, long size) {
        connections.merge(connection, size, (held, more) -> held + more == 0 ? null : held + more);
    }

    /** The memory held by all responses of one call. */
    public final class Account {
        private final String connection;
        private final Session session;
        private final StateAllowance state = new StateAllowance(connectionState, this::owner);
        private @Nullable Owner owner;
        private long held;
        private long wastedBytes;
        private volatile boolean closed;

        private Account(String connection, Session session) {
            this.connection = connection;
            this.session = session;
        }

        /** Resolved on first use, because a Kafka connection opens its account before it authenticates. */
        private synchronized Owner owner() {
            if (owner == null) {
                owner = owners.apply(session.principal());
            }
            return owner;
        }

        public String connection() {
            return connection;
        }

        /** Returns the allowance for what the call keeps between requests. It ends with this account. */
        public StateAllowance state() {
            return state;
        }

        /**
         * Creates an allowance of the same owner that can end before or after this account. The caller must close it.
         */
        public StateAllowance newAllowance() {
            Owner holder = owner();
            return new StateAllowance(connectionState, () -> holder);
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
                change(-held, -wastedBytes);
                closed = true;
            }
            state.close();
            cancelWaits();
        }

        /** Cancels the reads of this call that wait for memory. */
        public void cancelWaits() {
            List<Waiter> own = new ArrayList<>();
            synchronized (ResponseMemoryPool.this) {
                Waiters queue = waiting.get(connection);
                if (queue != null) {
                    queue.reads.stream()
                            .filter(waiter -> waiter.reservation().account.equals(this))
                            .forEach(own::add);
                    own.forEach(ResponseMemoryPool.this::dequeue);
                }
            }
            own.forEach(waiter -> waiter.result().cancel(false));
            serveWaiters();
        }

        private void change(long size, long wasted) {
            if ((size != 0 || wasted != 0) && !closed) {
                held += size;
                add(connection, size);
                capacity.add(owner(), size);
                wastedBytes += wasted;
                memory.add(owner().account(), size + wasted);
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

        /** Returns how many of the requested bytes a read should ask for. It is less while memory is scarce. */
        public int advisedBytes(int requested) {
            synchronized (ResponseMemoryPool.this) {
                return (int) Math.min(
                        requested,
                        Math.max(
                                held,
                                Math.max(RESERVATION_BYTES_MIN, availableFor(account, held) / RESPONSE_SHARE_DIVISOR)));
            }
        }

        /**
         * Raises the reservation to this size, for records. Returns false if that does not fit, or if the reservation
         * is empty and would overtake waiting reads.
         */
        public boolean tryReserve(long size) {
            synchronized (ResponseMemoryPool.this) {
                if (size <= held) {
                    return true;
                }
                boolean overtakes = held == 0
                        && !waiting.isEmpty()
                        && (waiting.containsKey(account.connection) || blocked.contains(account.owner()));
                if (overtakes || !fitsRecords(size)) {
                    return false;
                }
                set(size);
                return true;
            }
        }

        /** Reads leave memory to the responses of writes, which cannot wait. */
        private boolean fitsRecords(long size) {
            long others = bytes() - held;
            long headroom = Math.min(others, bytesMax.getAsLong() / WRITE_HEADROOM_DIVISOR);
            return fitsCapAndConnection(size)
                    && others + size + headroom <= bytesMax.getAsLong()
                    && memory.admits(account.owner().account(), size - held);
        }

        /**
         * Releases what this reservation holds, and then waits until it has this size. The stage may complete on any
         * thread that releases memory, so the caller must continue on an executor.
         *
         * @param requestBytes the heap that the request occupies while it waits
         * @return a stage of whether the memory was reserved in time. It fails with OVERLOADED if too many reads wait,
         *     and is cancelled when the call ends.
         */
        public CompletionStage<Boolean> await(long size, long requestBytes, long timeoutMillis) {
            release();
            CompletableFuture<Boolean> result = new CompletableFuture<>();
            Waiter waiter = new Waiter(this, size, requestBytes, result);
            synchronized (ResponseMemoryPool.this) {
                if (account.closed) {
                    result.cancel(false);
                    return result;
                } else if (tryReserve(size)) {
                    return CompletableFuture.completedFuture(true);
                } else if (size > limitBytes() || !tryEnqueue(waiter)) {
                    return CompletableFuture.failedFuture(overloaded());
                }
            }
            CompletableFuture<Boolean> timer = new CompletableFuture<>();
            var _ = result.whenComplete((reserved, thrown) -> timer.complete(false));
            var unusedToo = timer.completeOnTimeout(true, timeoutMillis, TimeUnit.MILLISECONDS)
                    .thenAccept(expired -> {
                        if (expired && dequeue(waiter)) {
                            result.complete(false);
                            serveWaiters();
                        }
                    });
            serveWaiters();
            return result;
        }

        /** Returns the error for a response that gets no memory. */
        public ApiException overloaded() {
            return new RequestError.Overloaded(
                            "too many responses are waiting for clients to read them, on this or other connections"
                                    + " (response_bytes). Retry later, or give the brokers more heap",
                            limitBytes())
                    .asException();
        }

        /**
         * Sets the reservation to the actual size of the complete response.
         *
         * @throws io.millrace.errors.ApiException OVERLOADED if the response is larger than the reservation and
         *     does not fit
         */
        public void resize(long size) {
            synchronized (ResponseMemoryPool.this) {
                if (size > held
                        && !(fitsCapAndConnection(size)
                                && memory.allowsGrowth(account.owner().account(), size - held))) {
                    throw overloaded();
                }
                set(size);
            }
            serveWaiters();
        }

        /** A principal's only response may exceed the share, which can be smaller than one batch. */
        private boolean fitsCapAndConnection(long size) {
            Owner owner = account.owner();
            long growth = size - held;
            if (!owner.exempt() && capacity.heldBy(owner) == held) {
                return growth <= bytesMax.getAsLong() - bytes();
            }
            long ofConnection = connections.getOrDefault(account.connection, 0L);
            // Concurrent fetches reserve their connection's whole share, so none of them could grow to a large batch.
            boolean mayExceed = ofConnection == held
                    || (size > RecordLimits.ORDINARY_REQUEST_BYTES_MAX
                            && ofConnection < 2 * availableTo(owner) / CONNECTION_SHARE_DIVISOR);
            return growth <= (mayExceed ? capacity.available(owner) : availableFor(account, held));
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

        private void set(long size) {
            // A large response usually consists of one large batch.
            account.change(size - held, LargeArrays.wasteOf(size) - LargeArrays.wasteOf(held));
            held = size;
        }
    }
}
