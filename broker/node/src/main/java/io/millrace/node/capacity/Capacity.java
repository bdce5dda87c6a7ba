package io.millrace.node.capacity;

import io.millrace.node.error.ApiError;
import io.millrace.node.error.RequestError;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;

/**
 * A limit that principals share, with the amount that each of them holds.
 *
 * <p>A principal may take another unit only while it holds less than what remains free (Choudhury and Hahne, "Dynamic
 * queue length thresholds for shared-memory packet switches", 1998). Its fair share is therefore half of what the
 * others leave: the first principal gets at most half of the limit, and the next one a quarter.
 *
 * <p>Deterministic and thread-safe, so a state machine can own it while metrics read it. There is one entry for each
 * principal that holds something.
 */
public final class Capacity {
    private final String name;
    private final LongSupplier limit;
    private final Map<String, Long> held = new HashMap<>();
    private long used;
    private volatile double fraction = 1;

    /** @param name the metric label, such as {@code share_groups} */
    public Capacity(String name, long limit) {
        this(name, () -> limit);
    }

    /** Creates a capacity whose limit is a dynamic setting. */
    public Capacity(String name, LongSupplier limit) {
        this.name = name;
        this.limit = limit;
    }

    /** Reduces the limit to a fraction of the configured one. Owners keep what they already hold. */
    public void setFraction(double newFraction) {
        fraction = newFraction;
    }

    public long limit() {
        return fraction < 1 ? (long) (limit.getAsLong() * fraction) : limit.getAsLong();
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
        if (heldBy(owner) > 0 || amount > limit() - used) {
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
    public ApiError overloaded(Owner owner, long limitBytes) {
        String subject = owner.exempt() ? "this broker has reached" : "the principal has used its fair share of";
        return new RequestError.Overloaded(subject + " the limit of " + limit() + " " + name, limitBytes);
    }

    /** Returns how much more the owner may take. It is never negative. */
    public synchronized long available(Owner owner) {
        long own = heldBy(owner);
        return Math.max(0, owner.exempt() ? limit() - used : fairShare(limit(), used - own) - own);
    }

    /**
     * Returns the error if the owner may not take an amount. It counts nothing.
     *
     * @param full the error for an exhausted total; an exhausted share is reported with the same reason
     */
    public synchronized Optional<ApiError> check(Owner owner, long amount, ApiError full) {
        if (amount <= available(owner)) {
            return Optional.empty();
        } else if (amount > limit() - used) {
            return Optional.of(full);
        }
        long own = heldBy(owner);
        return Optional.of(new RequestError.FairShareExceeded(
                name, owner.principal(), own + amount, fairShare(limit(), used - own), full));
    }

    /** Like {@link #check(Owner, long, ApiError)}, for a capacity without an error reason of its own. */
    public Optional<ApiError> check(Owner owner, long amount) {
        return amount <= available(owner)
                ? Optional.empty()
                : check(
                        owner,
                        amount,
                        new RequestError.PolicyViolation("the request needs " + amount + " more " + name + ", but "
                                + used() + " of " + limit() + " are in use; delete what is no longer needed"));
    }

    public synchronized long used() {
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
        var largest = largest(1).entrySet().stream().findAny().orElse(Map.entry("", 0L));
        return new CapacityUsage(name, used, limit(), largest.getKey(), largest.getValue());
    }

    /** Returns what counts against a principal's fair share. */
    public synchronized long heldBy(Owner owner) {
        return held.getOrDefault(owner.principal(), 0L);
    }
}
