package io.millrace.client.internal.producer;

import io.millrace.client.common.MillraceException;
import io.millrace.client.producer.RecordMetadata;
import io.millrace.client.producer.SendCallback;
import org.jspecify.annotations.Nullable;

/** A send callback that exposes the result as a future. */
final class SendFuture extends ProducerFuture<RecordMetadata> implements SendCallback {
    SendFuture(DefaultProducer producer) {
        super(producer);
    }

    @Override
    public void onCompletion(@Nullable RecordMetadata metadata, @Nullable MillraceException exception) {
        if (exception == null) {
            complete(metadata);
        } else {
            completeExceptionally(exception);
        }
    }
}
