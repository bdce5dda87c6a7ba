package io.millrace.common.dispatch;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The work that one event causes, such as a request, a read from a peer or an fsync. It changes threads as a unit, so
 * that a thread is woken once for the event instead of once for each partition (docs/dev/requests.md#threads).
 * Confined to one thread.
 *
 * <p>A batch holds tasks of a non-blocking {@link HandOffExecutor}, and the wake-ups of other threads. Other threads cannot
 * steal them, so they are released before a task blocks through {@code BlockContext}, as Scala and Akka do.
 */
public final class TaskBatch {
    /** A batch of this size passes half of its tasks to the pool, where other cores can take them. */
    private static final int TASKS_MAX = 64;

    /** The time after which a worker returns to the pool, so that the tasks there do not starve. */
    private static final long TIME_SLICE_NANOS = 1_000_000;

    /** The tasks that run in any case: the path of one record. */
    private static final int TASKS_MIN = 8;

    /** The limit on consecutive blocking tasks. */
    private static final int BLOCKING_TASKS_MAX = 16;

    private static final ThreadLocal<TaskBatch> CURRENT = ThreadLocal.withInitial(TaskBatch::new);

    private final ArrayDeque<Runnable> tasks = new ArrayDeque<>();
    private final List<Runnable> wakeUps = new ArrayList<>();

    /** The executor of all tasks, or null if there is none yet. */
    private @Nullable HandOffExecutor executor;

    /** The blocking executor whose worker runs this batch, if any. */
    private @Nullable HandOffExecutor blockingExecutor;

    /** That executor's next task. It runs after the batch, so that it delays nothing. */
    private @Nullable Runnable blockingTask;

    private boolean isOpen;

    private TaskBatch() {}

    /**
     * Runs an action, and then starts the actors that it has sent messages to. It must not wait for them, and must call
     * {@link #flush} before long work.
     */
    public static void run(Runnable action) {
        TaskBatch batch = CURRENT.get();
        if (batch.isOpen) {
            action.run();
            return;
        }
        batch.isOpen = true;
        try {
            action.run();
        } finally {
            batch.release();
        }
    }

    /**
     * Runs a wake-up once at the end of this thread's batch, or now if there is none.
     *
     * @param wakeUp must neither block nor throw
     */
    public static void afterwards(Runnable wakeUp) {
        TaskBatch batch = CURRENT.get();
        if (!batch.isOpen || batch.wakeUps.size() >= TASKS_MAX) {
            wakeUp.run();
        } else if (!batch.wakeUps.contains(wakeUp)) {
            batch.wakeUps.add(wakeUp);
        }
    }

    /** Starts the work that this thread's batch has collected. Its actors serve no other sender until then. */
    public static void flush() {
        var _ = whileBlocked(() -> true);
    }

    /** Adds a task to this thread's batch. Returns false if there is no batch for this executor. */
    static boolean offer(Runnable task, HandOffExecutor from) {
        TaskBatch batch = CURRENT.get();
        if (from.blocks()) {
            boolean keeps = batch.blockingExecutor == from && batch.blockingTask == null;
            if (keeps) {
                batch.blockingTask = task;
            }
            return keeps;
        } else if (!batch.isOpen || (batch.executor != null && batch.executor != from)) {
            return false;
        }
        batch.executor = from;
        batch.tasks.add(task);
        if (batch.tasks.size() >= TASKS_MAX) {
            batch.submit(TASKS_MAX / 2);
        }
        return true;
    }

    /** Runs tasks on a worker, and then the tasks that they submit. */
    static void work(List<Runnable> first, HandOffExecutor from) {
        TaskBatch batch = CURRENT.get();
        try {
            if (from.blocks()) {
                batch.blockingExecutor = from;
                batch.blockingTask = first.get(0);
                for (int i = 0; i < BLOCKING_TASKS_MAX && batch.blockingTask != null; i++) {
                    Runnable task = batch.blockingTask;
                    batch.blockingTask = null;
                    batch.runAll(task);
                }
            } else {
                batch.executor = from;
                batch.runAll(() -> batch.tasks.addAll(first));
            }
        } finally {
            batch.releaseBlockingTask();
        }
    }

    private void runAll(Runnable first) {
        isOpen = true;
        try {
            first.run();
            long startNanos = System.nanoTime();
            for (int done = 0;
                    !tasks.isEmpty() && (done < TASKS_MIN || System.nanoTime() - startNanos < TIME_SLICE_NANOS);
                    done++) {
                tasks.remove().run();
            }
            submit(tasks.size() / 2); // There is enough work for another core.

        } finally {
            release();
        }
    }

    private void releaseBlockingTask() {
        if (blockingTask != null && blockingExecutor != null) {
            blockingExecutor.submitToPool(List.of(blockingTask));
        }
        blockingTask = null;
        blockingExecutor = null;
    }

    /** Releases this thread's batch, and runs an action that may wait for other tasks. */
    static <T> T whileBlocked(Supplier<T> action) {
        TaskBatch batch = CURRENT.get();
        boolean wasOpen = batch.isOpen;
        batch.release();
        batch.releaseBlockingTask();
        try {
            return action.get();
        } finally {
            batch.isOpen = wasOpen;
        }
    }

    private void release() {
        isOpen = false;
        submit(tasks.size());
        executor = null;
        while (!wakeUps.isEmpty()) {
            wakeUps.remove(0).run();
        }
    }

    private void submit(int count) {
        if (count > 0 && executor != null) {
            List<Runnable> oldest = new ArrayList<>(count);
            while (oldest.size() < count) {
                oldest.add(tasks.remove());
            }
            executor.submitToPool(oldest);
        }
    }
}
