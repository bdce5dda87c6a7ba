package io.millrace.broker;

import akka.Done;
import akka.actor.CoordinatedShutdown;
import io.millrace.broker.logging.Logging;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/** A watchdog that bounds the duration of a graceful shutdown, so that the process exits even if a component hangs. */
final class ShutdownWatchdog {
    private static final int ACTOR_LINES_MAX = 100;

    private final Duration timeout;
    private volatile @Nullable Broker current;
    private volatile boolean betweenRuns;

    private ShutdownWatchdog(Duration timeout) {
        this.timeout = timeout;
    }

    /** Installs the watchdog for the lifetime of the process. */
    static ShutdownWatchdog install(Duration timeout) {
        ShutdownWatchdog installed = new ShutdownWatchdog(timeout);
        Runtime.getRuntime()
                .addShutdownHook(new Thread(installed::exitWithZeroAfterGracefulShutdown, "exit-code-of-orderly-stop"));
        return installed;
    }

    /** Makes this broker the one that is watched. */
    void watch(Broker broker) {
        current = broker;
        CoordinatedShutdown shutdown = CoordinatedShutdown.get(broker.system());
        shutdown.addTask(CoordinatedShutdown.PhaseBeforeServiceUnbind(), "halt-when-stuck", () -> {
            LoggerFactory.getLogger(Broker.class).info("Stopping");
            Thread watch = new Thread(() -> haltOnTimeout(broker), "halt-when-stuck");
            watch.setDaemon(true);
            watch.start();
            return CompletableFuture.completedFuture(Done.done());
        });
    }

    /** Sleeps while no broker runs. A stop signal during this time counts as a graceful shutdown. */
    void sleepBeforeRestart(Duration delay) throws InterruptedException {
        betweenRuns = true;
        try {
            Thread.sleep(delay.toMillis());
        } finally {
            betweenRuns = false;
        }
    }

    /**
     * Sets the exit code to 0 after a graceful shutdown. After SIGTERM the JVM would exit with 143, which looks like a
     * killed process. A shutdown hook is the last place where the code can be changed. The hook also writes the last
     * log line, because all other components have stopped by then.
     */
    private void exitWithZeroAfterGracefulShutdown() {
        Broker broker = current;
        try {
            if (betweenRuns
                    || (broker != null && broker.awaitTermination().kind() == Broker.Termination.Kind.STOPPED)) {
                LoggerFactory.getLogger(Broker.class).info("Stopped");
                Logging.flush();
                Runtime.getRuntime().halt(0);
            }
            Logging.flush();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void haltOnTimeout(Broker broker) {
        try {
            var _ = broker.whenTerminated().toCompletableFuture().get(timeout.toMillis(), TimeUnit.MILLISECONDS);
        } catch (Exception e) {
            String message = "millrace: the graceful shutdown took longer than " + timeout.toMillis()
                    + " ms (millrace.shutdown-timeout); halting now. No acknowledged records are lost";
            Logging.flush();
            // The standard error may be what hangs.
            CompletableFuture.runAsync(() -> report(message, broker), task -> new Thread(task).start())
                    .completeOnTimeout(null, 1, TimeUnit.SECONDS)
                    .join();
            Runtime.getRuntime().halt(Main.EXIT_REFUSED);
        }
    }

    /** Lists the remaining actors and the threads too, because the log does not show what a shutdown waits for. */
    private static void report(String message, Broker broker) {
        System.err.println(message);
        broker.system().printTree().lines().limit(ACTOR_LINES_MAX).forEach(System.err::println);
        List.of(ManagementFactory.getThreadMXBean().dumpAllThreads(false, false))
                .forEach(System.err::print);
    }
}
