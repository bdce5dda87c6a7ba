package io.millrace.broker.listener.grpc;

import akka.grpc.ProtobufSerializer;
import akka.util.ByteString;
import com.google.protobuf.Internal;
import com.google.protobuf.Message;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.v1.AdminService;
import io.millrace.protocol.v1.ClusterService;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.millrace.protocol.v1.GroupService;
import io.millrace.protocol.v1.InspectionService;
import io.millrace.protocol.v1.MessageService;
import io.millrace.protocol.v1.QueueService;
import io.millrace.protocol.v1.SecurityService;
import io.millrace.protocol.v1.TransactionService;
import io.millrace.requests.request.RequestParser;
import java.lang.reflect.Field;
import java.lang.reflect.ParameterizedType;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.stream.Stream;

/**
 * A protobuf serializer that avoids Akka gRPC's extra copy of each bytes field. When parsing, the bytes fields
 * alias the array that the transport received the message into, which nothing else uses. When serializing,
 * it references the bytes fields instead of copying them. It parses with {@link RequestParser}.
 */
final class AliasingSerializer<T extends Message> implements ProtobufSerializer<T> {
    private static final Map<String, Class<?>> SERIALIZERS = Map.of(
            MessageService.name,
            MessageService.Serializers.class,
            ClusterService.name,
            ClusterService.Serializers.class,
            AdminService.name,
            AdminService.Serializers.class,
            QueueService.name,
            QueueService.Serializers.class,
            GroupService.name,
            GroupService.Serializers.class,
            InspectionService.name,
            InspectionService.Serializers.class,
            TransactionService.name,
            TransactionService.Serializers.class,
            SecurityService.name,
            SecurityService.Serializers.class);

    private final T prototype;

    private AliasingSerializer(T prototype) {
        this.prototype = prototype;
    }

    /**
     * Installs this serializer for a service's requests, and for the responses that carry records. This affects all
     * servers in the process, because the generated handlers use static serializers.
     */
    static void installFor(String service) {
        Stream.ofNullable(SERIALIZERS.get(service))
                .flatMap(serializers -> Stream.of(serializers.getFields()))
                .filter(field -> field.getName().endsWith("RequestSerializer"))
                .forEach(AliasingSerializer::install);
        if (service.equals(MessageService.name)) {
            MessageService.Serializers.FetchResponseSerializer =
                    new AliasingSerializer<>(FetchResponse.getDefaultInstance());
            MessageService.Serializers.FetchStreamResponseSerializer =
                    new AliasingSerializer<>(FetchStreamResponse.getDefaultInstance());
        }
    }

    /** Returns whether a service's requests are parsed with the limits of {@link RequestParser}. */
    static boolean parses(String service) {
        return SERIALIZERS.containsKey(service);
    }

    private static void install(Field serializer) {
        Class<?> type = (Class<?>) ((ParameterizedType) serializer.getGenericType()).getActualTypeArguments()[0];
        try {
            serializer.set(null, new AliasingSerializer<>(Internal.getDefaultInstance(type.asSubclass(Message.class))));
        } catch (IllegalAccessException e) {
            throw new LinkageError("Akka gRPC no longer generates replaceable serializers", e);
        }
    }

    @Override
    public ByteString serialize(T message) {
        ByteString all = ByteString.emptyByteString();
        for (ByteBuffer piece : ByteStrings.encode(message)) {
            all = all.concat(ByteString.fromArrayUnsafe(
                    piece.array(), piece.arrayOffset() + piece.position(), piece.remaining()));
        }
        return all;
    }

    @Override
    public T deserialize(ByteString bytes) {
        // Without its header, a message is a list of one piece. Akka would copy a list even then.
        ByteString whole = bytes instanceof ByteString.ByteStrings list
                        && list.bytestrings().size() == 1
                ? list.bytestrings().head()
                : bytes;
        return RequestParser.parse(prototype, ByteBuffer.wrap(whole.toArrayUnsafe()));
    }
}
