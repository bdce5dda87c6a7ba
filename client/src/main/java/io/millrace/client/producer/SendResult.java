package io.millrace.client.producer;

import io.millrace.client.common.MillraceException;

/** The result for one record of {@link Producer#sendBatch}. Both implementations are immutable. */
public sealed interface SendResult {
    /**
     * A record that a majority of replicas acknowledged. {@link RecordMetadata#flushPolicy} indicates its durability.
     *
     * @param metadata where the record was written
     */
    record Written(RecordMetadata metadata) implements SendResult {}

    /**
     * A record that failed. {@link MillraceException#isOutcomeUnknown()} indicates whether it may have been written
     * anyway.
     *
     * @param exception the error
     */
    record Failed(MillraceException exception) implements SendResult {}
}
