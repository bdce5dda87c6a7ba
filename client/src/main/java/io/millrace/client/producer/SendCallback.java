package io.millrace.client.producer;

import io.millrace.client.common.MillraceException;
import org.jspecify.annotations.Nullable;

/**
 * A callback for the result of a send. It normally runs on one of the client's threads and should not block. If the
 * producer rejects the record immediately, it runs inside {@code send}.
 *
 * <p>The callbacks of a partition run in the order of the sends, one at a time. The exception is a record that was sent
 * from a callback that is still running. Its callback runs at once on another thread, in case the sender waits for it.
 */
@FunctionalInterface
public interface SendCallback {
    /**
     * Called once, when the record is acknowledged or has failed. Exactly one argument is null. An exception thrown
     * here goes to the thread's uncaught exception handler.
     *
     * @param metadata where the record was written, or null if it failed
     * @param exception the error, or null if the record was written
     */
    void onCompletion(@Nullable RecordMetadata metadata, @Nullable MillraceException exception);
}
