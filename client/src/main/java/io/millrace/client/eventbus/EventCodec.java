package io.millrace.client.eventbus;

import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.queue.QueueMessage;
import io.millrace.client.serialization.Deserializer;
import io.millrace.client.serialization.JsonSerde;
import io.millrace.client.serialization.SerializationException;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Header;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** The conversion between events and records: CloudEvents 1.0, Kafka protocol binding, section 3.2 (binary mode). */
final class EventCodec {
    private static final Header SPEC_VERSION = header("ce_specversion", "1.0");
    private static final Header CONTENT_TYPE = header("content-type", "application/json");
    private static final String QUALIFIED_TYPE = "ce_qualifiedtype";
    private static final String ID = "ce_id";
    private static final int ATTRIBUTE_BYTES_MAX = 4096;

    /** The headers that the bus writes. All others belong to the application. */
    private static final Set<String> OWN_HEADERS = Set.of(
            SPEC_VERSION.key(),
            CONTENT_TYPE.key(),
            ID,
            "ce_source",
            "ce_type",
            "ce_time",
            "ce_subject",
            QUALIFIED_TYPE);

    private final JsonSerde<Object> json;
    private final Header source;

    /** A prefix and a counter make unique ids without a call to the secure random generator for each event. */
    private final String idPrefix = UUID.randomUUID() + "-";

    private final AtomicLong sequence = new AtomicLong();

    EventCodec(JsonSerde<Object> json, String service) {
        this.json = json;
        this.source = header("ce_source", "/" + URLEncoder.encode(service, StandardCharsets.UTF_8));
    }

    ProducerRecord encode(String topic, EventName name, String aggregateId, Object event, Map<String, String> given) {
        Instant now = Instant.now();
        Bytes key = Bytes.utf8(aggregateId);
        List<Header> headers = new ArrayList<>(List.of(
                SPEC_VERSION,
                CONTENT_TYPE,
                source,
                idHeader(given.get(ID)),
                header("ce_type", name.type()),
                header("ce_time", now.toString()),
                new Header("ce_subject", key)));
        if (name.qualifiedType() != null) {
            headers.add(header(QUALIFIED_TYPE, name.qualifiedType()));
        }
        given.forEach((headerName, value) -> {
            if (!OWN_HEADERS.contains(headerName)) {
                headers.add(header(headerName, value));
            } else if (!headerName.equals(ID)) {
                throw new IllegalArgumentException("Cannot publish " + name + " with the header " + headerName
                        + ", because the bus sets it. Use another name");
            }
        });
        return new ProducerRecord(topic, null, key, json.serialize(topic, event), now.toEpochMilli(), headers);
    }

    /** Refuses an id for which subscribers would reject the event. */
    private Header idHeader(@Nullable String given) {
        Bytes id = Bytes.utf8(given == null ? idPrefix + sequence.incrementAndGet() : given);
        if (id.size() == 0 || id.size() > ATTRIBUTE_BYTES_MAX) {
            throw new IllegalArgumentException(
                    "The header " + ID + " has " + id.size() + " bytes, but must have 1 to " + ATTRIBUTE_BYTES_MAX);
        }
        return new Header(ID, id);
    }

    /** Returns the name of the event's type. Throws {@link SerializationException} if the record has none. */
    static EventName name(ConsumerRecord record) {
        return new EventName(
                required(record, "ce_type"), Header.lastText(record.headers(), QUALIFIED_TYPE, ATTRIBUTE_BYTES_MAX));
    }

    /** Throws {@link SerializationException} if the attributes or the data are invalid. */
    static <T> Envelope<T> decode(QueueMessage message, Deserializer<? extends T> deserializer) {
        ConsumerRecord record = message.record();
        Bytes key = record.key();
        Bytes value = record.value();
        T event = value == null ? null : deserializer.deserialize(record.topic(), value);
        if (event == null) {
            throw new SerializationException("The event has no data", null);
        }
        return new Envelope<>(
                required(record, ID),
                required(record, "ce_source"),
                required(record, "ce_type"),
                key == null ? null : key.toUtf8(),
                time(record),
                message.deliveryCount(),
                event,
                applicationHeaders(record));
    }

    private static Map<String, String> applicationHeaders(ConsumerRecord record) {
        Map<String, String> headers = new LinkedHashMap<>();
        for (Header header : record.headers()) {
            if (header.value() == null) {
                headers.remove(header.key());
            } else if (!OWN_HEADERS.contains(header.key())) {
                headers.put(header.key(), header.value().toUtf8());
            }
        }
        return headers;
    }

    private static Instant time(ConsumerRecord record) {
        String time = Header.lastText(record.headers(), "ce_time", ATTRIBUTE_BYTES_MAX);
        try {
            return time == null
                    ? Instant.ofEpochMilli(record.timestampMillis())
                    : OffsetDateTime.parse(time).toInstant();
        } catch (DateTimeParseException e) {
            throw new SerializationException("The header ce_time is not an RFC 3339 timestamp: " + time, e);
        }
    }

    private static String required(ConsumerRecord record, String name) {
        String value = Header.lastText(record.headers(), name, ATTRIBUTE_BYTES_MAX);
        if (value == null || value.isEmpty()) {
            throw new SerializationException(
                    "The record is not a binary-mode CloudEvent: it needs the header " + name + " with 1 to "
                            + ATTRIBUTE_BYTES_MAX + " bytes",
                    null);
        }
        return value;
    }

    private static Header header(String name, String value) {
        return new Header(name, Bytes.utf8(value));
    }
}
