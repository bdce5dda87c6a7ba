package io.millrace.raft.journal;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.iq80.leveldb.WriteBatch;
import org.jspecify.annotations.Nullable;

/**
 * Group commit for LevelDB, which lets many writers share one fsync. Writes that arrive while a batch is being flushed
 * go into the next batch, in arrival order. The queue is bounded because each caller waits for its write to complete
 * before it writes again.
 *
 * <p>After a write fails, all later writes fail too, because the state on disk is unknown until the database is
 * reopened.
 */
final class GroupCommit {
    private record PendingWrite(Consumer<WriteBatch> change, CompletableFuture<Void> done) {}

    private final Consumer<Consumer<WriteBatch>> disk;
    private final Executor executor;
    private final ConcurrentLinkedQueue<PendingWrite> queue = new ConcurrentLinkedQueue<>();
    /**
     * The number of pending writes, including those in progress. The thread that increments it from 0 schedules the
     * drain task.
     */
    private final AtomicInteger pendingCount = new AtomicInteger();
    /** Accessed only by the drain task, of which at most one runs at a time. */
    private @Nullable Throwable failure;

    /**
     * Creates the group commit queue.
     *
     * @param disk passes a batch to its argument to be filled, then writes it atomically and fsyncs it; blocks
     * @param executor runs the blocking writes, on one thread at a time
     */
    GroupCommit(Consumer<Consumer<WriteBatch>> disk, Executor executor) {
        this.disk = disk;
        this.executor = executor;
    }

    /**
     * Queues a write.
     *
     * @param change adds the change to a batch, or throws before adding anything; called once, on the writing thread
     * @return a stage that completes when the change is on disk or has failed
     */
    CompletionStage<Void> write(Consumer<WriteBatch> change) {
        CompletableFuture<Void> done = new CompletableFuture<>();
        queue.add(new PendingWrite(change, done));
        if (pendingCount.getAndIncrement() == 0) {
            executor.execute(this::drain);
        }
        return done;
    }

    private void drain() {
        int remaining;
        do {
            List<PendingWrite> group = new ArrayList<>();
            for (PendingWrite next = queue.poll(); next != null; next = queue.poll()) {
                group.add(next);
            }
            write(group);
            remaining = pendingCount.addAndGet(-group.size());
        } while (remaining > 0);
    }

    /** Adds one write to the batch. A change that throws has added nothing, so the other writes are unaffected. */
    private static void add(PendingWrite pending, WriteBatch batch) {
        try {
            pending.change.accept(batch);
        } catch (RuntimeException e) {
            pending.done.completeExceptionally(e);
        }
    }

    private void write(List<PendingWrite> group) {
        Throwable error = failure;
        if (error == null) {
            try {
                disk.accept(batch -> group.forEach(pending -> add(pending, batch)));
            } catch (RuntimeException | Error e) { // otherwise the drain task would never run again
                failure = e;
                error = e;
            }
        }
        for (PendingWrite pending : group) {
            if (error == null) {
                pending.done.complete(null);
            } else {
                pending.done.completeExceptionally(error);
            }
        }
    }
}
