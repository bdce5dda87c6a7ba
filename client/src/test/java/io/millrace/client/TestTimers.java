package io.millrace.client;

import io.millrace.client.internal.util.ClientThreads;
import io.millrace.client.internal.util.Timers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/**
 * Virtual timers. A scheduled task runs immediately and advances the clock by its delay, so tests never sleep and a
 * minute of retries takes no time. While the timers are held, tasks wait until they are released.
 */
public final class TestTimers implements Timers, AutoCloseable {
    private final ExecutorService executor = Executors.newSingleThreadExecutor(ClientThreads.named("test-timers"));
    private final List<Duration> waits = new ArrayList<>();
    private final List<Runnable> held = new ArrayList<>();
    private boolean holding;
    private boolean failing;
    private long nowNanos;

    @Override
    public synchronized long nanoTime() {
        return nowNanos;
    }

    /** Makes the next wall-clock read throw, to simulate an out-of-memory error while a record is appended. */
    synchronized void failOnce() {
        failing = true;
    }

    @Override
    public synchronized long currentTimeMillis() {
        if (failing) {
            failing = false;
            throw new IllegalStateException("injected by the test");
        }
        return 1_700_000_000_000L + nowNanos / 1_000_000;
    }

    @Override
    public synchronized void schedule(Duration delay, Runnable task) {
        waits.add(delay);
        Runnable timedTask = () -> {
            advance(delay);
            task.run();
        };
        if (holding) {
            held.add(timedTask);
        } else if (!executor.isShutdown()) {
            executor.execute(timedTask);
        }
    }

    public synchronized void advance(Duration time) {
        nowNanos += time.toNanos();
    }

    synchronized void hold() {
        holding = true;
    }

    synchronized void release() {
        holding = false;
        held.forEach(executor::execute);
        held.clear();
    }

    /** Runs the held tasks on the calling thread. The tasks that they schedule are held again. */
    void runHeld() {
        List<Runnable> due;
        synchronized (this) {
            due = List.copyOf(held);
            held.clear();
        }
        due.forEach(Runnable::run);
    }

    /** Returns the delays of all scheduled tasks, in order. */
    synchronized List<Duration> waits() {
        return List.copyOf(waits);
    }

    @Override
    public void close() {
        executor.shutdownNow();
    }
}
