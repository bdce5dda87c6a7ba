package io.millrace.client.producer;

import io.millrace.client.common.MillraceException;
import org.jspecify.annotations.Nullable;

/**
 * A hook that observes or modifies every record of a producer and observes its result, for example for tracing.
 * {@link #onSend} runs on the sending thread and {@link #onAcknowledgement} on the client's threads, so implementations
 * must be thread-safe and should not block. An exception from {@code onSend} is thrown by {@code send}. An exception
 * from {@code onAcknowledgement} does not affect the record.
 */
public interface ProducerInterceptor {
    /**
     * Called before the producer accepts a record.
     *
     * @param record the record to be sent
     * @return the record to send, which is either the same record or a modified copy, for example with an additional
     *     header
     */
    default ProducerRecord onSend(ProducerRecord record) {
        return record;
    }

    /**
     * Called once for each record, when it is acknowledged or has failed. Exactly one of {@code metadata} and
     * {@code exception} is null.
     *
     * @param record the record that {@link #onSend} returned
     * @param metadata where the record was written, or null if it failed
     * @param exception the error, or null if the record was written
     */
    default void onAcknowledgement(
            ProducerRecord record, @Nullable RecordMetadata metadata, @Nullable MillraceException exception) {}
}
