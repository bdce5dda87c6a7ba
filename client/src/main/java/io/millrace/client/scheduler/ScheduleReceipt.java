package io.millrace.client.scheduler;

import java.time.Instant;

/**
 * The confirmation that a delayed message is durable.
 *
 * @param id the id with which the message can be described or cancelled
 * @param deliverAt the earliest time of the delivery
 */
public record ScheduleReceipt(String id, Instant deliverAt) {}
