package io.millrace.client.queue;

/**
 * A share group in a listing. Immutable.
 *
 * @param name the group's name
 * @param members the number of workers, including those that poll
 * @param paused whether an operator or the circuit breaker has paused deliveries
 * @param pausedByOperator whether the setting {@code paused} is on
 */
public record ShareGroupListing(String name, int members, boolean paused, boolean pausedByOperator) {
    /**
     * Creates the listing of a group that no operator has paused.
     *
     * @param name the group's name
     * @param members the number of consumers
     * @param paused whether the circuit breaker has paused deliveries
     */
    public ShareGroupListing(String name, int members, boolean paused) {
        this(name, members, paused, false);
    }
}
