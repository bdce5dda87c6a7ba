package io.millrace.protocol.protobuf;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.MapEntry;
import com.google.protobuf.Message;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The JSON form of a message, which the HTTP API returns and the CLI prints. It differs from protobuf's own mapping:
 * 64-bit integers are numbers, every field is present, and bytes that are text appear as text.
 */
public final class JsonForm {
    /** The suffix of the name of a {@code bytes} field whose content is not text, and therefore is in Base64. */
    public static final String BASE64 = "Base64";

    private JsonForm() {}

    /**
     * Returns all fields of a message by their JSON names, in the order of its definition. A value is a string, a
     * number, a boolean, a list, a map, or {@code Optional.empty()} for an unset optional field, which stands for null.
     */
    public static Map<String, Object> of(Message message) {
        Map<String, Object> fields = new LinkedHashMap<>();
        for (FieldDescriptor field : message.getDescriptorForType().getFields()) {
            Object value = message.getField(field);
            if (field.isMapField()) {
                fields.put(field.getJsonName(), map((List<?>) value));
            } else if (field.hasPresence() && !message.hasField(field)) {
                fields.put(field.getJsonName(), Optional.empty());
            } else if (value instanceof ByteString bytes && isText(bytes)) {
                fields.put(field.getJsonName(), bytes.toStringUtf8());
            } else if (value instanceof ByteString bytes) {
                fields.put(field.getJsonName() + BASE64, Base64.getEncoder().encodeToString(bytes.toByteArray()));
            } else {
                fields.put(field.getJsonName(), plain(value));
            }
        }
        return fields;
    }

    /** Control characters other than whitespace indicate a binary format, and would take six bytes each in JSON. */
    private static boolean isText(ByteString bytes) {
        for (int i = 0; i < bytes.size(); i++) {
            byte next = bytes.byteAt(i);
            if (next >= 0 && next < ' ' && next != '\t' && next != '\n' && next != '\r') {
                return false;
            }
        }
        return bytes.isValidUtf8();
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
        return switch (value) {
            case Message message -> of(message);
            case List<?> list -> list.stream().map(JsonForm::plain).toList();
            case EnumValueDescriptor constant -> constant.getName();
            default -> value;
        };
    }
}
