package io.millrace.node.security.quota;

import io.millrace.common.dispatch.Tenant;
import io.millrace.common.memory.InFlightKind;
import io.millrace.common.memory.MemoryPool;
import io.millrace.common.pacing.Backoff;
import io.millrace.common.pacing.TokenBucket;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.QuotaEntity;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One rate of the clients that share a quota: its token bucket, and the requests that wait for it. The unit is called
 * bytes, but depends on the {@link RateLimit}.
 *
 * <p>Waiting requests are admitted one at a time, in order, and no new request passes until the last of them has been
 * started. This keeps the order of every stream, also when the quota is removed, and uses at most one thread.
 *
 * <p>Thread-safe. Do not keep an instance; get the current one from {@link RateQuota#of}.
 */
public final class Throttle {
    /** How often the queue looks for a changed quota and for requests that have expired. */
    static final long CHECK_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    private static final long TIMER_NANOS_MIN = TimeUnit.MILLISECONDS.toNanos(1);
    /** The number of admissions after which the queue yields its thread. */
    private static final int ADMISSIONS_PER_TASK = 32;

    /**
     * A request that has to wait.
     *
     * @param bytes what the request is charged when it is admitted
     * @param heapBytes the memory that it holds while it waits
     * @param cancelled whether its call has ended
     * @param turn completed when the wait ends; attach the dependent stage first, so that it runs in queue order
     */
    public record Waiter(
            long bytes, long heapBytes, long waitMillisMax, BooleanSupplier cancelled, CompletableFuture<Turn> turn) {}

    /**
     * The end of a wait.
     *
     * @param admitted false if the request has expired or was cancelled, in which case it was not charged
     * @param waitedMillis at least 1
     */
    public record Turn(boolean admitted, int waitedMillis) {}

    private record Entry(Waiter waiter, long sinceNanos) {}

    private final QuotaEntity entity;
    /** The principal whose share of the threads the queue uses. */
    private final Principal creator;

    /** The creator's account in the in-flight pool. */
    private final String account;

    private final RateQuota quota;
    private final QuotaScheduler scheduler;
    private final TokenBucket bucket;
    private final Queue<Entry> queue = new ArrayDeque<>();

    private boolean unlimited;
    private long queuedBytes;
    private long queuedHeapBytes;
    /** Whether a task is admitting requests. */
    private boolean admitting;
    /** Identifies the latest timer. Earlier timers do nothing. */
    private long timerId;

    private boolean timerIsImmediate;
    private long checkedNanos;
    private boolean usedSinceIdleCheck;

    Throttle(
            QuotaEntity entity,
            Principal creator,
            String account,
            long bytesPerSecond,
            RateQuota quota,
            QuotaScheduler scheduler) {
        this.entity = entity;
        this.creator = creator;
        this.account = account;
        this.quota = quota;
        this.scheduler = scheduler;
        this.bucket = new TokenBucket(bytesPerSecond, quota.kind().burst(), scheduler::nanoTime);
        this.checkedNanos = scheduler.nanoTime();
    }

    public synchronized long bytesPerSecond() {
        return unlimited ? Long.MAX_VALUE : bucket.bytesPerSecond();
    }

    /** Charges a request and returns true if it may start now. Otherwise it has to {@link #enqueue} or give up. */
    public synchronized boolean tryAcquire(long bytes) {
        if (isActive() || isInDebt()) {
            return false;
        }
        charge(bytes);
        return true;
    }

    /** Returns how long a request would wait if it were enqueued now. */
    public synchronized long expectedWaitMillis() {
        return unlimited ? 0 : TimeUnit.NANOSECONDS.toMillis(bucket.nanosUntilTokensAfter(queuedBytes));
    }

    /**
     * Adds a request to the queue.
     *
     * @throws ApiException QUOTA_EXCEEDED if there is no memory for it
     */
    public synchronized void enqueue(Waiter waiter) {
        if (!tryReserve(waiter.heapBytes())) {
            throw exceeded();
        }
        queuedBytes += waiter.bytes();
        queuedHeapBytes += waiter.heapBytes();
        queue.add(new Entry(waiter, scheduler.nanoTime()));
        if (queue.size() == 1) {
            setTimer();
        }
    }

    /**
     * Replaces the estimate for a read with its actual size.
     *
     * @param prepaidBytes what the read was charged when it was admitted
     * @return false if other reads have used up the quota in the meantime; the caller must then drop the records
     */
    public synchronized boolean settle(long prepaidBytes, long actualBytes) {
        bucket.refund(prepaidBytes);
        boolean allowed = actualBytes <= prepaidBytes || !isInDebt();
        if (allowed) {
            charge(actualBytes);
        }
        if (prepaidBytes > 0) {
            setTimer();
        }
        return allowed;
    }

    /** Takes back the charge for a request that had no effect. */
    public void refund(long bytes) {
        var _ = settle(bytes, 0);
    }

    /** Returns the error for a request that cannot wait. */
    public synchronized ApiException exceeded() {
        // The upper bound lets a rejected client notice a raised quota.
        long retryMillis = Backoff.ADMISSION.boundMillis(expectedWaitMillis());
        return new RequestError.QuotaExceeded(quota.kind().displayName(), bucket.bytesPerSecond(), retryMillis)
                .asException();
    }

    /** Returns whether a request is waiting or being started. */
    synchronized boolean isActive() {
        return admitting || !queue.isEmpty();
    }

    /** Records a use, and applies the current limit. */
    synchronized void touch() {
        usedSinceIdleCheck = true;
        applyLimit();
    }

    /** Returns whether this was unused since the previous call, and does not differ from a new instance. */
    synchronized boolean checkIdle() {
        applyLimit();
        boolean idle = !usedSinceIdleCheck && !isActive() && (unlimited || bucket.isFull());
        usedSinceIdleCheck = false;
        return idle;
    }

    private void applyLimit() {
        long limit = quota.limitOf(entity);
        if (limit != RateLimit.UNLIMITED) {
            bucket.setRate(limit);
        } else if (!unlimited) {
            bucket.clearDebt();
        }
        unlimited = limit == RateLimit.UNLIMITED;
    }

    private boolean isInDebt() {
        return !unlimited && !bucket.hasTokens();
    }

    /** Charges bytes even if the bucket is in debt. */
    public synchronized void charge(long bytes) {
        bucket.charge(unlimited ? 0 : bytes);
    }

    private void setTimer() {
        if (admitting || timerIsImmediate || queue.isEmpty()) {
            return;
        }
        long waitNanos = unlimited ? 0 : bucket.nanosUntilTokensAfter(0);
        long untilCheckNanos = checkedNanos + CHECK_INTERVAL_NANOS - scheduler.nanoTime();
        long id = ++timerId;
        timerIsImmediate = waitNanos == 0 || untilCheckNanos <= 0;
        new Tenant(creator.toString())
                .run(() -> scheduler.schedule(
                        timerIsImmediate ? 0 : Math.max(TIMER_NANOS_MIN, Math.min(waitNanos, untilCheckNanos)),
                        () -> onTimer(id)));
    }

    private void onTimer(long id) {
        List<Entry> expired;
        synchronized (this) {
            if (id != timerId) {
                return;
            }
            timerIsImmediate = false;
            admitting = true;
            applyLimit();
            expired = removeExpired();
        }
        try {
            expired.forEach(entry -> endWait(entry, false));
            for (int i = 0; i < ADMISSIONS_PER_TASK; i++) {
                Runnable next = takeNext();
                if (next == null) {
                    break;
                }
                next.run();
            }
        } finally {
            synchronized (this) {
                admitting = false;
                setTimer();
            }
        }
    }

    private List<Entry> removeExpired() {
        List<Entry> expired = new ArrayList<>();
        long now = scheduler.nanoTime();
        if (now - checkedNanos >= CHECK_INTERVAL_NANOS) {
            checkedNanos = now;
            queue.removeIf(entry -> hasExpired(entry, now) && expired.add(entry));
            expired.forEach(this::release);
        }
        return expired;
    }

    /** Removes the first request if its wait is over, and returns the action that continues it. */
    private synchronized @Nullable Runnable takeNext() {
        if (queue.isEmpty() || isInDebt()) {
            return null;
        }
        Entry entry = queue.remove();
        release(entry);
        boolean admitted = !hasExpired(entry, scheduler.nanoTime());
        charge(admitted ? entry.waiter().bytes() : 0);
        return () -> endWait(entry, admitted);
    }

    private boolean hasExpired(Entry entry, long nowNanos) {
        return TimeUnit.NANOSECONDS.toMillis(nowNanos - entry.sinceNanos())
                        > entry.waiter().waitMillisMax()
                || entry.waiter().cancelled().getAsBoolean()
                || quota.isStopped();
    }

    /** A principal can have a queue for each client id, so each queue gets a fair share of the principal's memory. */
    private boolean tryReserve(long heapBytes) {
        InFlightKind memory = quota.memory();
        long shareBytes = MemoryPool.fairShare(queuedHeapBytes + memory.available(account), 0);
        boolean isFair = queuedHeapBytes == 0 || queuedHeapBytes + heapBytes <= shareBytes;
        return heapBytes == 0 || (isFair && memory.tryAdmit(account, heapBytes));
    }

    private void release(Entry entry) {
        queuedBytes -= entry.waiter().bytes();
        queuedHeapBytes -= entry.waiter().heapBytes();
        quota.memory().add(account, -entry.waiter().heapBytes());
    }

    private void endWait(Entry entry, boolean admitted) {
        long waitedNanos = scheduler.nanoTime() - entry.sinceNanos();
        quota.recordDelay(waitedNanos);
        entry.waiter().turn().complete(new Turn(admitted, (int)
                Math.max(1, TimeUnit.NANOSECONDS.toMillis(waitedNanos))));
    }
}
