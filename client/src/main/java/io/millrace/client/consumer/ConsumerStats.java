package io.millrace.client.consumer;

/**
 * A snapshot of a consumer's current state, and of its counters since it was created. Immutable.
 *
 * @param recordsConsumed the number of records that polls returned or that were passed to workers
 * @param assignedPartitions the number of partitions that are assigned now
 * @param lag the sum of {@link Consumer#lag} over those partitions, in records; an unknown lag counts as 0
 * @param lagMax the largest lag of those partitions, in records, or 0 if there are none
 */
public record ConsumerStats(long recordsConsumed, long assignedPartitions, long lag, long lagMax) {}
