package io.millrace.broker.listener.grpc;

import akka.grpc.ProtobufSerializer;
import akka.util.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import io.millrace.broker.api.request.ExceptionMapper;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.millrace.protocol.v1.MessageService;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.ProduceStreamRequest;
import java.nio.ByteBuffer;

/**
 * A protobuf serializer that avoids Akka gRPC's extra copy of each bytes field. When parsing, it copies Akka's
 * fragmented input into one array that only the message uses, and the bytes fields alias that array. When serializing,
 * it references the bytes fields instead of copying them.
 */
final class AliasingSerializer<T extends MessageLite> implements ProtobufSerializer<T> {
    private final Parser<T> parser;

    private AliasingSerializer(Parser<T> parser) {
        this.parser = parser;
    }

    /**
     * Installs this serializer for the messages that carry records. This affects all servers in the process, because
     * the generated handlers use static serializers.
     */
    static void install() {
        MessageService.Serializers.ProduceRequestSerializer = new AliasingSerializer<>(ProduceRequest.parser());
        MessageService.Serializers.ProduceStreamRequestSerializer =
                new AliasingSerializer<>(ProduceStreamRequest.parser());
        MessageService.Serializers.FetchResponseSerializer = new AliasingSerializer<>(FetchResponse.parser());
        MessageService.Serializers.FetchStreamResponseSerializer =
                new AliasingSerializer<>(FetchStreamResponse.parser());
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
        try {
            return ByteStrings.parseAliased(parser, bytes.toArray());
        } catch (InvalidProtocolBufferException e) {
            throw ExceptionMapper.malformed(e).asException();
        }
    }
}
