package io.millrace.client.queue;

/**
 * A snapshot of a queue consumer's current state, and of its counters since it was created. Immutable.
 *
 * @param received the number of messages that brokers delivered, including redeliveries
 * @param acknowledged the number of acknowledgements that a broker confirmed
 * @param released the number of releases that a broker confirmed, including those of failed or timed out handlers
 * @param rejected the number of rejections that a broker confirmed
 * @param inFlight the number of messages that are leased now, including prefetched ones
 * @param postponed the number of postponements that a broker confirmed
 */
public record QueueConsumerStats(
        long received, long acknowledged, long released, long rejected, long inFlight, long postponed) {}
