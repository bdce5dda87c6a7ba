package io.millrace.node.security.quota;

import io.millrace.node.capacity.Owner;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Quota;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * The quotas of this broker. Each limit of a principal comes from its own quota, or else from the default quota, which
 * applies to each principal separately. Thread-safe.
 */
public final class Quotas {
    private final Supplier<? extends Map<Principal, Quota>> configured;
    private final Predicate<Principal> isSuperUser;
    private final DelayMemory memory;
    private final RateQuota produce;
    private final RateQuota fetch;
    private final ConnectionQuota connections;

    /**
     * Creates the quotas.
     *
     * @param configured supplies the current quotas; read for each request
     * @param isSuperUser selects the principals that are exempt from the default connection limit
     * @param delayedBytesMax supplies the limit on the memory of all waiting requests
     */
    public Quotas(
            Supplier<? extends Map<Principal, Quota>> configured,
            Predicate<Principal> isSuperUser,
            LongSupplier delayedBytesMax,
            QuotaScheduler scheduler,
            QuotaMetrics metrics) {
        this.configured = configured;
        this.isSuperUser = isSuperUser;
        this.memory = new DelayMemory(delayedBytesMax);
        this.produce = new RateQuota(
                "produce_bytes_per_second",
                principal -> rateOf(principal, Quota::produceBytesPerSecond),
                memory,
                scheduler,
                metrics.produceDelayed());
        this.fetch = new RateQuota(
                "fetch_bytes_per_second",
                principal -> rateOf(principal, Quota::fetchBytesPerSecond),
                memory,
                scheduler,
                metrics.fetchDelayed());
        this.connections = new ConnectionQuota(this::connectionsOf, scheduler, metrics.connectionRejected());
    }

    public RateQuota produce() {
        return produce;
    }

    public RateQuota fetch() {
        return fetch;
    }

    public ConnectionQuota connections() {
        return connections;
    }

    public Owner owner(Principal principal) {
        return Owner.of(principal, isSuperUser.test(principal));
    }

    /** Returns the memory that waiting requests hold. */
    public long delayedBytes() {
        return memory.bytes();
    }

    /** Makes all waits expire, so that their clients get a definite response before the broker stops. */
    public void stop() {
        produce.stop();
        fetch.stop();
    }

    private long rateOf(Principal principal, Function<Quota, OptionalLong> limit) {
        Map<Principal, Quota> quotas = configured.get();
        if (quotas.isEmpty()) {
            return RateQuota.UNLIMITED;
        }
        return limit.apply(quotas.getOrDefault(principal, Quota.NONE))
                .orElse(limit.apply(quotas.getOrDefault(Principal.ANY_USER, Quota.NONE))
                        .orElse(RateQuota.UNLIMITED));
    }

    private int connectionsOf(Principal principal) {
        Map<Principal, Quota> quotas = configured.get();
        return quotas.getOrDefault(principal, Quota.NONE).connections().orElseGet(() -> {
            Quota fallback = quotas.getOrDefault(Principal.ANY_USER, Quota.NONE);
            return fallback.connections().isEmpty() || isSuperUser.test(principal)
                    ? Integer.MAX_VALUE
                    : fallback.connections().getAsInt();
        });
    }
}
