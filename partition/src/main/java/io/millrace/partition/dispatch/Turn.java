package io.millrace.partition.dispatch;

import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import scala.concurrent.BlockContext;

/**
 * The tasks that a thread runs itself after its current task: first the last non-blocking task it submitted, then the
 * last blocking one. Confined to one thread.
 *
 * <p>Other threads cannot steal these tasks. They are therefore moved to the pool before a task blocks, provided that
 * it blocks through {@code BlockContext}, as Scala and Akka do.
 */
final class Turn {
    /** Holds one task and the executor it was submitted to. */
    private static final class Place {
        private @Nullable Runnable task;
        private @Nullable HandOffExecutor from;

        void put(Runnable newTask, HandOffExecutor itsExecutor) {
            giveAway();
            task = newTask;
            from = itsExecutor;
        }

        void giveAway() {
            Runnable given = task;
            if (given != null && from != null) {
                task = null;
                from.giveToOthers(given);
            }
        }
    }

    /** Limit on consecutive local tasks, so that tasks queued in the pool do not starve. */
    private static final int IN_A_ROW_MAX = 32;

    private final Predicate<HandOffExecutor> takes;
    private final Place next = new Place();
    /** A blocking task runs last, so that it does not delay a non-blocking one. */
    private final Place waitsForDisk = new Place();

    private boolean isBlocked;

    /** @param takes selects the executors whose tasks this thread may run */
    Turn(Predicate<HandOffExecutor> takes) {
        this.takes = takes;
    }

    /**
     * Puts a task into its slot and moves the previous occupant to the pool. Returns false if this thread cannot run
     * the task.
     */
    boolean take(Runnable task, HandOffExecutor from) {
        if (isBlocked || !takes.test(from)) {
            return false;
        }
        (from.blocks() ? waitsForDisk : next).put(task, from);
        return true;
    }

    /** Runs the tasks in the slots, and the tasks that they submit. */
    void goOn() {
        try {
            for (int i = 0; hasTask() && i < IN_A_ROW_MAX; i++) {
                Place place = next.task != null ? next : waitsForDisk;
                Runnable task = place.task;
                place.task = null;
                if (task != null) {
                    task.run();
                }
            }
        } finally {
            giveAway();
        }
    }

    <T> T whileBlocked(Supplier<T> block) {
        boolean wasBlocked = isBlocked;
        isBlocked = true;
        giveAway();
        try {
            return block.get();
        } finally {
            isBlocked = wasBlocked;
        }
    }

    private boolean hasTask() {
        return next.task != null || waitsForDisk.task != null;
    }

    private void giveAway() {
        next.giveAway();
        waitsForDisk.giveAway();
    }
}
