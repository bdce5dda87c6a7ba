package io.millrace.client.internal.producer;

import io.millrace.client.common.MillraceException;
import io.millrace.client.producer.RecordMetadata;
import io.millrace.client.producer.SendCallback;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A send callback that exposes the result as a future. */
final class SendFuture extends CompletableFuture<RecordMetadata> implements SendCallback {
    @Override
    public void onCompletion(@Nullable RecordMetadata metadata, @Nullable MillraceException exception) {
        if (exception == null) {
            complete(metadata);
        } else {
            completeExceptionally(exception);
        }
    }
}
