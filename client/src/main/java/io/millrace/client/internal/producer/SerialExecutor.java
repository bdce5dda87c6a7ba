package io.millrace.client.internal.producer;

import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * An executor that runs tasks from a supplier one at a time, on whichever thread calls {@link #run} first. Concurrent
 * callers return immediately and leave the work to that thread. It loops instead of recursing, because a task may
 * trigger the next one.
 */
final class SerialExecutor {
    private final Object lock;
    private final Supplier<@Nullable Runnable> next;
    private boolean running;

    /**
     * Creates an idle executor.
     *
     * @param lock guards the state from which tasks are derived; not held while a task runs
     * @param next returns the next task, or null if there is none; called with the lock held
     */
    SerialExecutor(Object lock, Supplier<@Nullable Runnable> next) {
        this.lock = lock;
        this.next = next;
    }

    /** Runs tasks until none is left. Must not be called with the lock held. */
    void run() {
        for (Runnable task = take(false); task != null; task = take(true)) {
            try {
                task.run();
            } catch (RuntimeException | Error e) {
                stop(); // let another thread continue
                throw e;
            }
        }
    }

    private void stop() {
        synchronized (lock) {
            running = false;
        }
    }

    private @Nullable Runnable take(boolean inLoop) {
        synchronized (lock) {
            if (running && !inLoop) {
                return null;
            }
            running = false; // let another thread continue if the supplier throws
            Runnable task = next.get();
            running = task != null;
            return task;
        }
    }
}
