package io.millrace.cli.support;

import com.fasterxml.jackson.core.JsonGenerator;
import com.google.protobuf.Message;
import io.millrace.client.common.HostPort;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.protobuf.JsonForm;
import io.millrace.protocol.security.Principal;
import java.io.IOException;
import java.lang.reflect.RecordComponent;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.UUID;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The {@code --json} form of a record of the client API. Every component becomes a field, so a command states only
 * where its output differs from the record. Not thread-safe.
 *
 * <p>An empty optional is null, and a duration is a number of milliseconds. A {@link TopicPartition} component becomes
 * the fields {@code topic} and {@code partition}.
 */
public final class JsonObject {
    private static final Set<Class<?>> TEXT_TYPES =
            Set.of(String.class, UUID.class, Instant.class, HostPort.class, Principal.class);

    /** The names of all {@link #values}, in the order of the output. */
    private final List<String> names = new ArrayList<>();

    private final Map<String, @Nullable Object> values = new HashMap<>();

    public static JsonObject of(Record record) {
        return new JsonObject().withAll(record);
    }

    /** Returns an object with one field. */
    public static JsonObject of(String name, Object value) {
        return new JsonObject().with(name, value);
    }

    /** Returns an object with one array of converted items. */
    public static <T> JsonObject of(String name, Collection<T> items, Function<T, Object> convert) {
        return new JsonObject().with(name, items, convert);
    }

    /** Replaces a field's value, or appends the field. */
    public JsonObject with(String name, @Nullable Object value) {
        if (!values.containsKey(name)) {
            names.add(name);
        }
        values.put(name, value);
        return this;
    }

    /** Replaces or appends an array of converted items. */
    public <T> JsonObject with(String name, Collection<T> items, Function<T, Object> convert) {
        return with(name, items.stream().map(convert).toList());
    }

    /** Adds the components of a record. */
    public JsonObject withAll(Record record) {
        for (RecordComponent component : record.getClass().getRecordComponents()) {
            Object value;
            try {
                value = component.getAccessor().invoke(record);
            } catch (ReflectiveOperationException e) {
                throw new IllegalArgumentException("cannot read " + component + " of " + record.getClass(), e);
            }
            if (value instanceof TopicPartition partition) {
                withAll(partition);
            } else {
                with(component.getName(), value);
            }
        }
        return this;
    }

    public JsonObject without(String name) {
        names.remove(indexOf(name));
        values.remove(name);
        return this;
    }

    /** Removes the fields that would be null. */
    public JsonObject withoutNulls() {
        values.values().removeIf(value -> unwrap(value) == null);
        names.retainAll(values.keySet());
        return this;
    }

    /** Returns the object as one line. */
    public String line() {
        return Json.line(out -> write(out, this));
    }

    /** Writes the fields into an object that the caller has started. */
    public void writeFields(JsonGenerator out) throws IOException {
        for (String name : names) {
            out.writeFieldName(name);
            write(out, unwrap(values.get(name)));
        }
    }

    private int indexOf(String name) {
        if (!values.containsKey(name)) {
            throw new IllegalArgumentException("no field '" + name + "' in " + names);
        }
        return names.indexOf(name);
    }

    private static @Nullable Object unwrap(@Nullable Object value) {
        if (value instanceof OptionalInt number) {
            return number.isPresent() ? number.getAsInt() : null;
        } else if (value instanceof OptionalLong number) {
            return number.isPresent() ? number.getAsLong() : null;
        } else if (value instanceof OptionalDouble number) {
            return number.isPresent() ? number.getAsDouble() : null;
        }
        return value instanceof Optional<?> optional ? optional.orElse(null) : value;
    }

    private static void write(JsonGenerator out, @Nullable Object value) throws IOException {
        if (value == null || value instanceof Number || value instanceof Boolean) {
            out.writeObject(value);
        } else if (TEXT_TYPES.contains(value.getClass())) {
            out.writeString(value.toString());
        } else if (value instanceof Enum<?> constant) {
            out.writeString(constant.name());
        } else if (value instanceof Duration duration) {
            out.writeNumber(duration.toMillis());
        } else if (value instanceof Message message) {
            write(out, JsonForm.of(message));
        } else if (value instanceof Record record) {
            write(out, of(record));
        } else if (value instanceof Map<?, ?> map) {
            JsonObject object = new JsonObject();
            map.forEach((key, element) -> object.with(key.toString(), element));
            write(out, object);
        } else if (value instanceof JsonObject object) {
            out.writeStartObject();
            object.writeFields(out);
            out.writeEndObject();
        } else if (value instanceof Collection<?> items) {
            out.writeStartArray();
            for (Object item : items) {
                write(out, item);
            }
            out.writeEndArray();
        } else {
            throw new IllegalArgumentException("no JSON form for " + value.getClass());
        }
    }
}
