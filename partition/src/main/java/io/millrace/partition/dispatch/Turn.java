package io.millrace.partition.dispatch;

import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import scala.concurrent.BlockContext;

/**
 * What a thread goes on with itself when it is done with the present task: the last that it has brought, and after that the last of those that
 * wait for a disk. Belongs to one thread.
 *
 * <p>No other thread sees what waits here. So it is given to the others before a task blocks, if that is said as Scala and Akka do ({@code BlockContext}).
 */
final class Turn {
    /** Room for one task, and whose it is. */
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

    /** Then what has waited elsewhere has its turn. */
    private static final int IN_A_ROW_MAX = 32;

    private final Predicate<HandOffExecutor> takes;
    private final Place next = new Place();
    /** Nobody else's task may be kept waiting by it. */
    private final Place waitsForDisk = new Place();

    private boolean isBlocked;

    /** @param takes selects the executors whose tasks this thread may run */
    Turn(Predicate<HandOffExecutor> takes) {
        this.takes = takes;
    }

    /** What was in its place before is for the others. Returns false if this thread cannot have the task. */
    boolean take(Runnable task, HandOffExecutor from) {
        if (isBlocked || !takes.test(from)) {
            return false;
        }
        (from.blocks() ? waitsForDisk : next).put(task, from);
        return true;
    }

    /** Does what is there, and what that brings. */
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
