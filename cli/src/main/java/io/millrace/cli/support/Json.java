package io.millrace.cli.support;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import com.google.protobuf.Message;
import io.millrace.protocol.protobuf.JsonForm;
import io.millrace.protocol.text.TerminalText;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A writer for single-line JSON documents. It uses only Jackson's streaming API, because data binding would double the
 * startup time. Field names and types follow the same conventions as the HTTP API.
 */
public final class Json {
    private static final JsonFactory FACTORY = new JsonFactory();

    private Json() {}

    /** Writes one document. */
    public interface Writer {
        void writeTo(JsonGenerator json) throws IOException;
    }

    /** Writes one element of an array. */
    public interface ItemWriter<T> {
        void write(T item) throws IOException;
    }

    public static String line(Writer writer) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (JsonGenerator json = FACTORY.createGenerator(bytes)) {
            writer.writeTo(json);
        } catch (IOException e) {
            throw new UncheckedIOException("unexpected I/O error while writing JSON to memory", e);
        }
        return TerminalText.escape(bytes.toString(StandardCharsets.UTF_8)) + "\n"; // Jackson escapes only C0.
    }

    /** Returns a message as one line, with the same fields as in the HTTP API. */
    public static String line(Message message) {
        return line(out -> write(out, message));
    }

    static void write(JsonGenerator out, @Nullable Object value) throws IOException {
        switch (value) {
            case Message message -> write(out, JsonForm.of(message));
            case JsonObject object -> write(out, object.fields());
            case Map<?, ?> fields -> {
                out.writeStartObject();
                for (Map.Entry<?, ?> field : fields.entrySet()) {
                    out.writeFieldName(field.getKey().toString());
                    write(out, field.getValue());
                }
                out.writeEndObject();
            }
            case List<?> items -> {
                out.writeStartArray();
                for (Object item : items) {
                    write(out, item);
                }
                out.writeEndArray();
            }
            case null, default -> out.writeObject(value instanceof Optional<?> ? null : value);
        }
    }

    /** Writes an array field. {@code value} writes one complete JSON value for each item. */
    public static <T> void writeArray(JsonGenerator out, String name, Iterable<T> items, ItemWriter<T> value)
            throws IOException {
        out.writeArrayFieldStart(name);
        for (T item : items) {
            value.write(item);
        }
        out.writeEndArray();
    }

    /** Writes an array field with one object for each item. {@code fields} writes only the object's fields. */
    public static <T> void writeObjects(JsonGenerator out, String name, Iterable<T> items, ItemWriter<T> fields)
            throws IOException {
        writeArray(out, name, items, item -> {
            out.writeStartObject();
            fields.write(item);
            out.writeEndObject();
        });
    }
}
