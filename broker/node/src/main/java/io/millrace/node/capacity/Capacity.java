package io.millrace.node.capacity;

import io.millrace.node.error.ApiError;
import io.millrace.node.error.RequestError;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A limit that principals share, with the amount that each of them holds.
 *
 * <p>A principal may take another unit only while it holds less than what remains free (Choudhury and Hahne, "Dynamic
 * queue length thresholds for shared-memory packet switches", 1998). Its fair share is therefore half of what the
 * others leave: the first principal gets at most half of the limit, and the next one a quarter.
 *
 * <p>Several capacities can {@link #join} a pool, which is a capacity in bytes. An owner may then take only what both
 * allow. The limits of the members may add up to more than the pool, so that one that is used heavily can have the
 * memory that the others do not need.
 *
 * <p>Deterministic and thread-safe, so a state machine can own it while metrics read it. There is one entry for each
 * principal that holds something.
 */
public final class Capacity {
    private final String name;
    private final LongSupplier limit;
    private final Map<String, Long> held = new HashMap<>();
    private final long bytesPerUnit;
    /** It is read without the lock, because the limit of one capacity can depend on the use of another. */
    private volatile long used;

    private @Nullable Capacity pool;

    /** Null unless other brokers fill the pool too. */
    private @Nullable RecentGrowth growth;

    /** @param name the metric label, such as {@code share_groups} */
    public Capacity(String name, long limit) {
        this(name, () -> limit);
    }

    /** Creates a capacity whose limit is a dynamic setting. */
    public Capacity(String name, LongSupplier limit) {
        this(name, limit, 0);
    }

    /** @param bytesPerUnit the heap that one unit takes, which is charged to the pool; 1 for a capacity in bytes */
    public Capacity(String name, LongSupplier limit, long bytesPerUnit) {
        this.name = name;
        this.limit = limit;
        this.bytesPerUnit = bytesPerUnit;
    }

    /** Charges a pool for what is held now and later, without checking the pool's limit. Returns this capacity. */
    public synchronized Capacity join(Capacity newPool) {
        leave();
        if (bytesPerUnit > 0) {
            pool = newPool;
            bytesByAccount().forEach((account, bytes) -> newPool.add(Owner.ofAccount(account), bytes));
        }
        return this;
    }

    /** Joins a pool that other brokers fill too. {@link #check} and {@link #spare} then allow for their late reports. */
    public synchronized Capacity join(Capacity newPool, RecentGrowth recentGrowth) {
        join(newPool);
        growth = pool == null ? null : recentGrowth;
        return this;
    }

    /** Releases everything that this capacity has charged to its pool, if it has one. */
    public synchronized void leave() {
        Capacity former = pool;
        if (former != null) {
            bytesByAccount().forEach((account, bytes) -> former.add(Owner.ofAccount(account), -bytes));
            pool = null;
            growth = null;
        }
    }

    /** Returns the heap that each {@link Owner#account} holds. Accounts without any are omitted. */
    public synchronized Map<String, Long> bytesByAccount() {
        Map<String, Long> bytes = new HashMap<>(held);
        bytes.put("", used - held.values().stream().mapToLong(Long::longValue).sum());
        bytes.replaceAll((account, units) -> units * bytesPerUnit);
        bytes.values().removeIf(amount -> amount == 0);
        return bytes;
    }

    public long limit() {
        return limit.getAsLong();
    }

    /** Returns the most that a principal may hold while all others together hold the given amount. */
    public static long fairShare(long limit, long heldByOthers) {
        long rest = Math.max(0, limit - heldByOthers);
        return rest - rest / 2;
    }

    /** Counts an amount without checking the limit. A negative amount releases what the same owner has added. */
    public synchronized void add(Owner owner, long amount) {
        used += amount;
        if (!owner.exempt() && held.merge(owner.principal(), amount, Long::sum) == 0) {
            held.remove(owner.principal());
        }
        if (pool != null) {
            pool.add(owner, amount * bytesPerUnit);
        }
        if (growth != null) {
            growth.add(owner, amount * bytesPerUnit);
        }
    }

    /** Counts an amount if the owner may take it, and returns whether it did. */
    public synchronized boolean tryAdd(Owner owner, long amount) {
        boolean allowed = amount <= available(owner);
        if (allowed) {
            add(owner, amount);
        }
        return allowed;
    }

    /** Like {@link #tryAdd}, but an owner's only request may exceed the share, which can be smaller than a request. */
    public synchronized boolean tryAddRequest(Owner owner, long amount) {
        if (heldBy(owner) > 0 || amount > available(Owner.NONE)) {
            return tryAdd(owner, amount);
        }
        add(owner, amount);
        return true;
    }

    /**
     * Counts an amount that is in use only temporarily, such as by a request.
     *
     * @throws io.millrace.node.error.ApiException OVERLOADED if the owner may not take it
     */
    public void acquire(Owner owner, long amount) {
        if (!tryAdd(owner, amount)) {
            throw overloaded(owner, 0).asException();
        }
    }

    /** Returns the retriable error for an owner that may take no more. {@code limitBytes} is 0 for other units. */
    public synchronized ApiError overloaded(Owner owner, long limitBytes) {
        if (pool != null && available(owner) < availableWithoutPool(owner)) {
            return pool.overloaded(owner, pool.limit());
        }
        String subject = owner.exempt() ? "this broker has reached" : "the principal has used its fair share of";
        return new RequestError.Overloaded(subject + " the limit of " + limit() + " " + name, limitBytes);
    }

    /** Returns how much more the owner may take. It is never negative. */
    public synchronized long available(Owner owner) {
        long units = availableWithoutPool(owner);
        return pool == null ? units : Math.min(units, pool.available(owner) / bytesPerUnit);
    }

    /** Like {@link #available}, for optional state, which leaves a quarter of this limit and of each pool free. */
    public synchronized long spare(Owner owner) {
        long units = availableWithin(limit() - limit() / 4, owner);
        if (pool == null) {
            return units;
        }
        long poolBytes = pool.spare(owner) - (growth == null ? 0 : growth.unreportedBytes(owner));
        return Math.min(units, Math.max(0, poolBytes) / bytesPerUnit);
    }

    private long availableWithoutPool(Owner owner) {
        return availableWithin(limit(), owner);
    }

    private long availableWithin(long total, Owner owner) {
        long own = heldBy(owner);
        return Math.max(0, owner.exempt() ? total - used : fairShare(total, used - own) - own);
    }

    /**
     * Returns the error if the owner may not take an amount. It counts nothing.
     *
     * @param full the error for an exhausted total; an exhausted share is reported with the same reason
     * @return OVERLOADED if the amount may fit in a few seconds, see {@link RecentGrowth}
     */
    public synchronized Optional<ApiError> check(Owner owner, long amount, ApiError full) {
        if (amount <= available(owner)) {
            return amount > 0 ? checkOtherBrokers(owner, amount * bytesPerUnit, full) : Optional.empty();
        } else if (amount > limit() - used) {
            return Optional.of(full);
        }
        return Optional.of(exceeded(owner, amount, full));
    }

    /** Returns the error if the bytes would not fit, should the other brokers admit as much as this one. */
    private Optional<ApiError> checkOtherBrokers(Owner owner, long bytes, ApiError full) {
        if (pool == null || growth == null) {
            return Optional.empty();
        }
        long neededBytes = growth.onAllBrokers(bytes);
        long availableBytes = pool.available(owner);
        if (neededBytes > availableBytes) {
            return Optional.of(pool.exceeded(owner, neededBytes, full));
        } else if (neededBytes > availableBytes - growth.unreportedBytes(owner)) {
            return Optional.of(new RequestError.Overloaded(
                    "the caller has used a large part of " + pool.name + " in the last seconds", pool.limit()));
        }
        return Optional.empty();
    }

    /** Returns an error with the reason of {@code full}, whose message names the capacity or pool that is full. */
    private synchronized ApiError exceeded(Owner owner, long amount, ApiError full) {
        if (pool != null && amount <= availableWithoutPool(owner)) {
            return pool.exceeded(owner, amount * bytesPerUnit, full);
        }
        long total = limit();
        if (owner.exempt()) {
            return new RequestError.FairShareExceeded(name, "", used + amount, total, full);
        }
        long own = heldBy(owner);
        return new RequestError.FairShareExceeded(
                name, owner.principal(), own + amount, fairShare(total, used - own), full);
    }

    /** Like {@link #check(Owner, long, ApiError)}, for a capacity without an error reason of its own. */
    public Optional<ApiError> check(Owner owner, long amount) {
        return amount <= 0
                ? Optional.empty()
                : check(
                        owner,
                        amount,
                        new RequestError.PolicyViolation("the request needs " + amount + " more " + name + ", but "
                                + used() + " of " + limit() + " are in use; delete what is no longer needed"));
    }

    public long used() {
        return used;
    }

    /** Returns the amounts of the principals that hold the most. */
    public synchronized Map<String, Long> largest(int count) {
        return held.entrySet().stream()
                .sorted(Map.Entry.<String, Long>comparingByValue().reversed().thenComparing(Map.Entry.comparingByKey()))
                .limit(count)
                .collect(Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue));
    }

    /** Returns a snapshot. It sorts the owners, so do not call it for each request. */
    public synchronized CapacityUsage usage() {
        return new CapacityUsage(name, used, limit(), largest(CapacityUsage.OWNERS_MAX), true);
    }

    /** Returns what counts against a principal's fair share. */
    public synchronized long heldBy(Owner owner) {
        return held.getOrDefault(owner.principal(), 0L);
    }
}
