package io.millrace.client.queue;

import io.millrace.client.consumer.ConsumerRecord;

/**
 * A message that a share group failed to process. Immutable.
 *
 * @param record the record in the dead-letter topic, with its position there
 * @param group the group that failed, or empty for the dead letter of a route or a half message
 * @param originalPartition the partition in the original topic
 * @param originalOffset the offset in the original topic
 * @param reason why the last delivery failed
 * @param retries the number of deliveries after the first
 * @param deliveryCount how many times a consumer has received it, without postponed deliveries; 0 if it has failed
 *     before its first delivery, for example in a filter
 * @param lastConsumer the consumer of the last delivery, such as {@code mailer at 10.0.0.7 as User:ann}, or empty if
 *     it is not known
 */
public record DeadLetter(
        ConsumerRecord record,
        String group,
        int originalPartition,
        long originalOffset,
        String reason,
        int retries,
        int deliveryCount,
        String lastConsumer) {}
