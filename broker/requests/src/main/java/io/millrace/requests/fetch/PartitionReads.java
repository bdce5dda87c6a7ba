package io.millrace.requests.fetch;

import io.millrace.errors.ApiException;
import io.millrace.node.routing.PartitionCall;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.replica.api.ReadMode;
import io.millrace.protocol.PartitionKey;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * The reads of one attempt of a multi-partition fetch of {@link FetchApi}. Guarded by its {@link MultiPartitionFetch}.
 */
final class PartitionReads implements MultiPartitionFetch.Sender {
    private final ReadContext context;
    private final LocalLeaders localLeaders;
    private final ReadMemory memory;
    private final int budgetBytes;
    private final ReadMode mode;
    private final long waitUntilMillis;
    private final long deadlineMillis;
    private final Set<PartitionKey> downloading = new HashSet<>();

    PartitionReads(
            ReadContext context,
            LocalLeaders localLeaders,
            ReadMemory memory,
            int budgetBytes,
            ReadMode mode,
            long waitUntilMillis,
            long deadlineMillis) {
        this.context = context;
        this.localLeaders = localLeaders;
        this.memory = memory;
        this.budgetBytes = budgetBytes;
        this.mode = mode;
        this.waitUntilMillis = waitUntilMillis;
        this.deadlineMillis = deadlineMillis;
    }

    @Override
    public MultiPartitionFetch.PendingFetch send(
            PartitionTarget target, long offset, int maxBytes, int minBytes, boolean waits) {
        ReadMemory.Gate gate = memory.gate(target.key());
        boolean isDeferred = !gate.isOpen() || !mayDownload(target, offset);
        if (isDeferred && waits) { // One of the other reads ends the wait.
            return new MultiPartitionFetch.PendingFetch(new CompletableFuture<>(), () -> {});
        } else if (isDeferred || budgetBytes == 0) {
            return new MultiPartitionFetch.PendingFetch(
                    context.fetchOffsetsOnly(target, mode, deadlineMillis).thenApply(offsets -> offsets), () -> {});
        }
        var fetch = new PartitionRequest.Fetch(
                offset, Math.min(maxBytes, budgetBytes), minBytes, waits ? waitUntilMillis : 0, mode);
        try {
            PartitionCall call = context.send(target, fetch.through(gate), deadlineMillis);
            return new MultiPartitionFetch.PendingFetch(call.response().thenApply(gate::filter), call::cancel);
        } catch (ApiException e) {
            return new MultiPartitionFetch.PendingFetch(CompletableFuture.failedFuture(e), () -> {});
        }
    }

    /** Each remote read downloads a whole block, however small its share of the response is. */
    private boolean mayDownload(PartitionTarget target, long offset) {
        if (!localLeaders.isRemote(target, offset)) {
            return true;
        } else if (downloading.size() < RemotePrefetches.ACTIVE_MAX) {
            downloading.add(target.key());
        }
        return downloading.contains(target.key());
    }

    @Override
    public boolean isFull() {
        return memory.isFull();
    }

    @Override
    public void onWait() {
        memory.releaseUnused();
    }
}
