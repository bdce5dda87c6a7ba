package io.millrace.client.eventbus;

/**
 * The counters of an {@link EventBus} since it was created. They are not read atomically.
 *
 * @param published the events that were written or scheduled
 * @param publishFailed the events whose write failed
 * @param handled the handler calls that returned
 * @param handlerFailed the handler calls that threw an exception
 * @param handlerNanos the total duration of all finished handler calls
 * @param malformed the deliveries that were rejected because they could not be deserialized, or had an ambiguous
 *     type
 * @param unhandled the deliveries that were released because their type had no handler
 * @param ignored the deliveries that were skipped because of {@link EventBus#ignoreUnknownTypes}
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
        long ignored,
        int topics) {}
