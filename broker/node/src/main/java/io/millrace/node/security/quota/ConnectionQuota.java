package io.millrace.node.security.quota;

import io.millrace.common.pacing.Backoff;
import io.millrace.errors.RequestError;
import io.millrace.protocol.security.Principal;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.ToIntFunction;

/**
 * The connections of each principal. A connection counts for a principal from its first authentication as that
 * principal until it closes. If a limit is lowered, the newest connections above it are closed. Thread-safe.
 */
public final class ConnectionQuota {
    static final long CHECK_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);
    /** A gRPC connection can authenticate each call differently. */
    static final int PRINCIPALS_PER_CONNECTION_MAX = 1_024;

    private final ToIntFunction<Principal> limits;
    private final QuotaScheduler scheduler;
    private final Runnable onRejected;
    /** The connections of each principal that has any, oldest first. */
    private final Map<Principal, Set<Lease>> leases = new HashMap<>();

    private boolean checkScheduled;

    ConnectionQuota(ToIntFunction<Principal> limits, QuotaScheduler scheduler, Runnable onRejected) {
        this.limits = limits;
        this.scheduler = scheduler;
        this.onRejected = onRejected;
    }

    /**
     * Starts to track a connection. The caller must close the lease when the connection closes.
     *
     * @param disconnect closes the connection because a limit was lowered; called on any thread
     */
    public Lease open(Runnable disconnect) {
        return new Lease(disconnect);
    }

    synchronized int principalCount() {
        return leases.size();
    }

    private void scheduleCheck() {
        if (!checkScheduled && !leases.isEmpty()) {
            checkScheduled = true;
            scheduler.schedule(CHECK_INTERVAL_NANOS, this::closeExcess);
        }
    }

    private void closeExcess() {
        List<Lease> excess = new ArrayList<>();
        synchronized (this) {
            checkScheduled = false;
            scheduleCheck(); // First, so that an exception below cannot end the checks.
            for (Principal principal : List.copyOf(leases.keySet())) {
                Set<Lease> held = leases.getOrDefault(principal, Set.of());
                int limit = limits.applyAsInt(principal);
                if (held.size() > limit) {
                    List<Lease> newest = held.stream().skip(limit).toList();
                    newest.forEach(Lease::close);
                    excess.addAll(newest);
                }
            }
        }
        excess.forEach(lease -> lease.disconnect.run());
    }

    /** The share of one connection in the quotas of its principals. */
    public final class Lease implements AutoCloseable {
        private final Runnable disconnect;
        private final Set<Principal> principals = ConcurrentHashMap.newKeySet(1);
        private boolean closed;

        private Lease(Runnable disconnect) {
            this.disconnect = disconnect;
        }

        /**
         * Counts the connection for a principal that has authenticated on it. Repeated calls take no lock.
         *
         * @throws io.millrace.errors.ApiException QUOTA_EXCEEDED if the principal may have no more connections
         */
        public void admit(Principal principal) {
            if (principals.contains(principal)) {
                return;
            }
            synchronized (ConnectionQuota.this) {
                if (closed || principals.contains(principal)) {
                    return;
                }
                int limit = limits.applyAsInt(principal);
                if (leases.getOrDefault(principal, Set.of()).size() >= limit) {
                    onRejected.run();
                    throw new RequestError.QuotaExceeded("connections", limit, Backoff.FAULT.delayMillis())
                            .asException();
                }
                if (principals.size() >= PRINCIPALS_PER_CONNECTION_MAX) {
                    throw new RequestError.Overloaded(
                                    principals.size() + " principals use this connection; open another one", 0)
                            .asException();
                }
                principals.add(principal);
                leases.computeIfAbsent(principal, key -> new LinkedHashSet<>()).add(this);
                scheduleCheck();
            }
        }

        /** Stops counting the connection. Idempotent. */
        @Override
        public void close() {
            synchronized (ConnectionQuota.this) {
                closed = true;
                for (Principal principal : principals) {
                    leases.computeIfPresent(
                            principal, (key, held) -> held.remove(this) && held.isEmpty() ? null : held);
                }
            }
        }
    }
}
