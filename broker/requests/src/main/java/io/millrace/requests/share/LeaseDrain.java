package io.millrace.requests.share;

import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The work that a stopping broker must finish so that it keeps no lease: its requests for messages, their reads, and
 * the returns of their leases. Thread-safe.
 */
final class LeaseDrain {
    private record Work(CompletableFuture<Void> ended, Runnable onStop) {}

    private final Set<Work> inFlight = ConcurrentHashMap.newKeySet();
    private volatile boolean isStopping;

    <T> CompletionStage<T> track(CompletionStage<T> work) {
        return track(work, () -> {});
    }

    /**
     * Returns a stage that completes like the work, after it is no longer tracked.
     *
     * @param onStop ends the work early; may be called twice, from any thread
     */
    <T> CompletionStage<T> track(CompletionStage<T> work, Runnable onStop) {
        Work tracked = new Work(new CompletableFuture<>(), onStop);
        inFlight.add(tracked);
        if (isStopping) {
            onStop.run();
        }
        return work.whenComplete((_, _) -> {
            inFlight.remove(tracked);
            tracked.ended().complete(null);
        });
    }

    boolean isStopping() {
        return isStopping;
    }

    void stop() {
        isStopping = true;
        inFlight.forEach(work -> work.onStop().run());
    }

    /** Returns a stage that completes when no work is left, including the work that starts meanwhile. */
    CompletionStage<Void> whenIdle() {
        CompletableFuture<?>[] current = inFlight.stream().map(Work::ended).toArray(CompletableFuture<?>[]::new);
        return current.length == 0
                ? CompletableFuture.completedFuture(null)
                : CompletableFuture.allOf(current).thenCompose(_ -> whenIdle());
    }
}
