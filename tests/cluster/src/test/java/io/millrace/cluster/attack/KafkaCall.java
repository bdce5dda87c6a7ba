package io.millrace.cluster.attack;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.protocol.ObjectSerializationCache;
import org.apache.kafka.common.protocol.types.BoundField;
import org.apache.kafka.common.protocol.types.Schema;
import org.apache.kafka.common.protocol.types.Struct;
import org.apache.kafka.common.protocol.types.TaggedFields;
import org.apache.kafka.common.protocol.types.Type;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.ResponseHeader;

/**
 * One version of a Kafka API.
 *
 * @param topicIds the ids of the tenant's topics by name. Other names get ids that the broker does not know
 */
record KafkaCall(ApiKeys key, short version, Map<String, Uuid> topicIds) implements Call {
    /** The later versions of AddPartitionsToTxn are those with which Kafka's brokers call each other. */
    private static final short ADD_PARTITIONS_VERSION_MAX = 3;

    /** Returns the latest version of each API that the broker advertises. Fails if the Kafka client lacks one. */
    static List<Call> advertised(TenantConnection connection, Map<String, Uuid> topicIds) throws IOException {
        KafkaCall versions = new KafkaCall(ApiKeys.API_VERSIONS, (short) 0, topicIds);
        byte[] request = versions.encode(new Arguments(RequestRules.of(versions.name()), Shape.SMALLEST, Map.of()));
        List<Call> calls = new ArrayList<>();
        for (Reply api : versions.exchange(connection, request).children().get(0)) {
            ApiKeys key = ApiKeys.forId(api.number("api_key").intValue());
            int versionMax = key == ApiKeys.ADD_PARTITIONS_TO_TXN ? ADD_PARTITIONS_VERSION_MAX : key.latestVersion();
            calls.add(new KafkaCall(
                    key, (short) Math.min(api.number("max_version").intValue(), versionMax), topicIds));
        }
        return calls;
    }

    @Override
    public String name() {
        return "kafka/" + key.name;
    }

    @Override
    public byte[] encode(Arguments arguments) {
        RequestHeader header = new RequestHeader(key, version, arguments.text("client_id", 0, Short.MAX_VALUE), 0);
        Struct body = struct(key.messageType.requestSchemas()[version], "", 0, arguments);
        ObjectSerializationCache cache = new ObjectSerializationCache();
        ByteBuffer request = ByteBuffer.allocate(header.data().size(cache, header.headerVersion()) + body.sizeOf());
        header.data().write(new ByteBufferAccessor(request), cache, header.headerVersion());
        body.writeTo(request);
        return request.array();
    }

    @Override
    public Reply exchange(TenantConnection connection, byte[] request) throws IOException {
        RawConnection kafka = connection.kafka(key);
        kafka.writeFrame(request);
        ByteBuffer response = ByteBuffer.wrap(kafka.readFrame());
        ResponseHeader.parse(response, key.responseHeaderVersion(version));
        return reply(key.messageType.responseSchemas()[version].read(response));
    }

    @Override
    public void sendWithoutReading(TenantConnection connection, List<byte[]> requests) throws IOException {
        RawConnection kafka = connection.kafka(key);
        for (byte[] request : requests) {
            kafka.writeFrame(request);
        }
    }

    private Struct struct(Schema schema, String prefix, int index, Arguments arguments) {
        Struct struct = new Struct(schema);
        for (BoundField field : schema.fields()) {
            String path = prefix + field.def.name.replace("v3_and_below_", "");
            Type type = field.def.type;
            boolean isNull =
                    type.isNullable() && (type.isArray() ? arguments.isNever(path) : arguments.isOmitted(path));
            struct.set(field, isNull ? null : value(type, path, index, arguments));
        }
        return struct;
    }

    private Object value(Type type, String path, int index, Arguments arguments) {
        if (type.isArray()) {
            Object[] elements = new Object[arguments.count(path)];
            Arrays.setAll(elements, i -> value(type.arrayElementType().orElseThrow(), path, i, arguments));
            return elements;
        } else if (type instanceof Schema schema) {
            return struct(schema, path + ".", index, arguments);
        } else if (type instanceof TaggedFields) {
            return new TreeMap<Integer, Object>();
        }
        String name = type.toString();
        if (name.endsWith("STRING")) {
            return arguments.isOmitted(path) ? "" : arguments.text(path, index, Short.MAX_VALUE);
        } else if (name.endsWith("BYTES")) {
            return ByteBuffer.wrap(arguments.bytes(path, index));
        } else if (name.endsWith("RECORDS")) {
            return MemoryRecords.readableRecords(ByteBuffer.wrap(arguments.batch(path, index)));
        }
        Optional<String> text = arguments.scalar(path, index);
        return switch (name) {
            case "UUID" -> text.map(this::topicId).orElse(Uuid.ZERO_UUID);
            case "BOOLEAN" -> Boolean.valueOf(text.orElse("false"));
            case "INT8" -> Byte.valueOf(text.orElse("0"));
            case "INT16" -> Short.valueOf(text.orElse("0"));
            case "INT32", "UINT16" -> Integer.valueOf(text.orElse("0"));
            case "INT64" -> Long.valueOf(text.orElse("0"));
            case "FLOAT64" -> Double.valueOf(text.orElse("0"));
            default -> throw new IllegalArgumentException("Cannot build " + path + " of type " + name);
        };
    }

    private Uuid topicId(String topic) {
        return topicIds.getOrDefault(topic, new Uuid(1, topic.hashCode()));
    }

    private static Reply reply(Struct struct) {
        Map<String, Object> fields = new HashMap<>();
        List<List<Reply>> children = new ArrayList<>();
        for (BoundField field : struct.schema().fields()) {
            Object value = struct.get(field);
            if (value instanceof Object[] elements) {
                children.add(Arrays.stream(elements)
                        .filter(Struct.class::isInstance)
                        .map(element -> reply((Struct) element))
                        .toList());
            } else if (value != null) {
                fields.put(field.def.name, value);
            }
        }
        Optional<String> error = fields.entrySet().stream()
                .filter(field -> field.getKey().endsWith("error_code"))
                .map(field -> Errors.forCode((Short) field.getValue()))
                .filter(code -> code != Errors.NONE)
                .findFirst()
                .map(code -> code.name() + " " + fields.getOrDefault("error_message", ""));
        return new Reply(error, fields, children);
    }
}
