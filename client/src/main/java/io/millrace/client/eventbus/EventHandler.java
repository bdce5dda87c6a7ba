package io.millrace.client.eventbus;

/**
 * A handler of events. It runs concurrently for different aggregates, and may receive an event more than once.
 *
 * @param <T> the event type
 */
@FunctionalInterface
public interface EventHandler<T> {
    /**
     * Handles an event, which is acknowledged when this method returns.
     *
     * @param event the event
     * @throws Exception to retry the event. After the last retry, it becomes a dead letter
     */
    void handle(T event) throws Exception;
}
