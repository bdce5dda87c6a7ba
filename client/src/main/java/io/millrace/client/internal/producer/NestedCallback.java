package io.millrace.client.internal.producer;

import io.millrace.client.common.MillraceException;
import io.millrace.client.producer.RecordMetadata;
import io.millrace.client.producer.SendCallback;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The callback of a record that was sent from another callback.
 *
 * <p>A partition's results are delivered in order. If the sender waits for this result, the result would in turn wait
 * for the sender. It is therefore delivered ahead of its turn, on another thread, if the sender is still running.
 */
final class NestedCallback implements SendCallback {
    private final CallbackInvocation sender;
    private final SendCallback callback;
    private boolean delivered;

    private NestedCallback(CallbackInvocation sender, SendCallback callback) {
        this.sender = sender;
        this.callback = callback;
    }

    /** Returns the callback itself, unless this thread is running another one. */
    static SendCallback wrapIfNested(SendCallback callback) {
        CallbackInvocation sender = CallbackInvocation.current();
        return sender == null ? callback : new NestedCallback(sender, callback);
    }

    static boolean mayBeAwaited(SendCallback callback) {
        return callback instanceof NestedCallback nested && nested.sender.nearestRunning() != null;
    }

    /** The second call waits for the first, so that a flush or a commit cannot return before the callback has run. */
    @Override
    public synchronized void onCompletion(@Nullable RecordMetadata metadata, @Nullable MillraceException exception) {
        if (!delivered) {
            delivered = true;
            Objects.requireNonNull(CallbackInvocation.current()).setWaiter(sender.nearestRunning());
            callback.onCompletion(metadata, exception);
        }
    }
}
