package io.millrace.broker.listener.kafka.differential;

import com.fasterxml.jackson.core.json.JsonReadFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.millrace.shaded.kafka.common.Uuid;
import io.millrace.shaded.kafka.common.protocol.ApiKeys;
import io.millrace.shaded.kafka.common.protocol.ApiMessage;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.shaded.kafka.common.protocol.Message;
import io.millrace.shaded.kafka.common.protocol.types.BoundField;
import io.millrace.shaded.kafka.common.protocol.types.Schema;
import io.millrace.shaded.kafka.common.protocol.types.TaggedFields;
import io.millrace.shaded.kafka.common.record.internal.BaseRecords;
import io.millrace.shaded.kafka.common.record.internal.MemoryRecords;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Field;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Stream;

/** Converts Kafka's messages from and to JSON, with the field names of the generated classes. */
final class Messages {
    static final ObjectMapper JSON = JsonMapper.builder()
            .enable(JsonReadFeature.ALLOW_UNQUOTED_FIELD_NAMES, JsonReadFeature.ALLOW_SINGLE_QUOTES)
            .build();

    private Messages() {}

    /** Parses JSON with optional quotes around names. Each {@code ?} stands for the next argument. */
    static JsonNode json(String template, Object... arguments) {
        String[] parts = template.split("\\?", -1);
        if (parts.length != arguments.length + 1) {
            throw new IllegalArgumentException(arguments.length + " arguments do not fit " + template);
        }
        try {
            StringBuilder text = new StringBuilder(parts[0]);
            for (int i = 0; i < arguments.length; i++) {
                text.append(JSON.writeValueAsString(arguments[i])).append(parts[i + 1]);
            }
            return JSON.readTree(text.toString());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Builds a request. It omits the fields that the version does not have. */
    static ApiMessage request(ApiKeys api, int version, JsonNode fields)
            throws ReflectiveOperationException, IOException {
        return (ApiMessage) fromJson(fields, api.messageType.newRequest().getClass(), version);
    }

    private static Object fromJson(JsonNode node, Type type, int version)
            throws ReflectiveOperationException, IOException {
        if (node.isNull()) {
            return null;
        } else if (type instanceof ParameterizedType list) {
            return fill(new ArrayList<>(), node, list, version);
        }
        Class<?> target = (Class<?>) type;
        if (Collection.class.isAssignableFrom(target)) {
            return fill(
                    target.getConstructor().newInstance(),
                    node,
                    (ParameterizedType) target.getGenericSuperclass(),
                    version);
        } else if (target == Uuid.class) {
            return Uuid.fromString(node.asText());
        } else if (target == BaseRecords.class) {
            return MemoryRecords.readableRecords(ByteBuffer.wrap(node.binaryValue()));
        } else if (!Message.class.isAssignableFrom(target)) {
            return JSON.treeToValue(node, target);
        }
        Object message = target.getConstructor().newInstance();
        List<Field> present = fields(target, version);
        for (String name : (Iterable<String>) node::fieldNames) {
            Field field = target.getDeclaredField(name);
            if (present.contains(field)) {
                field.setAccessible(true);
                field.set(message, fromJson(node.get(name), field.getGenericType(), version));
            }
        }
        return message;
    }

    @SuppressWarnings("unchecked")
    private static Object fill(Object collection, JsonNode elements, ParameterizedType type, int version)
            throws ReflectiveOperationException, IOException {
        for (JsonNode element : elements) {
            ((Collection<Object>) collection).add(fromJson(element, type.getActualTypeArguments()[0], version));
        }
        return collection;
    }

    /** Returns the fields that the version has. Error codes become names, and batches are decoded. */
    static JsonNode toJson(Object value, int version) throws ReflectiveOperationException {
        return switch (value) {
            case Message _ -> {
                ObjectNode object = JSON.createObjectNode();
                for (Field field : fields(value.getClass(), version)) {
                    field.setAccessible(true);
                    Object content = field.get(value);
                    boolean isError = field.getName().matches(".*[eE]rrorCode");
                    object.set(
                            field.getName(),
                            toJson(isError ? Errors.forCode((Short) content).name() : content, version));
                }
                yield object;
            }
            case Collection<?> elements -> {
                ArrayNode array = JSON.createArrayNode();
                for (Object element : elements) {
                    array.add(toJson(element, version));
                }
                yield array;
            }
            case MemoryRecords records -> Batches.decode(records.buffer());
            case null, default -> JSON.valueToTree(value instanceof Uuid ? value.toString() : value);
        };
    }

    private static List<Field> fields(Class<?> message, int version) throws ReflectiveOperationException {
        Schema[] schemas = (Schema[]) message.getField("SCHEMAS").get(null);
        Set<String> names = new HashSet<>();
        for (BoundField field : schemas[version].fields()) {
            names.add(field.def.name.replace("_", ""));
            if (field.def.type instanceof TaggedFields tagged) {
                tagged.fields().values().forEach(each -> names.add(each.name.replace("_", "")));
            }
        }
        return Stream.of(message.getDeclaredFields())
                .filter(field -> names.contains(field.getName().toLowerCase(Locale.ROOT)))
                .toList();
    }
}
