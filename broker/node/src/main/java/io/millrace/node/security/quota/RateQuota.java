package io.millrace.node.security.quota;

import io.millrace.common.dispatch.Tenant;
import io.millrace.common.memory.InFlightKind;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Quota;
import io.millrace.protocol.security.QuotaEntity;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One kind of rate of all clients. The clients that share a quota share a {@link Throttle}, which exists only while it
 * has a limit and is active or in debt. The methods without a client id use the empty one. Thread-safe.
 *
 * <p>Under a quota for the default client id, a client gets a new throttle for each id that it invents. A principal may
 * therefore create such a throttle only within its fair share of them. Its further ids share one throttle.
 */
public final class RateQuota {
    /** The limit on the throttles that do not count for {@link #CLIENT_IDS_MAX}. */
    static final int PRINCIPALS_MAX = 50_000;
    /** The limit on the throttles that exist because of a quota for the default client id. */
    static final int CLIENT_IDS_MAX = 20_000;

    /** The approximate heap size of a throttle with its client id and its timer. */
    private static final int THROTTLE_BYTES = 1 << 10;

    static final long IDLE_CHECK_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final RateLimit kind;
    private final Supplier<? extends Map<QuotaEntity, Quota>> configured;
    private final InFlightKind memory;
    private final Function<Principal, Owner> owners;
    private final QuotaScheduler scheduler;
    private final LongConsumer onDelay;
    private final ConcurrentMap<QuotaEntity, Throttle> throttles = new ConcurrentHashMap<>();
    final Capacity clientIds = new Capacity("quota_client_ids", () -> CLIENT_IDS_MAX, THROTTLE_BYTES);
    private volatile boolean stopped;

    RateQuota(
            RateLimit kind,
            Supplier<? extends Map<QuotaEntity, Quota>> configured,
            InFlightKind memory,
            Function<Principal, Owner> owners,
            QuotaScheduler scheduler,
            LongConsumer onDelay) {
        this.kind = kind;
        this.configured = configured;
        this.memory = memory;
        this.owners = owners;
        this.scheduler = scheduler;
        this.onDelay = onDelay;
    }

    /** Returns the throttle of a principal's requests without a client id. See {@link #of(Principal, String)}. */
    public @Nullable Throttle of(Principal principal) {
        return of(principal, "");
    }

    /**
     * Returns the client's throttle, or null if its requests need none. That case takes no lock.
     *
     * @throws io.millrace.errors.ApiException OVERLOADED if too many principals have a throttle
     */
    public @Nullable Throttle of(Principal principal, String clientId) {
        Map<QuotaEntity, Quota> quotas = configured.get();
        if (quotas.isEmpty() && throttles.isEmpty()) {
            return null;
        }
        // An id can have 32 KiB. The extra character keeps a longer id from matching a quota that names its prefix.
        String id = clientId.substring(0, Math.min(clientId.length(), Principal.NAME_LENGTH_MAX + 1));
        QuotaEntity client = new QuotaEntity(principal.toString(), id);
        QuotaEntity rule = kind.ruleFor(client, quotas);
        QuotaEntity bucket = rule == null ? QuotaEntity.of(principal) : client.sharingUnder(rule);
        boolean counted = rule != null && rule.clientId().equals(QuotaEntity.DEFAULT_CLIENT_ID);
        if (counted && !throttles.containsKey(bucket) && clientIds.available(Owner.of(principal, false)) == 0) {
            return of(new QuotaEntity(client.principal(), QuotaEntity.DEFAULT_CLIENT_ID), principal, false);
        }
        return rule == null && !throttles.containsKey(bucket) ? null : of(bucket, principal, counted);
    }

    private @Nullable Throttle of(QuotaEntity bucket, Principal creator, boolean counted) {
        long limit = limitOf(bucket);
        return throttles.compute(bucket, (key, existing) -> {
            Throttle throttle =
                    existing == null && limit != RateLimit.UNLIMITED ? create(key, limit, creator, counted) : existing;
            if (throttle != null && (limit != RateLimit.UNLIMITED || throttle.isActive())) {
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
        return acquire(of(principal), bytes, waitMillisMax);
    }

    /** Like {@link #acquire(Principal, long, long)}, but fails with QUOTA_EXCEEDED if the bytes were not charged. */
    public CompletionStage<Void> await(Principal principal, String clientId, long bytes, long waitMillisMax) {
        Throttle throttle = bytes == 0 ? null : of(principal, clientId);
        return acquire(throttle, bytes, waitMillisMax).thenAccept(charged -> {
            if (throttle != null && !charged) {
                throw throttle.exceeded();
            }
        });
    }

    private static CompletionStage<Boolean> acquire(@Nullable Throttle throttle, long bytes, long waitMillisMax) {
        if (throttle == null || throttle.tryAcquire(bytes)) {
            return CompletableFuture.completedFuture(true);
        }
        CompletableFuture<Throttle.Turn> turn = new CompletableFuture<>();
        throttle.enqueue(new Throttle.Waiter(bytes, 0, waitMillisMax, () -> false, turn));
        return turn.thenApply(Throttle.Turn::admitted);
    }

    /** Returns the principal's limit, or {@link Long#MAX_VALUE} if it has none. */
    public long bytesPerSecond(Principal principal) {
        long limit = limitOf(QuotaEntity.of(principal));
        return limit == RateLimit.UNLIMITED ? Long.MAX_VALUE : limit;
    }

    private Throttle create(QuotaEntity bucket, long limit, Principal creator, boolean counted) {
        if (counted) {
            countClientIds(creator, 1);
        } else if (throttles.size() - clientIds.used() >= PRINCIPALS_MAX) {
            throw new RequestError.Overloaded(PRINCIPALS_MAX + " principals with a quota are active on this broker", 0)
                    .asException();
        }
        Throttle throttle = new Throttle(bucket, creator, owners.apply(creator).account(), limit, this, scheduler);
        // As a task of the client, each check would be charged as request time, and would keep that throttle in use.
        Tenant.BROKER.run(() -> scheduleIdleCheck(bucket, throttle, () -> countClientIds(creator, counted ? -1 : 0)));
        return throttle;
    }

    private void countClientIds(Principal creator, int change) {
        clientIds.add(Owner.of(creator, false), change);
    }

    private void scheduleIdleCheck(QuotaEntity bucket, Throttle throttle, Runnable onRemoved) {
        scheduler.schedule(IDLE_CHECK_NANOS, () -> {
            Throttle remaining = throttles.computeIfPresent(
                    bucket, (key, current) -> current.equals(throttle) && current.checkIdle() ? null : current);
            if (throttle.equals(remaining) && !stopped) {
                scheduleIdleCheck(bucket, throttle, onRemoved);
            } else {
                onRemoved.run();
            }
        });
    }

    int throttleCount() {
        return throttles.size();
    }

    RateLimit kind() {
        return kind;
    }

    long limitOf(QuotaEntity bucket) {
        return kind.ofBucket(bucket, configured.get());
    }

    InFlightKind memory() {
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
