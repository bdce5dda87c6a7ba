package io.millrace.common.dispatch;

import akka.dispatch.DispatcherPrerequisites;
import akka.dispatch.ExecutorServiceConfigurator;
import akka.dispatch.ExecutorServiceFactory;
import akka.dispatch.MonitorableThreadFactory;
import com.typesafe.config.Config;
import java.util.concurrent.ThreadFactory;

/**
 * Akka configurator that runs a dispatcher on a {@link HandOffExecutor}. Name this class as the dispatcher's
 * {@code executor}. The pool size comes from the dispatcher's {@code fork-join-executor} section.
 */
public final class HandOffExecutorConfigurator extends ExecutorServiceConfigurator {
    private final int parallelism;
    private final boolean blocks;

    public HandOffExecutorConfigurator(Config dispatcher, DispatcherPrerequisites prerequisites) {
        super(dispatcher, prerequisites);
        this.parallelism = parallelismOf(dispatcher);
        this.blocks = dispatcher.hasPath("blocks") && dispatcher.getBoolean("blocks");
    }

    @Override
    public ExecutorServiceFactory createExecutorServiceFactory(String id, ThreadFactory threads) {
        // Akka's handler shuts the broker down after a fatal error.
        Thread.UncaughtExceptionHandler exceptionHandler = ((MonitorableThreadFactory) threads).exceptionHandler();
        return () -> new HandOffExecutor(id, parallelism, blocks, exceptionHandler);
    }

    static int parallelismOf(Config dispatcher) {
        Config size = dispatcher.getConfig("fork-join-executor");
        int scaled = (int) Math.ceil(Runtime.getRuntime().availableProcessors() * size.getDouble("parallelism-factor"));
        return Math.max(size.getInt("parallelism-min"), Math.min(size.getInt("parallelism-max"), scaled));
    }
}
