package io.millrace.common.net;

import akka.actor.ActorSystem;
import io.netty.channel.Channel;
import java.time.Duration;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;
import scala.concurrent.ExecutionContext;

/**
 * A repeated task with a policy for its failures. Schedulers silently cancel a periodic task that throws, so an
 * architecture rule allows only this class to start one. A timer that sets itself again can use it as a plain
 * {@link Runnable}. Thread-safe.
 */
public final class PeriodicTask implements Runnable {
    private static final Logger LOG = LoggerFactory.getLogger(PeriodicTask.class);
    private static final RateLimitedLog CLOSED_CONNECTIONS = new RateLimitedLog(LOG);

    private final Runnable task;
    private final Consumer<Throwable> onFailure;

    private PeriodicTask(Runnable task, Consumer<Throwable> onFailure) {
        this.task = task;
        this.onFailure = onFailure;
    }

    /** Returns a task that logs a failure and runs again. A run must not rely on the completion of the previous one. */
    public static PeriodicTask retrying(String name, Runnable task) {
        RateLimitedLog log = new RateLimitedLog(LOG);
        return new PeriodicTask(
                task,
                cause -> log.log(Level.ERROR, "The periodic task {} has failed, and will run again", name, cause));
    }

    /**
     * Returns a task that closes its connection if it fails. It must run on the event loop of that connection. The
     * caller cancels it when the connection has closed.
     */
    public static PeriodicTask closing(Channel connection, Runnable task) {
        return new PeriodicTask(task, cause -> {
            CLOSED_CONNECTIONS.log(
                    Level.ERROR,
                    "Closing the connection of {}, because its timer has failed",
                    connection.remoteAddress(),
                    cause);
            // Bypasses the handlers, because a graceful close could wait for the deadlines that this task enforces.
            connection.unsafe().close(connection.voidPromise());
        });
    }

    /** Runs the task after each {@code delay}, until the result is cancelled or the executor shuts down. */
    public Future<?> start(ScheduledExecutorService executor, Duration delay) {
        return start(executor, delay, delay);
    }

    /** Like {@link #start(ScheduledExecutorService, Duration)}, with another delay before the first run. */
    public Future<?> start(ScheduledExecutorService executor, Duration firstDelay, Duration delay) {
        return executor.scheduleWithFixedDelay(this, firstDelay.toNanos(), delay.toNanos(), TimeUnit.NANOSECONDS);
    }

    /** Runs the task on the default dispatcher after each {@code delay}, until the system terminates. */
    public void start(ActorSystem system, Duration delay) {
        start(system, system.dispatcher(), delay);
    }

    /** Like {@link #start(ActorSystem, Duration)}, on another dispatcher. */
    public void start(ActorSystem system, ExecutionContext dispatcher, Duration delay) {
        system.scheduler().scheduleWithFixedDelay(delay, delay, this, dispatcher);
    }

    @Override
    public void run() {
        try {
            task.run();
        } catch (Throwable cause) { // An error would cancel the task as silently as an exception.
            onFailure.accept(cause);
        }
    }
}
