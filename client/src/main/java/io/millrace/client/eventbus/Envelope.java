package io.millrace.client.eventbus;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * A received event with its CloudEvents attributes.
 *
 * @param <T> the event type
 * @param id the id, which is unique within the source and is the same for each delivery
 * @param source the URI reference of the publisher
 * @param type the name of the event type
 * @param aggregateId the record's key, or null if another tool wrote the event without one
 * @param time the time of publication, or the record's timestamp if the event has no time
 * @param deliveryCount 1 for the first delivery
 * @param event the event
 */
public record Envelope<T>(
        String id,
        String source,
        String type,
        @Nullable String aggregateId,
        Instant time,
        int deliveryCount,
        T event) {}
