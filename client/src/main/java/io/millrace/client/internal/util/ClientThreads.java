package io.millrace.client.internal.util;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** Factories for the client's threads. All are daemon threads, except those of {@link #keepJvmAliveUntil}. */
public final class ClientThreads {
    private ClientThreads() {}

    public static ThreadFactory named(String name) {
        return Thread.ofPlatform().name(name + "-", 1).daemon().factory();
    }

    /**
     * Keeps the JVM from exiting until the future is done. This needs its own thread: handlers run on daemon threads,
     * so that one that ignores its interrupt cannot keep the JVM alive after its receiver is closed.
     */
    public static void keepJvmAliveUntil(CompletableFuture<?> done) {
        Thread thread = new Thread(done.handle((value, thrown) -> true)::join, "millrace-keep-alive");
        thread.setDaemon(false);
        thread.start();
    }

    /**
     * Returns an unbounded thread pool. If no further thread can be started, the task runs on the calling thread, so
     * that its response is not lost.
     */
    public static ThreadPoolExecutor pool() {
        return new ThreadPoolExecutor(
                0, Integer.MAX_VALUE, 60, TimeUnit.SECONDS, new SynchronousQueue<>(), named("millrace-client")) {
            @Override
            public void execute(Runnable task) {
                try {
                    super.execute(task);
                } catch (OutOfMemoryError e) {
                    task.run();
                }
            }
        };
    }
}
