package io.millrace.client.scheduler;

import io.millrace.client.producer.ProducerRecord;
import java.time.Instant;
import java.util.Optional;

/**
 * A delayed message or a half message.
 *
 * @param id an opaque id that is unique in the cluster
 * @param topic the name of the target topic
 * @param partition the number of the target partition
 * @param state the state
 * @param deliverAt the earliest time of the delivery, or in the state PREPARED the time of the next check
 * @param producerGroup the producer group of a half message; empty for a delayed message
 * @param checks the number of checks of a half message so far
 * @param sizeBytes the approximate size of the record
 * @param record the record, if it was requested and the message is unfinished
 */
public record ScheduledMessage(
        String id,
        String topic,
        int partition,
        State state,
        Instant deliverAt,
        String producerGroup,
        int checks,
        int sizeBytes,
        Optional<ProducerRecord> record) {

    /** The state of a message. */
    public enum State {
        /** The delayed message waits for its time. */
        PENDING,
        /** The half message waits for a decision. */
        PREPARED,
        /** The message is being appended to its topic, and can no longer be cancelled. */
        DELIVERING,
        /** The message is in its topic. */
        DELIVERED,
        /** The message was cancelled or rolled back. */
        CANCELLED,
        /** The message is in {@code <topic>.dlq}, or is being appended to it. */
        DEAD_LETTER,
        /** The stored record was lost with all of its replicas, or an operator has skipped its stalled write. */
        LOST,
        /** A state of a newer broker that this client does not know. */
        UNKNOWN
    }
}
