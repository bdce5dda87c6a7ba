package io.millrace.coordinator.transfer;

import io.millrace.common.dispatch.FairExecutor;
import io.millrace.common.dispatch.Tenant;
import io.millrace.node.capacity.CapacityUsage;
import io.millrace.node.capacity.WorkBacklog;
import io.millrace.node.error.RequestError;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/** The threads that encode or decode records, with a limit on the bytes in progress. Idle threads end. Thread-safe. */
final class TransferPool {
    private static final int THREADS = 4;

    private final String name;
    private final Executor threads;
    private final WorkBacklog bytesInProgress;

    TransferPool(String name, long bytesMax) {
        this.name = name;
        this.threads = new FairExecutor(name, THREADS);
        this.bytesInProgress = new WorkBacklog(name.replace('-', '_') + "_bytes", bytesMax);
    }

    /** Starts a task of the current tenant that holds no records yet. It runs after the tenant's earlier tasks. */
    <T> CompletionStage<T> submit(Supplier<CompletionStage<T>> task) {
        return CompletableFuture.supplyAsync(task, threads).thenCompose(stage -> stage);
    }

    /** Starts a task of the current tenant, and charges the bytes until its stage completes. Fails with OVERLOADED. */
    <T> CompletionStage<T> submit(long bytes, Supplier<CompletionStage<T>> task) {
        return trySubmit(bytes, task).orElseGet(this::overloaded);
    }

    /** Like {@link #submit(long, Supplier)}, but returns empty if the tenant has used up its share. */
    <T> Optional<CompletionStage<T>> trySubmit(long bytes, Supplier<CompletionStage<T>> task) {
        Tenant tenant = Tenant.current();
        // One batch can be larger than the whole pool. Charge at most half of the pool, so that other tenants can
        // continue.
        long charged = Math.min(bytes, bytesInProgress.limit() / 2);
        return bytesInProgress.tryAdd(tenant, charged)
                ? Optional.of(submit(task).whenComplete((result, thrown) -> bytesInProgress.remove(tenant, charged)))
                : Optional.empty();
    }

    <T> CompletionStage<T> overloaded() {
        return CompletableFuture.failedFuture(
                new RequestError.Overloaded("the memory of the " + name + " is full", bytesInProgress.limit())
                        .asException());
    }

    CapacityUsage usage() {
        return bytesInProgress.usage();
    }
}
