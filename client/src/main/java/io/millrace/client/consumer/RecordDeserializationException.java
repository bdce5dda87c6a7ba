package io.millrace.client.consumer;

import io.millrace.client.serialization.SerializationException;

/**
 * The key or value of a record could not be deserialized. The record has been neither skipped nor committed; see
 * {@link TypedConsumer#poll}. Thread-safe.
 */
public final class RecordDeserializationException extends SerializationException {
    private final transient ConsumerRecord record;

    /**
     * Creates an exception.
     *
     * @param record the record that failed
     * @param part "key" or "value"
     * @param cause the deserializer's exception
     */
    public RecordDeserializationException(ConsumerRecord record, String part, Throwable cause) {
        super(
                "Cannot deserialize the " + part + " of the record in topic '" + record.topic() + "', partition "
                        + record.partition() + ", offset " + record.offset()
                        + ". To skip the record, seek to offset " + (record.offset() + 1) + ". Cause: " + cause,
                cause);
        this.record = record;
    }

    /**
     * Returns the record that failed, for example to log it or to send it to a dead-letter topic.
     *
     * @return the record with its partition, offset and bytes
     */
    public ConsumerRecord record() {
        return record;
    }
}
