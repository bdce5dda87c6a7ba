package io.millrace.partition.journal;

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
    private record Waiting(Consumer<WriteBatch> change, CompletableFuture<Void> done) {}

    private final Consumer<Consumer<WriteBatch>> disk;
    private final Executor executor;
    private final ConcurrentLinkedQueue<Waiting> queue = new ConcurrentLinkedQueue<>();
    /**
     * The number of pending writes, including those in progress. The thread that increments it from 0 schedules the
     * drain task.
     */
    private final AtomicInteger waiting = new AtomicInteger();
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
        queue.add(new Waiting(change, done));
        if (waiting.getAndIncrement() == 0) {
            executor.execute(this::run);
        }
        return done;
    }

    private void run() {
        int left;
        do {
            List<Waiting> group = new ArrayList<>();
            for (Waiting next = queue.poll(); next != null; next = queue.poll()) {
                group.add(next);
            }
            write(group);
            left = waiting.addAndGet(-group.size());
        } while (left > 0);
    }

    /** Adds one write to the batch. A change that throws has added nothing, so the other writes are unaffected. */
    private static void add(Waiting one, WriteBatch batch) {
        try {
            one.change.accept(batch);
        } catch (RuntimeException e) {
            one.done.completeExceptionally(e);
        }
    }

    private void write(List<Waiting> group) {
        Throwable problem = failure;
        if (problem == null) {
            try {
                disk.accept(batch -> group.forEach(one -> add(one, batch)));
            } catch (RuntimeException | Error e) { // otherwise the drain task would never run again
                failure = e;
                problem = e;
            }
        }
        for (Waiting one : group) {
            if (problem == null) {
                one.done.complete(null);
            } else {
                one.done.completeExceptionally(problem);
            }
        }
    }
}
