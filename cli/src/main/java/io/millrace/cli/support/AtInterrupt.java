package io.millrace.cli.support;

import java.util.concurrent.locks.LockSupport;

/** Work that has something left to do if the process is told to end (SIGINT, SIGTERM) meanwhile. */
public final class AtInterrupt {
    private AtInterrupt() {}

    /** Does not return if the process ends: whoever was interrupted has nothing more to say. */
    public static void run(Runnable atInterrupt, Runnable work) {
        Thread hook = new Thread(atInterrupt, "at-interrupt");
        Runtime.getRuntime().addShutdownHook(hook);
        try {
            work.run();
        } finally {
            awaitEndUnlessRemoved(hook);
        }
    }

    private static void awaitEndUnlessRemoved(Thread hook) {
        try {
            boolean unused = Runtime.getRuntime().removeShutdownHook(hook);
        } catch (IllegalStateException ending) {
            while (true) {
                LockSupport.park();
            }
        }
    }
}
