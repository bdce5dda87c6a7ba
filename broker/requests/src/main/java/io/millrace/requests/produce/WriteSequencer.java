package io.millrace.requests.produce;

import io.millrace.common.dispatch.Tenant;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;

/**
 * The order of one call's writes. While a write waits for schemas or memory, the later writes to its topic wait behind it. If the
 * registry is unavailable, they fail with it, so that they do not overtake its retry. Writes are submitted
 * sequentially, and continue on any thread.
 */
final class WriteSequencer {
    /** The steps of one write. */
    interface Write<V, R> {
        CompletableFuture<V> validate();

        /** Reserves memory for a wait, and returns the action that releases it. */
        Runnable hold();

        /** Throws if the write must not continue after a wait. */
        void checkAfterWait();

        CompletionStage<R> send(V validated);
    }

    /** For each topic, the stage that completes when its last waiting write has been sent or refused. */
    private final Map<String, CompletableFuture<Void>> tails = new ConcurrentHashMap<>();

    <V, R> CompletionStage<R> submit(String topic, Write<V, R> write, Executor threads) {
        CompletableFuture<Void> previous = tails.get(topic);
        if (previous == null) {
            CompletableFuture<V> validated = write.validate();
            return validated.isDone()
                    ? validated.thenCompose(write::send)
                    : enqueue(topic, write, write.hold(), validated, threads);
        }
        Runnable release = write.hold();
        CompletableFuture<V> validated = previous.thenComposeAsync(
                done -> {
                    write.checkAfterWait();
                    return write.validate();
                },
                Tenant.current().on(threads));
        return enqueue(topic, write, release, validated, threads);
    }

    private <V, R> CompletionStage<R> enqueue(
            String topic, Write<V, R> write, Runnable release, CompletableFuture<V> validated, Executor threads) {
        CompletableFuture<Void> turn = new CompletableFuture<>();
        tails.put(topic, turn);
        // A new task for each write keeps a failure from recursing through the queue.
        return validated
                .whenCompleteAsync(
                        (valid, thrown) -> release.run(), Tenant.current().on(threads))
                .thenApply(valid -> {
                    write.checkAfterWait();
                    return write.send(valid);
                })
                .whenComplete((sent, thrown) -> {
                    tails.remove(topic, turn);
                    if (thrown != null
                            && ApiException.unwrap(thrown) instanceof ApiException known
                            && known.error() instanceof RequestError.CoordinatorUnavailable) {
                        turn.completeExceptionally(known);
                    } else {
                        turn.complete(null);
                    }
                })
                .thenCompose(response -> response);
    }
}
