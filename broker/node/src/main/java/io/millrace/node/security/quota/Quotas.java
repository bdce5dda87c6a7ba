package io.millrace.node.security.quota;

import io.millrace.common.memory.InFlightKind;
import io.millrace.common.memory.MemoryPool;
import io.millrace.errors.ApiException;
import io.millrace.node.capacity.CapacityUsage;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Quota;
import io.millrace.protocol.security.QuotaEntity;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The quotas of this broker. Each limit of a client comes from the first quota in {@link QuotaEntity#precedence} that
 * has it. Thread-safe.
 */
public final class Quotas {
    /** The longest pause for request time. Kafka limits it to one quota window. */
    private static final long REQUEST_PAUSE_MILLIS_MAX = 1_000;
    /** A paused client still gets a request per second, so its debt could grow forever. Kafka forgets it after this. */
    private static final long REQUEST_DEBT_MILLIS_MAX = 11_000;

    private final Supplier<? extends Map<QuotaEntity, Quota>> configured;
    private final Predicate<Principal> isSuperUser;
    private final InFlightKind memory;
    private final RateQuota produce;
    private final RateQuota fetch;
    private final RateQuota requestTime;
    private final RateQuota mutations;
    private final ConnectionQuota connections;
    private final StorageQuota storage;

    /**
     * Creates the quotas.
     *
     * @param configured supplies the current quotas; read for each request
     * @param isSuperUser selects the principals that are exempt from the default connection and storage limits
     * @param inFlight the pool for the requests that wait
     */
    public Quotas(
            Supplier<? extends Map<QuotaEntity, Quota>> configured,
            Predicate<Principal> isSuperUser,
            MemoryPool inFlight,
            QuotaScheduler scheduler,
            QuotaMetrics metrics) {
        this.configured = configured;
        this.isSuperUser = isSuperUser;
        this.memory = new InFlightKind(inFlight, "quota_wait_bytes");
        this.produce = new RateQuota(
                RateLimit.PRODUCE_BYTES_PER_SECOND,
                configured,
                memory,
                this::owner,
                scheduler,
                metrics.produceDelayed());
        this.fetch = new RateQuota(
                RateLimit.FETCH_BYTES_PER_SECOND, configured, memory, this::owner, scheduler, metrics.fetchDelayed());
        this.requestTime = new RateQuota(
                RateLimit.REQUEST_PERCENTAGE, configured, memory, this::owner, scheduler, metrics.requestDelayed());
        this.mutations = new RateQuota(
                RateLimit.CONTROLLER_MUTATION_RATE,
                configured,
                memory,
                this::owner,
                scheduler,
                metrics.mutationDelayed());
        this.connections = new ConnectionQuota(this::connectionsOf, scheduler, metrics.connectionRejected());
        this.storage = new StorageQuota(configured, isSuperUser);
    }

    /** Charges a pool for the throttles of the client ids that clients invent. */
    public void chargeClientIdsTo(MemoryPool pool) {
        List.of(produce, fetch, requestTime, mutations).forEach(rate -> rate.clientIds.join(pool));
    }

    /** Returns whether no quota is configured. */
    public boolean isEmpty() {
        return configured.get().isEmpty();
    }

    public RateQuota produce() {
        return produce;
    }

    public RateQuota fetch() {
        return fetch;
    }

    /** Charges the thread time of work that is done (KIP-124). Never throws. */
    public void chargeRequestTime(Principal principal, String clientId, long nanos) {
        Throttle throttle = requestThrottle(principal, clientId);
        if (throttle != null) {
            double allowedSeconds = (REQUEST_DEBT_MILLIS_MAX - throttle.expectedWaitMillis()) / 1e3;
            throttle.charge(Math.min(nanos, (long) (allowedSeconds * throttle.bytesPerSecond())));
        }
    }

    /** Returns how long the client's next request must wait for its request time, and counts that. Never throws. */
    public long requestPauseMillis(Principal principal, String clientId) {
        Throttle throttle = requestThrottle(principal, clientId);
        return throttle == null
                ? 0
                : counted(requestTime, Math.min(REQUEST_PAUSE_MILLIS_MAX, throttle.expectedWaitMillis()));
    }

    private @Nullable Throttle requestThrottle(Principal principal, String clientId) {
        try {
            return requestTime.of(principal, clientId);
        } catch (ApiException tooManyPrincipals) {
            return null; // This quota never fails a request.
        }
    }

    /**
     * Charges partitions that are about to be created or deleted (KIP-599). A negative number refunds them.
     *
     * @param strict whether to charge nothing if the quota is used up
     * @return the milliseconds that the client must wait; if strict, 0 exactly if the partitions were charged
     */
    public long chargePartitions(Principal principal, String clientId, int partitions, boolean strict) {
        Throttle throttle = mutations.of(principal, clientId);
        long units = partitions * RateLimit.UNITS_PER_PARTITION;
        if (throttle == null) {
            return 0;
        } else if (partitions <= 0) {
            throttle.refund(-units);
            return 0;
        } else if (strict) {
            return throttle.tryAcquire(units) ? 0 : counted(mutations, Math.max(1, throttle.expectedWaitMillis()));
        }
        throttle.charge(units);
        return counted(mutations, throttle.expectedWaitMillis());
    }

    private static long counted(RateQuota quota, long delayMillis) {
        if (delayMillis > 0) {
            quota.recordDelay(TimeUnit.MILLISECONDS.toNanos(delayMillis));
        }
        return delayMillis;
    }

    public ConnectionQuota connections() {
        return connections;
    }

    public StorageQuota storage() {
        return storage;
    }

    public Owner owner(Principal principal) {
        return Owner.of(principal, isSuperUser.test(principal));
    }

    /** Returns the memory that waiting requests hold. */
    public CapacityUsage delayed() {
        return CapacityUsage.of(memory.kind());
    }

    /** Makes all waits expire, so that their clients get a definite response before the broker stops. */
    public void stop() {
        produce.stop();
        fetch.stop();
        requestTime.stop();
        mutations.stop();
    }

    private int connectionsOf(Principal principal) {
        Map<QuotaEntity, Quota> quotas = configured.get();
        return quotas.getOrDefault(QuotaEntity.of(principal), Quota.NONE)
                .connections()
                .orElseGet(() -> {
                    Quota fallback = quotas.getOrDefault(QuotaEntity.of(Principal.ANY_USER), Quota.NONE);
                    return fallback.connections().isEmpty() || isSuperUser.test(principal)
                            ? Integer.MAX_VALUE
                            : fallback.connections().getAsInt();
                });
    }
}
