package io.millrace.broker.logging;

import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.encoder.EncoderBase;
import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import io.millrace.partition.routing.ReplicaId;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.slf4j.event.KeyValuePair;

/**
 * A Logback encoder that writes one JSON object per line. The fields are time, level, logger, thread, broker and
 * message, plus partition, term, trace_id, span_id and error where they are known.
 *
 * <p>The partition comes from the first message argument that is a replica id, so callers need not pass it twice. Any
 * other fields are the event's key-value pairs.
 */
final class JsonLinesEncoder extends EncoderBase<ILoggingEvent> {
    private static final JsonFactory JSON = new JsonFactory();
    private static final byte[] EMPTY = {};

    private final int brokerId;

    JsonLinesEncoder(int brokerId) {
        this.brokerId = brokerId;
    }

    @Override
    public byte[] headerBytes() {
        return EMPTY;
    }

    @Override
    public byte[] footerBytes() {
        return EMPTY;
    }

    @Override
    public byte[] encode(ILoggingEvent event) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (JsonGenerator out = JSON.createGenerator(bytes)) {
            write(event, out);
        } catch (IOException e) {
            throw new UncheckedIOException("writing to memory failed", e);
        }
        bytes.write('\n');
        return bytes.toByteArray();
    }

    private void write(ILoggingEvent event, JsonGenerator out) throws IOException {
        out.writeStartObject();
        out.writeStringField("time", event.getInstant().toString());
        out.writeStringField("level", event.getLevel().toString());
        out.writeStringField("logger", event.getLoggerName());
        out.writeStringField("thread", event.getThreadName());
        out.writeNumberField("broker", brokerId);
        for (Map.Entry<String, Object> field : fields(event).entrySet()) {
            out.writeFieldName(field.getKey());
            if (field.getValue() instanceof Long || field.getValue() instanceof Integer) {
                out.writeNumber(((Number) field.getValue()).longValue());
            } else {
                out.writeString(String.valueOf(field.getValue()));
            }
        }
        out.writeStringField("message", event.getFormattedMessage());
        if (event.getThrowableProxy() != null) {
            out.writeStringField("error", ThrowableProxyUtil.asString(event.getThrowableProxy()));
        }
        out.writeEndObject();
    }

    private static Map<String, Object> fields(ILoggingEvent event) {
        Map<String, Object> fields = new TreeMap<>();
        replicaIn(event.getArgumentArray()).ifPresent(id -> {
            fields.put("partition", id.topic() + "-" + id.partition());
            fields.put("topic", id.topic());
        });
        for (String key : List.of("trace_id", "span_id")) {
            Optional.ofNullable(event.getMDCPropertyMap().get(key)).ifPresent(id -> fields.put(key, id));
        }
        if (event.getKeyValuePairs() != null) {
            for (KeyValuePair pair : event.getKeyValuePairs()) {
                fields.put(pair.key, pair.value == null ? "null" : pair.value);
            }
        }
        return fields;
    }

    private static Optional<ReplicaId> replicaIn(Object @org.jspecify.annotations.Nullable [] arguments) {
        if (arguments != null) {
            for (Object argument : arguments) {
                if (argument instanceof ReplicaId id) {
                    return Optional.of(id);
                }
            }
        }
        return Optional.empty();
    }
}
