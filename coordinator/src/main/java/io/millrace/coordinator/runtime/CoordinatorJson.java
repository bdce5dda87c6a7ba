package io.millrace.coordinator.runtime;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.annotation.JsonValue;
import com.fasterxml.jackson.annotation.Nulls;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.jsontype.NamedType;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import com.google.protobuf.Internal;
import com.google.protobuf.Message;
import io.millrace.node.capacity.Owner;
import io.millrace.node.error.ApiError;
import io.millrace.partition.dispatch.Tenant;
import io.millrace.partition.raft.model.Payload;
import io.millrace.protocol.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;

/**
 * The JSON encoding of a coordinator's commands and replies between brokers, which may have different versions.
 * Thread-safe.
 *
 * <p>Commands, replies and errors are records of sealed interfaces. The type id is the simple class name in lower case
 * with hyphens, and the fields are the record components, so neither may be renamed. Unknown fields are ignored. An
 * absent number, boolean, string, collection or {@code Optional} is zero, false or empty. Other components are
 * required, so a new one must be an {@code Optional}. An unknown error becomes the retriable
 * {@link ApiError.CoordinatorUnavailable}.
 */
public final class CoordinatorJson<C, P> {
    @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "type")
    private interface Typed {}

    @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "type", defaultImpl = ApiError.CoordinatorUnavailable.class)
    private interface TypedError {}

    /** The Jackson mix-in that encodes {@link Bytes} like a byte array. */
    @SuppressWarnings({"UnusedMethod", "UnusedVariable"})
    private abstract static class Base64Bytes {
        @JsonCreator(mode = JsonCreator.Mode.DELEGATING)
        static Bytes wrap(byte[] array) {
            return Bytes.wrap(array);
        }

        @JsonValue
        abstract byte[] toByteArray();
    }

    /** A command with its caller and tenant, which are encoded as an optional second JSON value. */
    public record Call<C>(C command, Owner caller, Tenant tenant) {}

    private record Sender(Owner caller, String tenant) {}

    private final Class<C> commands;
    private final Class<P> replies;
    private final ObjectMapper json;

    /** @param nested the other sealed interfaces that occur in commands or replies */
    public CoordinatorJson(Class<C> commands, Class<P> replies, Class<?>... nested) {
        this.commands = commands;
        this.replies = replies;
        JsonMapper.Builder builder = JsonMapper.builder()
                .addModule(new Jdk8Module())
                .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                .enable(DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES)
                .addMixIn(Bytes.class, Base64Bytes.class)
                .addMixIn(commands, Typed.class)
                .addMixIn(replies, Typed.class)
                .addMixIn(ApiError.class, TypedError.class);
        for (Class<?> type : List.of(
                String.class, byte[].class, List.class, Set.class, SortedSet.class, Map.class, SortedMap.class)) {
            builder.withConfigOverride(type, it -> it.setSetterInfo(JsonSetter.Value.forValueNulls(Nulls.AS_EMPTY)));
        }
        for (Class<?> family : List.of(commands, replies, ApiError.class)) {
            typesById(family).forEach((id, type) -> builder.registerSubtypes(new NamedType(type, id)));
        }
        for (Class<?> family : nested) {
            builder.addMixIn(family, Typed.class);
            typesById(family).forEach((id, type) -> builder.registerSubtypes(new NamedType(type, id)));
        }
        this.json = builder.build();
    }

    /** Returns the records that implement a sealed interface, by type id. */
    public static SortedMap<String, Class<?>> typesById(Class<?> family) {
        SortedMap<String, Class<?>> types = new TreeMap<>();
        if (!family.isSealed()) {
            return types;
        }
        for (Class<?> type : family.getPermittedSubclasses()) {
            if (type.isSealed()) {
                types.putAll(typesById(type));
            } else {
                types.put(type.getSimpleName().replaceAll("\\B([A-Z])", "-$1").toLowerCase(Locale.ROOT), type);
            }
        }
        return types;
    }

    public Payload encodeCommand(C command) {
        return encode(command, commands);
    }

    public Payload encodeCall(C command, Owner caller, String tenant) {
        Payload first = encodeCommand(command);

        Payload second = encode(new Sender(caller, tenant), Sender.class);
        return Payload.wrap(ByteBuffer.allocate(first.sizeBytes() + second.sizeBytes())
                .put(first.array(), first.arrayOffset(), first.sizeBytes())
                .put(second.array(), second.arrayOffset(), second.sizeBytes())
                .array());
    }

    /** @throws IllegalArgumentException if the input is not a command that this version knows */
    public Call<C> decodeCall(Payload payload) {
        try (var parser = json.createParser(payload.array(), payload.arrayOffset(), payload.sizeBytes())) {
            C command = Message.class.isAssignableFrom(commands)
                    ? parse(json.readValue(parser, byte[].class), commands)
                    : json.readValue(parser, commands);
            Sender sender =
                    parser.nextToken() == null ? new Sender(Owner.NONE, "") : json.readValue(parser, Sender.class);
            return new Call<>(command, sender.caller(), new Tenant(sender.tenant()));
        } catch (IOException e) {
            throw new IllegalArgumentException("cannot decode a " + commands.getSimpleName(), e);
        }
    }

    public Payload encodeReply(P reply) {
        return encode(reply, replies);
    }

    /** @throws IllegalArgumentException if the input is not a command that this version knows */
    public C decodeCommand(Payload payload) {
        return decode(payload, commands);
    }

    /** @throws IllegalArgumentException if the input is not a reply that this version knows */
    public P decodeReply(Payload payload) {
        return decode(payload, replies);
    }

    private <T> Payload encode(T value, Class<T> family) {
        try {
            if (value instanceof Message message) {
                return Payload.wrap(json.writeValueAsBytes(message.toByteArray()));
            }
            return Payload.wrap(json.writerFor(family).writeValueAsBytes(value));
        } catch (JsonProcessingException e) {
            throw new IllegalStateException(e);
        }
    }

    private <T> T decode(Payload payload, Class<T> family) {
        try {
            if (Message.class.isAssignableFrom(family)) {
                return parse(decode(payload, byte[].class), family);
            }
            return json.readValue(payload.array(), payload.arrayOffset(), payload.sizeBytes(), family);
        } catch (IOException e) {
            throw new IllegalArgumentException("cannot decode a " + family.getSimpleName(), e);
        }
    }

    private static <T> T parse(byte[] bytes, Class<T> type) throws IOException {
        return type.cast(Internal.getDefaultInstance(type.asSubclass(Message.class))
                .getParserForType()
                .parseFrom(bytes));
    }
}
