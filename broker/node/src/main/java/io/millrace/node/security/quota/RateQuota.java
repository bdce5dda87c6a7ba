package io.millrace.node.security.quota;

import io.millrace.node.error.RequestError;
import io.millrace.protocol.security.Principal;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The produce rates or the fetch rates of all principals. A principal has state only while it has a limit and is
 * active or in debt. Thread-safe.
 */
public final class RateQuota {
    static final long UNLIMITED = 0;
    static final int PRINCIPALS_MAX = 50_000;
    static final long IDLE_CHECK_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final String name;
    private final ToLongFunction<Principal> limits;
    private final DelayMemory memory;
    private final QuotaScheduler scheduler;
    private final LongConsumer onDelay;
    private final ConcurrentMap<Principal, Throttle> throttles = new ConcurrentHashMap<>();
    private volatile boolean stopped;

    /**
     * Creates the quota.
     *
     * @param name the name of the limit in errors
     * @param limits returns the current bytes per second of a principal, or {@link #UNLIMITED}
     */
    RateQuota(
            String name,
            ToLongFunction<Principal> limits,
            DelayMemory memory,
            QuotaScheduler scheduler,
            LongConsumer onDelay) {
        this.name = name;
        this.limits = limits;
        this.memory = memory;
        this.scheduler = scheduler;
        this.onDelay = onDelay;
    }

    /**
     * Returns the principal's throttle, or null if its requests need none. That case takes no lock.
     *
     * @throws io.millrace.node.error.ApiException OVERLOADED if too many principals have a throttle
     */
    public @Nullable Throttle of(Principal principal) {
        long limit = limitOf(principal);
        if (limit == UNLIMITED && (throttles.isEmpty() || !throttles.containsKey(principal))) {
            return null;
        }
        return throttles.compute(principal, (key, existing) -> {
            Throttle throttle = existing == null && limit != UNLIMITED ? create(key, limit) : existing;
            if (throttle != null && (limit != UNLIMITED || throttle.isActive())) {
                throttle.touch();
                return throttle;
            }
            return null; // the limit was removed, and no earlier request can be overtaken
        });
    }

    /** Charges work that cannot wait, or throws QUOTA_EXCEEDED if the quota is used up. */
    public void require(Principal principal, long bytes) {
        Throttle throttle = of(principal);
        if (throttle != null && !throttle.tryAcquire(bytes)) {
            throw throttle.exceeded();
        }
    }

    /** Charges work that is already done, even if the quota is used up. */
    public void charge(Principal principal, long bytes) {
        Throttle throttle = of(principal);
        if (throttle != null) {
            throttle.charge(bytes);
        }
    }

    /** Waits for the quota without a thread, and returns whether the bytes were charged. Callers bound the waits. */
    public CompletionStage<Boolean> acquire(Principal principal, long bytes, long waitMillisMax) {
        Throttle throttle = of(principal);
        if (throttle == null || throttle.tryAcquire(bytes)) {
            return CompletableFuture.completedFuture(true);
        }
        CompletableFuture<Throttle.Turn> turn = new CompletableFuture<>();
        throttle.enqueue(new Throttle.Waiter(bytes, 0, waitMillisMax, () -> false, turn));
        return turn.thenApply(Throttle.Turn::admitted);
    }

    /** Returns the principal's limit, or {@link Long#MAX_VALUE} if it has none. */
    public long bytesPerSecond(Principal principal) {
        long limit = limitOf(principal);
        return limit == UNLIMITED ? Long.MAX_VALUE : limit;
    }

    private Throttle create(Principal principal, long limit) {
        if (throttles.size() >= PRINCIPALS_MAX) {
            throw new RequestError.Overloaded(PRINCIPALS_MAX + " principals with a quota are active on this broker", 0)
                    .asException();
        }
        Throttle throttle = new Throttle(principal, limit, this, scheduler);
        scheduler.schedule(IDLE_CHECK_NANOS, () -> removeIfIdle(principal, throttle));
        return throttle;
    }

    private void removeIfIdle(Principal principal, Throttle throttle) {
        Throttle remaining = throttles.computeIfPresent(
                principal, (key, current) -> current.equals(throttle) && current.checkIdle() ? null : current);
        if (throttle.equals(remaining) && !stopped) {
            scheduler.schedule(IDLE_CHECK_NANOS, () -> removeIfIdle(principal, throttle));
        }
    }

    int principalCount() {
        return throttles.size();
    }

    String name() {
        return name;
    }

    long limitOf(Principal principal) {
        return limits.applyAsLong(principal);
    }

    DelayMemory memory() {
        return memory;
    }

    void recordDelay(long nanos) {
        onDelay.accept(nanos);
    }

    void stop() {
        stopped = true;
    }

    boolean isStopped() {
        return stopped;
    }
}
