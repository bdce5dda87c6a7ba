package io.millrace.broker.listener.http;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MapEntry;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import io.millrace.common.net.ClientText;
import io.millrace.node.error.ApiException;
import io.millrace.node.error.RequestError;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * The conversion between messages and JSON, with the conventions of the OpenAPI document. Protobuf's own printer does
 * not follow them: it prints 64-bit integers as strings and omits unset fields.
 */
final class ProtoJson {
    private static final Pattern UNDERSCORE = Pattern.compile("_(.)");

    private static final int NUMBER_LENGTH_MAX = 64;
    private static final Pattern LARGE_EXPONENT = Pattern.compile("[eE][-+]?\\p{Nd}{3}");

    private ProtoJson() {}

    /** The Jackson serializer of all messages. */
    static final class Serializer extends JsonSerializer<Message> {
        @Override
        public void serialize(Message message, JsonGenerator out, SerializerProvider provider) throws IOException {
            provider.defaultSerializeValue(fields(message), out);
        }
    }

    /**
     * Parses a request.
     *
     * @throws ApiException INVALID_REQUEST if the JSON is malformed, exceeds a limit or does not match the message
     */
    static <Q extends Message> Q parse(Q prototype, String json) {
        Descriptor type = prototype.getDescriptorForType();
        if (type.findFieldByName("password") == null) {
            return parseMessage(prototype, json);
        }
        try {
            return parseMessage(prototype, json);
        } catch (ApiException e) {
            // The parsers' errors quote the input, which may be a part of the password.
            List<String> fields =
                    type.getFields().stream().map(FieldDescriptor::getJsonName).toList();
            throw new RequestError.InvalidRequest(
                            "body",
                            "must be a JSON object with valid values for the fields " + fields
                                    + "; details are omitted because the body may contain a password")
                    .asException();
        }
    }

    @SuppressWarnings("unchecked") // A message's builder builds the same message type.
    private static <Q extends Message> Q parseMessage(Q prototype, String json) {
        // Protobuf's JSON parser has no limits of its own, so it gets only what has passed ours.
        JsonNode tree = Json.read(json, JsonNode.class);
        checkNumbers(prototype.getDescriptorForType(), tree);
        String checked = tree.toString();
        // Protobuf would encode an unpaired surrogate as '?', and so change a name after it has been authorized.
        if (!StandardCharsets.UTF_8.newEncoder().canEncode(checked)) {
            throw new RequestError.InvalidRequest("body", "contains an unpaired surrogate; send valid Unicode")
                    .asException();
        }
        Message.Builder builder = prototype.newBuilderForType();
        try {
            JsonFormat.parser().merge(checked, builder);
            return (Q) builder.build();
        } catch (InvalidProtocolBufferException e) {
            // Strip the exception class name that the underlying JSON parser prepends.
            String problem = String.valueOf(e.getMessage()).replaceFirst("^([a-z]+\\.)+[A-Z]\\w*: ", "");
            throw new RequestError.InvalidRequest("body", problem).asException();
        }
    }

    private static void checkNumbers(Descriptor type, JsonNode object) {
        for (FieldDescriptor field : type.getFields()) {
            if (!field.isMapField()) { // The maps in requests contain only strings.
                checkNumbers(field, object.path(field.getJsonName()));
                checkNumbers(field, object.path(field.getName()));
            }
        }
    }

    /** Rejects numbers such as {@code "1e999999999"}, which protobuf would expand to all their digits. */
    private static void checkNumbers(FieldDescriptor field, JsonNode value) {
        if (value.isArray()) {
            value.forEach(element -> checkNumbers(field, element));
        } else if (field.getJavaType() == FieldDescriptor.JavaType.MESSAGE) {
            if (value.isObject()) {
                checkNumbers(field.getMessageType(), value);
            }
        } else if (field.getLiteType().isPackable()) {
            String text = value.asText();
            if (text.length() > NUMBER_LENGTH_MAX
                    || LARGE_EXPONENT.matcher(text).find()) {
                throw new RequestError.InvalidRequest(
                                "body", field.getJsonName() + " is out of range: " + ClientText.escape(text))
                        .asException();
            }
        }
    }

    /** Returns all fields as values that Jackson can write. An unset optional field becomes null. */
    private static Map<String, Object> fields(Message message) {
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
    static Map<String, String> errorData(Map<String, String> data) {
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
        } else if (value instanceof ByteString bytes) {
            return Base64.getEncoder().encodeToString(bytes.toByteArray());
        } else if (value instanceof EnumValueDescriptor constant) {
            return constant.getName();
        }
        return value;
    }
}
