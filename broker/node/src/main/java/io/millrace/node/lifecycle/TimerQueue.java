package io.millrace.node.lifecycle;

import java.util.Comparator;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** The deadlines of the {@link LifecycleCore}, in milliseconds on its caller's clock. Pure. */
final class TimerQueue {
    record Timer(long deadlineMillis, long sequence, Runnable action) {}

    private final NavigableSet<Timer> timers =
            new TreeSet<>(Comparator.comparingLong(Timer::deadlineMillis).thenComparingLong(Timer::sequence));
    private long sequence;

    Timer schedule(long deadlineMillis, Runnable action) {
        Timer timer = new Timer(deadlineMillis, ++sequence, action);
        timers.add(timer);
        return timer;
    }

    void cancel(@Nullable Timer timer) {
        if (timer != null) {
            timers.remove(timer);
        }
    }

    long nextDeadlineMillis() {
        return timers.isEmpty() ? Long.MAX_VALUE : timers.first().deadlineMillis();
    }

    void runExpired(long nowMillis) {
        while (nextDeadlineMillis() <= nowMillis) {
            Objects.requireNonNull(timers.pollFirst()).action().run();
        }
    }
}
