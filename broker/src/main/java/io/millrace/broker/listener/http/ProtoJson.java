package io.millrace.broker.listener.http;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import io.millrace.common.net.ClientText;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.protocol.Base64Text;
import io.millrace.protocol.protobuf.JsonForm;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The conversion between messages and JSON, with the conventions of the OpenAPI document. Protobuf's own printer does
 * not follow them: it prints 64-bit integers as strings and omits unset fields.
 *
 * <p>A field of the type {@code bytes} is text in JSON. Other content is Base64, under the field's name with the suffix
 * {@value JsonForm#BASE64}. Protobuf's own mapping would decode a text such as "shipped" as Base64.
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
            provider.defaultSerializeValue(JsonForm.of(message), out);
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
        // Protobuf would encode an unpaired surrogate as '?', and so change a name after it has been authorized.
        if (!StandardCharsets.UTF_8.newEncoder().canEncode(tree.toString())) {
            throw new RequestError.InvalidRequest("body", "contains an unpaired surrogate; send valid Unicode")
                    .asException();
        }
        prepare(prototype.getDescriptorForType(), tree);
        Message.Builder builder = prototype.newBuilderForType();
        try {
            JsonFormat.parser().merge(tree.toString(), builder);
            return (Q) builder.build();
        } catch (InvalidProtocolBufferException e) {
            // Strip the exception class name that the underlying JSON parser prepends.
            String problem = String.valueOf(e.getMessage()).replaceFirst("^([a-z]+\\.)+[A-Z]\\w*: ", "");
            throw new RequestError.InvalidRequest("body", problem).asException();
        }
    }

    /** Checks the numbers of a message, and converts its bytes to protobuf's mapping. */
    private static void prepare(Descriptor type, JsonNode json) {
        if (!(json instanceof ObjectNode object)) {
            return; // protobuf's parser reports it
        }
        for (FieldDescriptor field : type.getFields()) {
            // Protobuf accepts both spellings of a name.
            for (String name : new TreeSet<>(List.of(field.getJsonName(), field.getName()))) {
                if (field.getType() == FieldDescriptor.Type.BYTES) {
                    encodeBytes(object, name);
                } else if (!field.isMapField()) { // The maps in requests contain only strings.
                    prepare(field, object.path(name));
                }
            }
        }
    }

    private static void encodeBytes(ObjectNode object, String name) {
        String text = removeString(object, name);
        String base64 = removeString(object, name + JsonForm.BASE64);
        if (text != null && base64 != null) {
            throw new RequestError.InvalidRequest(
                            "body", "has both " + name + " and " + name + JsonForm.BASE64 + "; send one")
                    .asException();
        } else if (text != null) {
            object.put(name, Base64.getEncoder().encodeToString(text.getBytes(StandardCharsets.UTF_8)));
        } else if (base64 != null) {
            object.put(name, validated(name + JsonForm.BASE64, base64));
        }
    }

    /** Protobuf's parser would pass malformed text to the JDK's flawed decoder. It accepts both alphabets of RFC 4648. */
    private static String validated(String name, String base64) {
        try {
            byte[] bytes = Base64Text.decode(base64.replace('-', '+').replace('_', '/'));
            return Base64.getEncoder().encodeToString(bytes);
        } catch (IllegalArgumentException e) {
            throw new RequestError.InvalidRequest("body", "invalid Base64 in " + name + ": " + e.getMessage())
                    .asException();
        }
    }

    private static @Nullable String removeString(ObjectNode object, String name) {
        JsonNode value = object.remove(name);
        if (value != null && !value.isNull() && !value.isTextual()) {
            String problem =
                    name + " must be a string or null; to send a number or a JSON document, put it in a string";
            throw new RequestError.InvalidRequest("body", problem).asException();
        }
        return value == null ? null : value.textValue();
    }

    /** Rejects numbers such as {@code "1e999999999"}, which protobuf would expand to all their digits. */
    private static void prepare(FieldDescriptor field, JsonNode value) {
        if (value.isArray()) {
            value.forEach(element -> prepare(field, element));
        } else if (field.getJavaType() == FieldDescriptor.JavaType.MESSAGE) {
            prepare(field.getMessageType(), value);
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

    /** Returns the data of a gRPC error with its snake_case keys in lowerCamelCase. */
    static Map<String, String> errorData(Map<String, String> data) {
        Map<String, String> renamed = new TreeMap<>();
        data.forEach((key, value) -> renamed.put(
                UNDERSCORE.matcher(key).replaceAll(match -> match.group(1).toUpperCase(Locale.ROOT)), value));
        return renamed;
    }
}
