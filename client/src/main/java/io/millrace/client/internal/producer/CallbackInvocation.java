package io.millrace.client.internal.producer;

import io.millrace.client.common.MillraceException;
import io.millrace.client.producer.RecordMetadata;
import io.millrace.client.producer.SendCallback;
import org.jspecify.annotations.Nullable;

/** One call of an application's send callback. */
final class CallbackInvocation {
    private static final ThreadLocal<@Nullable CallbackInvocation> CURRENT = new ThreadLocal<>();

    private volatile boolean returned;

    /** A callback that may be waiting for this one, and so for the records that this one sends. */
    private volatile @Nullable CallbackInvocation waiter;

    private CallbackInvocation() {}

    /** Returns the callback that this thread is running, or null. */
    static @Nullable CallbackInvocation current() {
        return CURRENT.get();
    }

    /** Returns this invocation or its nearest waiter that is still running, or null if all have returned. */
    @Nullable CallbackInvocation nearestRunning() {
        CallbackInvocation next = this;
        while (next != null && next.returned) {
            next = next.waiter;
        }
        return next;
    }

    void setWaiter(@Nullable CallbackInvocation other) {
        waiter = other;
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
            invocation.waiter = invocation.nearestRunning(); // so that a long chain of sends retains nothing

            CURRENT.set(outer);
        }
    }
}
