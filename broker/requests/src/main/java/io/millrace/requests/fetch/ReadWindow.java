package io.millrace.requests.fetch;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/**
 * The reads of one request, which may name any number of partitions. They start in order, a few at a time, and share a
 * byte budget. A read finds at least one batch, which may exceed its limit. {@link ReadMemory} decides whether to keep
 * it. Thread-safe.
 */
final class ReadWindow {
    static final int IN_FLIGHT_MAX = 16;

    /** One read. */
    @FunctionalInterface
    interface Read<T> {
        /** Starts the read. Its limit is 0 if the budget is used up. */
        CompletionStage<T> start(int maxBytes);
    }

    private record Queued(int maxBytes, IntConsumer start) {}

    private final Queue<Queued> queue = new ArrayDeque<>();

    /** The budget, minus the bytes that were read and the limits of the reads in flight. */
    private long freeBytes;

    private int inFlight;

    /** Whether a thread is starting reads. This keeps their order, and avoids recursion if they complete at once. */
    private boolean starting;

    ReadWindow(int budgetBytes) {
        this.freeBytes = budgetBytes;
    }

    /** Queues a read that does not use the budget. */
    <T> CompletionStage<T> submit(Supplier<CompletionStage<T>> read) {
        return submit(0, maxBytes -> read.get(), result -> 0);
    }

    /** Queues a read. The stage fails if the read throws. */
    <T> CompletionStage<T> submit(int maxBytes, Read<T> read, ToIntFunction<T> sizeBytes) {
        CompletableFuture<Integer> turn = new CompletableFuture<>();
        CompletionStage<T> result = turn.thenCompose(read::start).whenComplete((value, thrown) -> {
            synchronized (this) {
                inFlight--;
                freeBytes += turn.join() - (thrown == null ? sizeBytes.applyAsInt(value) : 0);
            }
            startReads();
        });
        synchronized (this) {
            queue.add(new Queued(maxBytes, turn::complete));
        }
        startReads();
        return result;
    }

    private void startReads() {
        synchronized (this) {
            if (starting) {
                return;
            }
            starting = true;
        }
        for (Runnable next = takeNext(); next != null; next = takeNext()) {
            next.run();
        }
    }

    private synchronized @Nullable Runnable takeNext() {
        Queued next = queue.peek();
        // A read in flight may return a part of its limit to the budget.
        if (next == null || inFlight >= IN_FLIGHT_MAX || (inFlight > 0 && next.maxBytes() > Math.max(0, freeBytes))) {
            starting = false;
            return null;
        }
        queue.remove();
        int granted = (int) Math.max(0, Math.min(next.maxBytes(), freeBytes));
        inFlight++;
        freeBytes -= granted;
        return () -> next.start().accept(granted);
    }
}
