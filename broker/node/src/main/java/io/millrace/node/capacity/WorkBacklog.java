package io.millrace.node.capacity;

import io.millrace.common.dispatch.Tenant;
import io.millrace.errors.ApiError;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * The limit on the work that waits for a pool of threads. Each tenant has a fair share. Only a tenant's sole task may
 * exceed it, so that a task of any size can start. Thread-safe.
 */
public final class WorkBacklog {
    private final Capacity capacity;

    /** @param name the metric label */
    public WorkBacklog(String name, long limit) {
        this.capacity = new Capacity(name, limit);
    }

    /** Counts a task, if its tenant may start it. */
    public synchronized boolean tryAdd(Tenant tenant, long amount) {
        long available = available(tenant);
        boolean allowed = available > 0 && (amount <= available || capacity.heldBy(ownerOf(tenant)) == 0);
        if (allowed) {
            capacity.add(ownerOf(tenant), amount);
        }
        return allowed;
    }

    /** Returns what is left of a tenant's share. */
    public long available(Tenant tenant) {
        return capacity.available(ownerOf(tenant));
    }

    public void remove(Tenant tenant, long amount) {
        capacity.add(ownerOf(tenant), -amount);
    }

    /** Counts an operation of the current tenant until it completes. Above the share, it fails without starting. */
    public <T> CompletionStage<T> track(long amount, ApiError full, Supplier<CompletionStage<T>> operation) {
        Tenant tenant = Tenant.current();
        if (!tryAdd(tenant, amount)) {
            return CompletableFuture.failedFuture(full.asException());
        }
        try {
            return operation.get().whenComplete((result, thrown) -> remove(tenant, amount));
        } catch (RuntimeException e) {
            remove(tenant, amount);
            throw e;
        }
    }

    public long limit() {
        return capacity.limit();
    }

    public CapacityUsage usage() {
        return capacity.usage();
    }

    private static Owner ownerOf(Tenant tenant) {
        return new Owner(tenant.name(), false);
    }
}
