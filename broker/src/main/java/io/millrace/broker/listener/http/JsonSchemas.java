package io.millrace.broker.listener.http;

import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.introspect.BeanPropertyDefinition;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.type.TypeFactory;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Internal;
import com.google.protobuf.Message;
import io.millrace.protocol.protobuf.JsonForm;
import java.lang.reflect.Method;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The JSON schemas of messages and records, as {@link ProtoJson} and {@link Json} convert them. Each message or record
 * becomes a named component, to which the returned schemas refer. Not thread-safe.
 */
final class JsonSchemas {
    /** A request may omit any field, and a response has all of them. */
    enum Use {
        REQUEST,
        RESPONSE
    }

    private static final Map<Class<?>, ObjectNode> SCALARS = Map.of(
            boolean.class, type("boolean"),
            int.class, type("integer"),
            long.class, type("integer").put("format", "int64"),
            Long.class, type("integer").put("format", "int64"),
            String.class, type("string"),
            Instant.class, type("string").put("format", "date-time"));

    private final ObjectNode components;
    private final ProtoComments comments;

    /** Creates an instance that adds the named schemas to {@code components}. */
    JsonSchemas(ObjectNode components, ProtoComments comments) {
        this.components = components;
        this.comments = comments;
    }

    ObjectNode ofMessage(Descriptor message, Use use) {
        String suffix = use == Use.REQUEST && !message.getName().endsWith("Request") ? "Input" : "";
        return component(message.getFullName() + suffix, object -> {
            object.put("description", comments.of(message));
            for (FieldDescriptor field : message.getFields()) {
                ObjectNode schema = ofField(field, use).put("description", comments.of(field));
                if (field.getType() == FieldDescriptor.Type.BYTES) {
                    addBytes(object, field.getJsonName(), schema);
                } else {
                    addProperty(object, field.getJsonName(), schema, use);
                }
            }
        });
    }

    private ObjectNode ofField(FieldDescriptor field, Use use) {
        if (field.isMapField()) {
            return mapOf(ofField(field.getMessageType().findFieldByName("value"), use));
        }
        ObjectNode value = switch (field.getType()) {
            case INT32, SINT32, SFIXED32 -> type("integer");
            case UINT32, FIXED32 -> type("integer").put("minimum", 0);
            case INT64, SINT64, SFIXED64 -> type("integer").put("format", "int64");
            case UINT64, FIXED64 -> type("integer").put("format", "int64").put("minimum", 0);
            case FLOAT, DOUBLE -> type("number");
            case BOOL -> type("boolean");
            case STRING, BYTES -> type("string");
            case ENUM -> enumOf(field.getEnumType().getValues());
            case MESSAGE, GROUP -> ofMessage(field.getMessageType(), use);
        };
        if (field.isRepeated()) {
            return arrayOf(value);
        }
        return field.hasPresence() ? nullable(value) : value;
    }

    /** Returns the schema of a response, which is a record or a message. */
    ObjectNode ofResponse(Class<?> type) {
        return ofType(TypeFactory.defaultInstance().constructType(type));
    }

    private ObjectNode ofType(JavaType type) {
        Class<?> raw = type.getRawClass();
        if (type.isCollectionLikeType()) {
            return arrayOf(ofType(type.getContentType()));
        } else if (type.isMapLikeType()) {
            return mapOf(ofType(type.getContentType()));
        } else if (raw.isEnum()) {
            return enumOf(Arrays.stream(raw.getEnumConstants())
                    .map(constant -> ((Enum<?>) constant).name())
                    .toList());
        } else if (raw.isRecord()) {
            return ofRecord(raw);
        } else if (Message.class.isAssignableFrom(raw)) {
            Message empty = Internal.getDefaultInstance(raw.asSubclass(Message.class));
            return ofMessage(empty.getDescriptorForType(), Use.RESPONSE);
        }
        return Objects.requireNonNull(SCALARS.get(raw), () -> "no JSON schema for " + type)
                .deepCopy();
    }

    private ObjectNode ofRecord(Class<?> record) {
        String name =
                record.getName().substring(record.getPackageName().length() + 1).replace('$', '.');
        return component(name, object -> {
            for (BeanPropertyDefinition property : Json.properties(record)) {
                addProperty(object, property.getName(), ofProperty(property), Use.RESPONSE);
            }
        });
    }

    private ObjectNode ofProperty(BeanPropertyDefinition property) {
        Method getter = property.getGetter().getAnnotated();
        ObjectNode value = ofType(property.getPrimaryType());
        return getter.getAnnotatedReturnType().isAnnotationPresent(Nullable.class) ? nullable(value) : value;
    }

    /** Returns a reference to an object's schema, which is defined on first use. */
    private ObjectNode component(String name, Consumer<ObjectNode> define) {
        if (!components.has(name)) {
            define.accept(components.putObject(name).put("type", "object").put("additionalProperties", false));
        }
        return any().put("$ref", "#/components/schemas/" + name);
    }

    private static void addProperty(ObjectNode object, String name, ObjectNode schema, Use use) {
        object.withObjectProperty("properties").set(name, schema);
        if (use == Use.RESPONSE) {
            object.withArrayProperty("required").add(name);
        }
    }

    /** Adds the two forms of a field. Neither is required, because a response has only one of them. */
    private static void addBytes(ObjectNode object, String name, ObjectNode asText) {
        ObjectNode asBase64 = type("string")
                .put("contentEncoding", "base64")
                .put("description", "Replaces " + name + " if the content is not text.");
        object.withObjectProperty("properties").<ObjectNode>set(name, asText).set(name + JsonForm.BASE64, asBase64);
    }

    private static ObjectNode enumOf(List<?> constants) {
        ObjectNode schema = type("string");
        constants.forEach(constant -> schema.withArrayProperty("enum").add(constant.toString()));
        return schema;
    }

    private static ObjectNode nullable(ObjectNode value) {
        ObjectNode schema = any();
        schema.putArray("anyOf").add(value).add(type("null"));
        return schema;
    }

    private static ObjectNode arrayOf(ObjectNode items) {
        return type("array").set("items", items);
    }

    private static ObjectNode mapOf(ObjectNode values) {
        return type("object").set("additionalProperties", values);
    }

    private static ObjectNode type(String name) {
        return any().put("type", name);
    }

    private static ObjectNode any() {
        return JsonNodeFactory.instance.objectNode();
    }
}
