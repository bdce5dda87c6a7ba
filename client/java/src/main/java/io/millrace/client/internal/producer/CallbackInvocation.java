package io.millrace.client.internal.producer;

import io.millrace.client.common.MillraceException;
import io.millrace.client.producer.RecordMetadata;
import io.millrace.client.producer.SendCallback;
import org.jspecify.annotations.Nullable;

/** Safe invocation of the application's send callbacks. */
final class SendCallbacks {
    private SendCallbacks() {}

    /**
     * Invokes a callback. An exception goes to the thread's uncaught exception handler, so that the callbacks of other
     * records still run.
     */
    static void complete(
            SendCallback callback, @Nullable RecordMetadata metadata, @Nullable MillraceException failure) {
        try {
            callback.onCompletion(metadata, failure);
        } catch (RuntimeException | Error e) {
            Thread thread = Thread.currentThread();
            thread.getUncaughtExceptionHandler().uncaughtException(thread, e);
        }
    }
}
