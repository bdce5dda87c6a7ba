package io.millrace.client.scheduler;

import io.millrace.client.common.MillraceException;
import io.millrace.client.producer.ProducerRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * A client for messages that the brokers hold back, and later append to their topic exactly once. Thread-safe.
 *
 * <p>Each call is one request, which is retried without creating duplicates until the client's timeout. Messages with
 * the same key and time are delivered in the order in which they were stored. Concurrent calls are stored in any order,
 * so pass such messages in one list, or wait for each call. A record's timestamp is replaced by its delivery time.
 *
 * <p>Scheduling fails with a {@link MillraceException}, such as UNKNOWN_TOPIC, MESSAGE_TOO_LARGE, REQUEST_TOO_LARGE,
 * TOO_MANY_SCHEDULED_MESSAGES, or INVALID_REQUEST for a time that is out of range.
 */
public interface Scheduler {
    /** The maximum number of records in one call. */
    int BATCH_RECORDS_MAX = 1_000;

    /**
     * Schedules a record for delivery after a delay.
     *
     * @param record the record
     * @param delay from zero to 366 days, measured by the brokers' clocks
     * @return the receipt, once the message is durable
     */
    default CompletableFuture<ScheduleReceipt> schedule(ProducerRecord record, Duration delay) {
        return schedule(List.of(record), delay).thenApply(receipts -> receipts.get(0));
    }

    /**
     * Schedules a record for delivery at a time.
     *
     * @param record the record
     * @param deliverAt at most 366 days ahead; a time in the past means at once
     * @return the receipt, once the message is durable
     */
    default CompletableFuture<ScheduleReceipt> schedule(ProducerRecord record, Instant deliverAt) {
        return schedule(List.of(record), deliverAt).thenApply(receipts -> receipts.get(0));
    }

    /**
     * Schedules either all or none of the records for delivery after a delay.
     *
     * @param records 1 to 1,000 records of one topic, which must fit into the broker's {@code max-request-size}
     * @param delay from zero to 366 days, measured by the brokers' clocks
     * @return the receipts in the order of the records, once the messages are durable
     * @throws IllegalArgumentException unless the records have exactly one topic
     */
    CompletableFuture<List<ScheduleReceipt>> schedule(List<ProducerRecord> records, Duration delay);

    /**
     * Schedules either all or none of the records for delivery at a time.
     *
     * @param records 1 to 1,000 records of one topic, which must fit into the broker's {@code max-request-size}
     * @param deliverAt at most 366 days ahead; a time in the past means at once
     * @return the receipts in the order of the records, once the messages are durable
     * @throws IllegalArgumentException unless the records have exactly one topic
     */
    CompletableFuture<List<ScheduleReceipt>> schedule(List<ProducerRecord> records, Instant deliverAt);

    /**
     * Cancels a delayed message, or rolls back a half message. The call blocks, and can be repeated.
     *
     * @param id the message's id
     * @return CANCELLED if the message will never be delivered; any other state means that it was too late
     * @throws MillraceException UNKNOWN_SCHEDULED_MESSAGE if the id is wrong, or the message finished long ago
     */
    ScheduledMessage.State cancel(String id);

    /**
     * Describes a message. The call blocks.
     *
     * @param id the message's id
     * @param includeRecord whether to read the record of an unfinished message, which needs the right to read its topic
     * @return the message
     * @throws MillraceException UNKNOWN_SCHEDULED_MESSAGE if the id is wrong, or the message finished long ago
     */
    ScheduledMessage describe(String id, boolean includeRecord);

    /**
     * Lists the unfinished messages of a topic in the order in which they were stored. The call blocks.
     *
     * @param topic the topic's name
     * @param limit the maximum number of messages
     * @return the messages, without their records
     * @throws MillraceException UNKNOWN_TOPIC
     */
    List<ScheduledMessage> list(String topic, int limit);

    /**
     * Creates a producer of half messages with a check interval of 30 seconds.
     *
     * @param topic the topic's name
     * @param group the name of all producers that can look up each other's local transactions
     * @param checker looks up the outcome of a local transaction
     * @return a producer, which responds to checks until it or the client is closed
     */
    default HalfMessageProducer halfMessageProducer(String topic, String group, HalfMessageProducer.Checker checker) {
        return halfMessageProducer(topic, group, Duration.ofSeconds(30), checker);
    }

    /**
     * Creates a producer of half messages.
     *
     * @param topic the topic's name
     * @param group the name of all producers that can look up each other's local transactions
     * @param checkInterval the time until the first check of an undecided message, and between the first two; it
     *     then doubles with each check
     * @param checker looks up the outcome of a local transaction
     * @return a producer, which responds to checks until it or the client is closed
     * @throws IllegalArgumentException unless the interval is from 100 ms to 24 hours
     */
    HalfMessageProducer halfMessageProducer(
            String topic, String group, Duration checkInterval, HalfMessageProducer.Checker checker);
}
