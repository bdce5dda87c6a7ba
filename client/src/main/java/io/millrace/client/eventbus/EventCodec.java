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
import java.util.List;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicLong;

/** The conversion between events and records: CloudEvents 1.0, Kafka protocol binding, section 3.2 (binary mode). */
final class EventCodec {
    private static final Header SPEC_VERSION = header("ce_specversion", "1.0");
    private static final Header CONTENT_TYPE = header("content-type", "application/json");
    private static final String QUALIFIED_TYPE = "ce_qualifiedtype";
    private static final int ATTRIBUTE_BYTES_MAX = 4096;

    private final JsonSerde<Object> json;
    private final Header source;

    /** A prefix and a counter make unique ids without a call to the secure random generator for each event. */
    private final String idPrefix = UUID.randomUUID() + "-";

    private final AtomicLong sequence = new AtomicLong();

    EventCodec(JsonSerde<Object> json, String service) {
        this.json = json;
        this.source = header("ce_source", "/" + URLEncoder.encode(service, StandardCharsets.UTF_8));
    }

    ProducerRecord encode(String topic, EventName name, String aggregateId, Object event) {
        Instant now = Instant.now();
        Bytes key = Bytes.utf8(aggregateId);
        List<Header> headers = new ArrayList<>(List.of(
                SPEC_VERSION,
                CONTENT_TYPE,
                source,
                header("ce_id", idPrefix + sequence.incrementAndGet()),
                header("ce_type", name.type()),
                header("ce_time", now.toString()),
                new Header("ce_subject", key)));
        if (name.qualifiedType() != null) {
            headers.add(header(QUALIFIED_TYPE, name.qualifiedType()));
        }
        return new ProducerRecord(topic, null, key, json.serialize(topic, event), now.toEpochMilli(), headers);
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
                required(record, "ce_id"),
                required(record, "ce_source"),
                required(record, "ce_type"),
                key == null ? null : key.toUtf8(),
                time(record),
                message.deliveryCount(),
                event);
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
