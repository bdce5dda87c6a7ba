package io.millrace.client.queue;

/**
 * A share group in a listing. Immutable.
 *
 * @param name the group's name
 * @param members the number of consumers
 * @param paused whether the circuit breaker has paused deliveries
 */
public record ShareGroupListing(String name, int members, boolean paused) {}
