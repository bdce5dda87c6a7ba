package io.millrace.common.dispatch;

import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The tasks that a thread runs itself after its current task: first the last non-blocking task it submitted, then the
 * last blocking one. Confined to one thread.
 *
 * <p>Other threads cannot steal these tasks. They are therefore moved to the pool before a task blocks, provided that
 * it blocks through {@code BlockContext}, as Scala and Akka do.
 */
final class LocalTaskSlots {
    /** Holds one task and the executor it was submitted to. */
    private static final class Slot {
        private @Nullable Runnable task;
        private @Nullable HandOffExecutor from;

        void put(Runnable newTask, HandOffExecutor executor) {
            releaseToPool();
            task = newTask;
            from = executor;
        }

        void releaseToPool() {
            Runnable released = task;
            if (released != null && from != null) {
                task = null;
                from.submitToPool(released);
            }
        }
    }

    /** Limit on consecutive local tasks, so that tasks queued in the pool do not starve. */
    private static final int CONSECUTIVE_TASKS_MAX = 32;

    private final Predicate<HandOffExecutor> accepts;
    private final Slot next = new Slot();
    /** A blocking task runs last, so that it does not delay a non-blocking one. */
    private final Slot blockingSlot = new Slot();

    private boolean isBlocked;

    /** @param accepts selects the executors whose tasks this thread may run */
    LocalTaskSlots(Predicate<HandOffExecutor> accepts) {
        this.accepts = accepts;
    }

    /**
     * Puts a task into its slot and moves the previous occupant to the pool. Returns false if this thread cannot run
     * the task.
     */
    boolean offer(Runnable task, HandOffExecutor from) {
        if (isBlocked || !accepts.test(from)) {
            return false;
        }
        (from.blocks() ? blockingSlot : next).put(task, from);
        return true;
    }

    /** Runs the tasks in the slots, and the tasks that they submit. */
    void runPending() {
        try {
            for (int i = 0; hasTask() && i < CONSECUTIVE_TASKS_MAX; i++) {
                Slot slot = next.task != null ? next : blockingSlot;
                Runnable task = slot.task;
                slot.task = null;
                if (task != null) {
                    task.run();
                }
            }
        } finally {
            releaseToPool();
        }
    }

    <T> T whileBlocked(Supplier<T> block) {
        boolean wasBlocked = isBlocked;
        isBlocked = true;
        releaseToPool();
        try {
            return block.get();
        } finally {
            isBlocked = wasBlocked;
        }
    }

    private boolean hasTask() {
        return next.task != null || blockingSlot.task != null;
    }

    private void releaseToPool() {
        next.releaseToPool();
        blockingSlot.releaseToPool();
    }
}
