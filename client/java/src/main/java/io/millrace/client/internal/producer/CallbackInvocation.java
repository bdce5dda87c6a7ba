package io.millrace.client.internal.producer;

import io.millrace.client.common.MillraceException;
import io.millrace.client.producer.RecordMetadata;
import io.millrace.client.producer.SendCallback;
import org.jspecify.annotations.Nullable;

/** One call of an application's send callback. */
final class CallbackInvocation {
    private static final ThreadLocal<@Nullable CallbackInvocation> CURRENT = new ThreadLocal<>();

    private volatile boolean returned;

    private CallbackInvocation() {}

    /** Returns the callback that this thread is running, or null. */
    static @Nullable CallbackInvocation current() {
        return CURRENT.get();
    }

    boolean isRunning() {
        return !returned;
    }

    /**
     * Invokes a callback. An exception goes to the thread's uncaught exception handler, so that the callbacks of other
     * records still run.
     */
    static void run(SendCallback callback, @Nullable RecordMetadata metadata, @Nullable MillraceException failure) {
        CallbackInvocation outer = CURRENT.get();
        CallbackInvocation invocation = new CallbackInvocation();
        CURRENT.set(invocation);
        try {
            callback.onCompletion(metadata, failure);
        } catch (RuntimeException | Error e) {
            Thread thread = Thread.currentThread();
            thread.getUncaughtExceptionHandler().uncaughtException(thread, e);
        } finally {
            invocation.returned = true;
            CURRENT.set(outer);
        }
    }
}
