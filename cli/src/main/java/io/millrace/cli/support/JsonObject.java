package io.millrace.cli.support;

import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A JSON object for a command whose output combines several responses. A value is null, a string, a number, a boolean,
 * a message, another such object, or a list of these. Not thread-safe.
 */
public final class JsonObject {
    private final Map<String, @Nullable Object> fields = new LinkedHashMap<>();

    /** Returns an object with one field. */
    public static JsonObject of(String name, Object value) {
        return new JsonObject().with(name, value);
    }

    /** Appends a field. */
    public JsonObject with(String name, @Nullable Object value) {
        fields.put(name, value);
        return this;
    }

    /** Appends an array of converted items. */
    public <T> JsonObject with(String name, Collection<T> items, Function<T, Object> convert) {
        return with(name, items.stream().map(convert).toList());
    }

    /** Returns the object as one line. */
    public String line() {
        return Json.line(out -> Json.write(out, this));
    }

    Map<String, @Nullable Object> fields() {
        return fields;
    }
}
