package io.millrace.common.memory;

/**
 * A {@link MemoryPool.Kind} of the in-flight pool, with the overdraft that keeps large requests from starving
 * (docs/dev/requests.md#request-memory).
 *
 * <p>The pool's rule can leave an owner less than one request needs. A kind may therefore hold a fifth of the pool
 * for each owner even above its share, and the request that reaches the share may exceed it. The overdraft ends when the owner is a
 * tenth of the pool above its share, or the pool is a fifth above its limit. One owner thus cannot take the fifth that
 * another one needs for its largest request.
 *
 * <p>A request waits for memory before it starts ({@link #admits}). Its later steps have a higher limit ({@link
 * #allowsGrowth}), so the requests that wait cannot keep those in progress from finishing. Thread-safe.
 */
public final class InFlightKind {
    private final MemoryPool pool;
    private final MemoryPool.Kind kind;

    public InFlightKind(MemoryPool pool, String name) {
        this.pool = pool;
        this.kind = pool.kind(name);
    }

    /** Returns the kind of requests, from the admission of their frame until their records are written. */
    public static InFlightKind requests(MemoryPool pool) {
        return new InFlightKind(pool, "request_bytes");
    }

    /** Returns the kind of fetches that wait for records. They can wait for a minute, and must not stop writes. */
    public static InFlightKind waitingFetches(MemoryPool pool) {
        return new InFlightKind(pool, "waiting_fetch_bytes");
    }

    /** Returns the kind of the objects that track a request to one partition, without its records. */
    public static InFlightKind partitionCalls(MemoryPool pool) {
        return new InFlightKind(pool, "partition_call_bytes");
    }

    /** Creates a pool that never limits anything, for a component that has only a cap of its own. */
    public static MemoryPool unlimitedPool() {
        return new MemoryPool("unlimited", 1L << 50);
    }

    /** Returns the size of a request that fits into the fifth of a pool together with its parsed fields. */
    public static long requestBytesMax(long poolBytes) {
        return poolBytes / 16 * 3;
    }

    public MemoryPool.Kind kind() {
        return kind;
    }

    /** Counts bytes without checking any limit. A negative amount releases what the same account has added. */
    public void add(String account, long bytes) {
        if (bytes != 0) {
            kind.add(account, bytes);
        }
    }

    /** Returns how many more bytes the account may take without exceeding its share. It is never negative. */
    public long available(String account) {
        synchronized (pool) {
            return Math.max(0, Math.min(leftOfShare(account), leftOfOverdraft(account)));
        }
    }

    /** Returns whether a request or response of this size may start. */
    public boolean admits(String account, long bytes) {
        synchronized (pool) {
            return leftOfShare(account) > 0 && bytes <= leftOfOverdraft(account);
        }
    }

    /** Counts bytes if this kind {@link #admits} them, and returns whether it did. */
    public boolean tryAdmit(String account, long bytes) {
        synchronized (pool) {
            return addIf(admits(account, bytes), account, bytes);
        }
    }

    /** Returns whether a request that has started may take more. It may use what its owner's other kinds leave. */
    public boolean allowsGrowth(String account, long bytes) {
        synchronized (pool) {
            return bytes <= pool.shareOf(account) - pool.heldBy(account) || admits(account, bytes);
        }
    }

    /** Counts bytes if this kind {@link #allowsGrowth}, and returns whether it did. */
    public boolean tryGrow(String account, long bytes) {
        synchronized (pool) {
            return addIf(allowsGrowth(account, bytes), account, bytes);
        }
    }

    /** Counts bytes that already exist, unless the overdraft is used up. */
    public boolean tryOverdraw(String account, long bytes) {
        synchronized (pool) {
            return addIf(leftOfOverdraft(account) >= 0, account, bytes);
        }
    }

    /**
     * Counts bytes for a request that has been admitted, and can wait for more. Requests that wait in this way may have
     * used up their share, or even the overdraft. One request at a time therefore continues regardless: one for each
     * account within the pool's overdraft, and one in all beyond it.
     */
    public boolean tryContinue(String account, long bytes) {
        synchronized (pool) {
            boolean isOnlyOne =
                    pool.used() + bytes <= pool.limit() + fifth() ? kind.heldBy(account) == 0 : kind.used() == 0;
            return addIf((isOnlyOne && mayContinueLater(bytes)) || allowsGrowth(account, bytes), account, bytes);
        }
    }

    /** Returns whether {@link #tryContinue} is certain to succeed for this size, once the earlier requests have ended. */
    public boolean mayContinueLater(long bytes) {
        return bytes <= pool.limit() / 2;
    }

    private boolean addIf(boolean isAllowed, String account, long bytes) {
        if (isAllowed) {
            add(account, bytes);
        }
        return isAllowed;
    }

    private long leftOfShare(String account) {
        return Math.max(kind.shareOf(account), fifth()) - kind.heldBy(account);
    }

    private long leftOfOverdraft(String account) {
        long ownerBytesMax = Math.max(pool.shareOf(account) + pool.limit() / 10, fifth());
        return Math.min(ownerBytesMax - pool.heldBy(account), pool.limit() + fifth() - pool.used());
    }

    private long fifth() {
        return pool.limit() / 5;
    }
}
