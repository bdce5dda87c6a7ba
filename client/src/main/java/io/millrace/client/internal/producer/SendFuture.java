package io.millrace.client.internal.producer;

import io.millrace.client.common.MillraceException;
import io.millrace.client.producer.RecordPosition;
import io.millrace.client.producer.SendCallback;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A send callback that exposes the result as a future. */
final class SendFuture extends CompletableFuture<RecordPosition> implements SendCallback {
    @Override
    public void completed(@Nullable RecordPosition position, @Nullable MillraceException failure) {
        if (failure == null) {
            complete(position);
        } else {
            completeExceptionally(failure);
        }
    }
}
