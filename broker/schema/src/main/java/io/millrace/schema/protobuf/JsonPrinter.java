package io.millrace.schema.protobuf;

import static java.util.stream.Collectors.joining;

import com.fasterxml.jackson.core.io.JsonStringEncoder;
import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.NullValue;
import com.google.protobuf.util.Durations;
import com.google.protobuf.util.Timestamps;
import io.millrace.schema.format.Budget;
import io.millrace.schema.protobuf.MessageReader.Decoded;
import java.io.IOException;
import java.math.BigDecimal;
import java.time.Instant;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * The printer of Protobuf's JSON mapping, adapted to filters. It uses the field names of the .proto file, prints 64-bit
 * integers as numbers, and omits an unset field only if the field has explicit presence.
 */
final class JsonPrinter {
    private static final Pattern SPECIAL_FORM = Pattern.compile(
            "(Double|Float|U?Int32|U?Int64|Bool|String|Bytes|List|)Value|Struct|Timestamp|Duration|FieldMask|Any");

    private final StringBuilder out = new StringBuilder();
    private final Symbols symbols;
    private final Budget budget;
    private int depth;

    JsonPrinter(Symbols symbols, Budget budget) {
        this.symbols = symbols;
        this.budget = budget;
    }

    String print(Decoded message) throws IOException {
        message(message);
        return out.toString();
    }

    private static boolean hasSpecialForm(Descriptor type) {
        return BuiltInImports.isWellKnown(type)
                && SPECIAL_FORM.matcher(type.getName()).matches();
    }

    private void message(Decoded message) throws IOException {
        depth++;
        switch (hasSpecialForm(message.type) ? message.type.getName() : "") {
            case "" -> object(message);
            case "Timestamp", "Duration" -> time(message, (Long) message.get(1), (Integer) message.get(2));
            case "Any" -> any(utf8(message.get(1)), message);
            case "FieldMask" ->
                string(message.all(1).stream()
                        .map(path -> DescriptorBuilder.jsonName(utf8(path)))
                        .collect(joining(",")));
            // A wrapper, Struct or ListValue has one field. A Value has one case, and its first is null.
            default ->
                field(message, message.values.keySet().stream().findAny().orElse(message.type.findFieldByNumber(1)));
        }
        depth--;
    }

    private void time(Decoded message, long seconds, int nanos) throws IOException {
        if (message.type.getName().equals("Timestamp") && Timestamps.isValid(seconds, nanos)) {
            string(Instant.ofEpochSecond(seconds, nanos).toString());
        } else if (message.type.getName().equals("Duration") && Durations.isValid(seconds, nanos)) {
            string(BigDecimal.valueOf(nanos, 9)
                            .add(BigDecimal.valueOf(seconds))
                            .stripTrailingZeros()
                            .toPlainString() + "s");
        } else {
            object(message);
        }
    }

    private void any(String url, Decoded any) throws IOException {
        if (!(symbols.find("", url.substring(url.lastIndexOf('/') + 1)) instanceof Descriptor type)) {
            object(any);
            return;
        }
        Decoded content = new Decoded(type);
        new MessageReader((ByteString) any.get(2), symbols, budget).read(type, content, depth);
        append("{\"@type\":");
        string(url);
        if (hasSpecialForm(type)) {
            key("value");
            message(content);
        } else {
            fields(content);
        }
        append("}");
    }

    private void object(Decoded message) throws IOException {
        append("{");
        fields(message);
        append("}");
    }

    private void fields(Decoded message) throws IOException {
        for (FieldDescriptor field : message.type.getFields()) {
            budget.spend(1);
            if (!field.hasPresence() || message.values.containsKey(field)) {
                key(field.getName());
                field(message, field);
            }
        }
    }

    private void field(Decoded message, FieldDescriptor field) throws IOException {
        if (field.isMapField()) {
            map(field.getMessageType(), message.all(field.getNumber()));
        } else if (field.isRepeated()) {
            append("[");
            for (Object element : message.all(field.getNumber())) {
                separate();
                value(field, element);
            }
            append("]");
        } else {
            value(field, message.get(field.getNumber()));
        }
    }

    private void map(Descriptor type, List<Object> entries) throws IOException {
        Map<String, Object> lastValues = new LinkedHashMap<>();
        for (Object entry : entries) {
            Object key = ((Decoded) entry).get(1);
            String name = key instanceof ByteString ? utf8(key) : ProtoPrinter.literal(type.findFieldByNumber(1), key);
            lastValues.put(name, ((Decoded) entry).get(2));
        }
        append("{");
        for (var entry : lastValues.entrySet()) {
            key(entry.getKey());
            value(type.findFieldByNumber(2), entry.getValue());
        }
        append("}");
    }

    private void value(FieldDescriptor field, Object value) throws IOException {
        switch (field.getJavaType()) {
            case MESSAGE -> message((Decoded) value);
            case STRING -> string(utf8(value));
            case BYTE_STRING -> string(Base64.getEncoder().encodeToString(((ByteString) value).toByteArray()));
            case FLOAT, DOUBLE ->
                append(Double.isFinite(((Number) value).doubleValue()) ? value.toString() : "\"" + value + "\"");
            case ENUM -> {
                var constant = field.getEnumType().findValueByNumber((Integer) value);
                String text = constant == null ? value.toString() : '"' + constant.getName() + '"';
                append(field.getEnumType().equals(NullValue.getDescriptor()) ? "null" : text);
            }
            default -> append(ProtoPrinter.literal(field, value));
        }
    }

    private static String utf8(Object bytes) {
        return ((ByteString) bytes).toStringUtf8();
    }

    private void key(String name) {
        separate();
        string(name);
        append(":");
    }

    private void separate() {
        char last = out.charAt(out.length() - 1);
        append(last == '{' || last == '[' ? "" : ",");
    }

    private void string(String text) {
        long length = 2;
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            length += c < ' ' || c == '"' || c == '\\' ? 6 : 1;
        }
        budget.spend(length);
        JsonStringEncoder.getInstance().quoteAsString(text, out.append('"'));
        out.append('"');
    }

    private void append(String text) {
        budget.spend(text.length());
        out.append(text);
    }
}
