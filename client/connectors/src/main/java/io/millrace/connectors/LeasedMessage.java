package io.millrace.connectors;

import akka.Done;
import io.millrace.client.consumer.TypedRecord;
import io.millrace.client.queue.QueueMessage;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * A message of a share group. Settle it exactly once. Each stage completes when the broker has replicated the change,
 * and fails as described for {@link QueueMessage}. Thread-safe.
 */
public final class LeasedMessage<K, V> {
    private final TypedRecord<K, V> record;
    private final QueueMessage message;
    private final Runnable onSettled;

    LeasedMessage(TypedRecord<K, V> record, QueueMessage message, Runnable onSettled) {
        this.record = record;
        this.message = message;
        this.onSettled = onSettled;
    }

    /** Returns the record. */
    public TypedRecord<K, V> record() {
        return record;
    }

    /** Returns how often the group has delivered the message, starting at 1. */
    public int deliveryCount() {
        return message.deliveryCount();
    }

    /** Acknowledges the message. */
    public CompletionStage<Done> ack() {
        return settled(message.ack());
    }

    /** Releases the message for a retry after the group's backoff. After the last retry, it becomes a dead letter. */
    public CompletionStage<Done> release(String reason) {
        return settled(message.release(reason));
    }

    /** Has the message delivered again after a delay, without using a retry. See {@link QueueMessage#postpone}. */
    public CompletionStage<Done> postpone(Duration delay) {
        return settled(message.postpone(delay));
    }

    /** Makes the message a dead letter without further retries. */
    public CompletionStage<Done> reject(String reason) {
        return settled(message.reject(reason));
    }

    private CompletionStage<Done> settled(CompletableFuture<Void> confirmation) {
        return confirmation
                .whenComplete((confirmed, failure) -> onSettled.run())
                .thenApply(confirmed -> Done.done());
    }
}
