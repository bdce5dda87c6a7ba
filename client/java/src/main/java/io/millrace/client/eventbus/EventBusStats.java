package io.millrace.client.eventbus;

/**
 * The counters of an {@link EventBus} since it was created. They are not read atomically.
 *
 * @param published the events that were written
 * @param publishFailed the events whose write failed
 * @param handled the handler calls that returned
 * @param handlerFailed the handler calls that threw an exception
 * @param handlerNanos the total duration of all finished handler calls
 * @param malformed the deliveries that were rejected because they could not be deserialized
 * @param unhandled the deliveries that were released because their type had no handler
 * @param topics the topics that are subscribed now
 */
public record EventBusStats(
        long published,
        long publishFailed,
        long handled,
        long handlerFailed,
        long handlerNanos,
        long malformed,
        long unhandled,
        int topics) {}
