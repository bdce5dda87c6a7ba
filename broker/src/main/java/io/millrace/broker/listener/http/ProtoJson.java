package io.millrace.broker.listener.http;

import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.MapEntry;
import com.google.protobuf.Message;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * The conversion of gRPC responses to the JSON conventions in {@code openapi.yaml}. Protobuf's own printer does not
 * follow them: it prints 64-bit integers as strings and omits unset fields.
 */
public final class ProtoJson {
    private static final Pattern UNDERSCORE = Pattern.compile("_(.)");

    private ProtoJson() {}

    /** Returns all fields as values that Jackson can write. An unset optional field becomes null. */
    static Map<String, Object> fields(Message message) {
        Map<String, Object> fields = new LinkedHashMap<>();
        for (FieldDescriptor field : message.getDescriptorForType().getFields()) {
            Object value = message.getField(field);
            if (field.isMapField()) {
                fields.put(field.getJsonName(), map((List<?>) value));
            } else if (field.hasPresence() && !message.hasField(field)) {
                fields.put(field.getJsonName(), Optional.empty());
            } else {
                fields.put(field.getJsonName(), plain(value));
            }
        }
        return fields;
    }

    /** Returns the data of a gRPC error with its snake_case keys in lowerCamelCase. */
    public static Map<String, String> errorData(Map<String, String> data) {
        Map<String, String> renamed = new TreeMap<>();
        data.forEach((key, value) -> renamed.put(
                UNDERSCORE.matcher(key).replaceAll(match -> match.group(1).toUpperCase(Locale.ROOT)), value));
        return renamed;
    }

    private static Map<String, Object> map(List<?> entries) {
        Map<String, Object> map = new TreeMap<>();
        for (Object element : entries) {
            MapEntry<?, ?> entry = (MapEntry<?, ?>) element;
            map.put(entry.getKey().toString(), plain(entry.getValue()));
        }
        return map;
    }

    private static Object plain(Object value) {
        if (value instanceof Message message) {
            return fields(message);
        } else if (value instanceof List<?> list) {
            return list.stream().map(ProtoJson::plain).toList();
        } else if (value instanceof EnumValueDescriptor constant) {
            return constant.getName();
        }
        return value;
    }
}
