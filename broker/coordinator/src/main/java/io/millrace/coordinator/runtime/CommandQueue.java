package io.millrace.coordinator.runtime;

import io.millrace.common.dispatch.FairQueue;
import io.millrace.common.dispatch.Tenant;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * The order in which a busy coordinator handles the commands of several principals. A command runs at once until one
 * takes measurable time. The actor then first moves its mailbox here, so that a principal with few or cheap commands can
 * overtake the others. Each principal's commands keep their order. Not thread-safe.
 */
final class CommandQueue {
    private static final int COMMAND_OVERHEAD_BYTES = 512;
    private static final long TURN_MILLIS_MAX = 100;

    private record Command(long bytes, Runnable handler) {}

    private final FairQueue<Command> queue = new FairQueue<>(1);
    private final QueueMemory memory;
    private final LongSupplier clockMillis;
    private final Runnable scheduleNext;
    private int size;
    private boolean scheduled;
    private long scheduledMillis;

    /** @param scheduleNext makes the actor call {@link #runNext} after the messages in its mailbox */
    CommandQueue(QueueMemory memory, LongSupplier clockMillis, Runnable scheduleNext) {
        this.memory = memory;
        this.clockMillis = clockMillis;
        this.scheduleNext = scheduleNext;
    }

    /** Runs a command now or later. Returns false if the tenant has too many waiting. */
    boolean offer(Tenant tenant, int bytes, Runnable handler) {
        Command command = new Command((long) bytes + COMMAND_OVERHEAD_BYTES, handler);
        if (!memory.admits(tenant)) {
            return false;
        }
        memory.add(tenant, command.bytes());
        queue.add(tenant, command);
        size++;
        if (!scheduled) {
            runNext();
        }
        return true;
    }

    /** Runs commands for as long as the actor's other messages have taken, so that neither starves the other. */
    void runNext() {
        long startMillis = clockMillis.getAsLong();
        long untilMillis = startMillis + (scheduled ? Math.min(TURN_MILLIS_MAX, startMillis - scheduledMillis) : 0);
        try {
            do {
                runOne();
            } while (size > 0 && clockMillis.getAsLong() <= untilMillis);
        } finally {
            scheduledMillis = clockMillis.getAsLong();
            scheduled = size > 0 || scheduledMillis > startMillis;
            if (scheduled) {
                scheduleNext.run();
            }
        }
    }

    private void runOne() {
        FairQueue.Started<Command> next = queue.start();
        if (next == null) {
            return;
        }
        size--;
        memory.add(next.tenant(), -next.task().bytes());
        long startMillis = clockMillis.getAsLong();
        try {
            next.task().handler().run();
        } finally {
            queue.finish(next, TimeUnit.MILLISECONDS.toNanos(clockMillis.getAsLong() - startMillis));
        }
    }

    void runAll() {
        while (size > 0) {
            runOne();
        }
    }
}
