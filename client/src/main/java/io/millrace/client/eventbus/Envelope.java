package io.millrace.client.eventbus;

import java.time.Instant;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A received event with its CloudEvents attributes and headers.
 *
 * @param <T> the event type
 * @param id the id, which is unique within the source and is the same for each delivery
 * @param source the URI reference of the publisher
 * @param type the name of the event type
 * @param aggregateId the record's key, or null if another tool wrote the event without one
 * @param time the time of publication, or the record's timestamp if the event has no time
 * @param deliveryCount 1 for the first delivery
 * @param event the event
 * @param headers the record's headers, except those that the bus sets. Each has its last value, read as UTF-8. A header
 *     whose value is null is absent
 */
public record Envelope<T>(
        String id,
        String source,
        String type,
        @Nullable String aggregateId,
        Instant time,
        int deliveryCount,
        T event,
        Map<String, String> headers) {
    /** Makes an unmodifiable copy of the headers. */
    public Envelope {
        headers = headers.isEmpty() ? Map.of() : Collections.unmodifiableMap(new LinkedHashMap<>(headers));
    }

    /**
     * Creates an envelope without headers.
     *
     * @param id the id
     * @param source the URI reference of the publisher
     * @param type the name of the event type
     * @param aggregateId the record's key, or null
     * @param time the time of publication
     * @param deliveryCount 1 for the first delivery
     * @param event the event
     */
    public Envelope(
            String id,
            String source,
            String type,
            @Nullable String aggregateId,
            Instant time,
            int deliveryCount,
            T event) {
        this(id, source, type, aggregateId, time, deliveryCount, event, Map.of());
    }
}
