package io.millrace.cli.support;

import java.util.concurrent.locks.LockSupport;

/** A helper that runs work with a shutdown hook, for cleanup on SIGINT or SIGTERM. */
public final class ShutdownHooks {
    /** The work of a command. */
    public interface Work<E extends Exception> {
        void run() throws E;
    }

    private ShutdownHooks() {}

    /**
     * Runs the work. If the JVM starts shutting down meanwhile, the hook runs and this method never returns, so the
     * interrupted command prints nothing more.
     */
    public static <E extends Exception> void run(Runnable onShutdown, Work<E> work) throws E {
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
