package io.millrace.cli.support;

import java.util.concurrent.locks.LockSupport;

/** A helper that runs work with a shutdown hook, for cleanup on SIGINT or SIGTERM. */
public final class ShutdownHooks {
    private ShutdownHooks() {}

    /**
     * Runs the work. If the JVM starts shutting down meanwhile, the hook runs and this method never returns, so the
     * interrupted command prints nothing more.
     */
    public static void run(Runnable onShutdown, Runnable work) {
        Thread hook = new Thread(onShutdown, "at-interrupt");
        Runtime.getRuntime().addShutdownHook(hook);
        try {
            work.run();
        } finally {
            removeHookOrAwaitExit(hook);
        }
    }

    private static void removeHookOrAwaitExit(Thread hook) {
        try {
            var _ = Runtime.getRuntime().removeShutdownHook(hook);
        } catch (IllegalStateException shuttingDown) {
            while (true) {
                LockSupport.park();
            }
        }
    }
}
