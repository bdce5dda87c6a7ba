package io.millrace.client;

import io.millrace.protocol.link.ChannelLoop;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Lets the thread of all links tell the application of an answer itself, while its connections leave it time: waking another takes longer than most
 * callbacks do (decision 032). They may block all the same: then the thread is relieved, and later ones are left to others for a while.
 */
final class InlineCallbacks implements ChannelLoop.Pastime, Executor {
    private static final long SLOW_NANOS = TimeUnit.MILLISECONDS.toNanos(1);
    /** After a slow one, others do the work for so many times as long: connections wait for slow ones for a hundredth of the time at most. */
    private static final int PAUSE_FACTOR = 100;

    private final Executor others;
    private final Executor later;
    private final Runnable relieve;
    private final LongSupplier nanoTime;

    private final AtomicReference<@Nullable Runnable> next = new AtomicReference<>();
    private final AtomicInteger running = new AtomicInteger();
    private final AtomicBoolean isWatched = new AtomicBoolean();
    private volatile long pausedUntilNanos;

    /**
     * @param others for what the thread has no time for
     * @param later runs a task after some milliseconds, on another thread
     * @param relieve {@link ChannelLoop#relieve}
     */
    InlineCallbacks(Executor others, Executor later, Runnable relieve, LongSupplier nanoTime) {
        this.others = others;
        this.later = later;
        this.relieve = relieve;
        this.nanoTime = nanoTime;
        this.pausedUntilNanos = nanoTime.getAsLong();
    }

    /** By the loop's thread, which runs it when it has looked after its connections. */
    @Override
    public void execute(Runnable callback) {
        if (nanoTime.getAsLong() - pausedUntilNanos < 0 || !next.compareAndSet(null, callback)) {
            others.execute(callback);
        }
    }

    @Override
    public boolean hasTask() {
        return next.get() != null;
    }

    @Override
    public void goOn(boolean hasTime) {
        passOn(hasTime ? this::runHere : others);
    }

    @Override
    public void giveAway() {
        passOn(others);
    }

    private void passOn(Executor to) {
        Runnable callback = next.getAndSet(null);
        if (callback != null) {
            to.execute(callback);
        }
    }

    private void runHere(Runnable callback) {
        running.incrementAndGet();
        long begunNanos = nanoTime.getAsLong();
        try {
            watch();
            callback.run();
        } finally {
            running.decrementAndGet();
            var unused = Thread.interrupted(); // left set, it would end each wait for the connections at once
            long tookNanos = nanoTime.getAsLong() - begunNanos;
            if (tookNanos > SLOW_NANOS) {
                pausedUntilNanos = begunNanos + PAUSE_FACTOR * tookNanos;
            }
        }
    }

    /** Only while there are callbacks: an idle client wakes for nothing. */
    private void watch() {
        if (isWatched.compareAndSet(false, true)) {
            later.execute(this::look);
        }
    }

    private void look() {
        relieve.run();
        isWatched.set(false);
        if (running.get() > 0) {
            watch();
        }
    }
}
