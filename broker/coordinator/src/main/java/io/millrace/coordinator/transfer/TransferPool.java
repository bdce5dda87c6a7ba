package io.millrace.coordinator.transfer;

import io.millrace.common.dispatch.FairExecutor;
import io.millrace.common.dispatch.Tenant;
import io.millrace.node.capacity.CapacityUsage;
import io.millrace.node.capacity.WorkBacklog;
import io.millrace.node.error.RequestError;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/** The threads that encode or decode records, with a limit on the bytes in progress. Idle threads end. Thread-safe. */
final class TransferPool {
    private static final int THREADS = 4;
    private static final long BYTES_MAX = 32 << 20;

    private final String name;
    private final Executor threads;
    private final WorkBacklog bytesInProgress;

    TransferPool(String name) {
        this.name = name;
        this.threads = new FairExecutor(name, THREADS);
        this.bytesInProgress = new WorkBacklog(name.replace('-', '_') + "_bytes", BYTES_MAX);
    }

    /** Starts a task of the current tenant, and charges the bytes until its stage completes. Fails with OVERLOADED. */
    <T> CompletionStage<T> submit(long bytes, Supplier<CompletionStage<T>> task) {
        Tenant tenant = Tenant.current();
        if (!bytesInProgress.tryAdd(tenant, bytes)) {
            return CompletableFuture.failedFuture(
                    new RequestError.Overloaded("the memory of the " + name + " is full", BYTES_MAX).asException());
        }
        return CompletableFuture.supplyAsync(task, threads)
                .thenCompose(stage -> stage)
                .whenComplete((result, thrown) -> bytesInProgress.remove(tenant, bytes));
    }

    CapacityUsage usage() {
        return bytesInProgress.usage();
    }
}
