package io.millrace.client.internal.network;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import io.grpc.KnownLength;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.millrace.protocol.protobuf.ByteStrings;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Arrays;

/**
 * A marshaller that parses messages without copying their {@code bytes} fields, which gRPC's default marshaller copies.
 * The fields alias the array that holds the serialized message, so a reference to one field retains the whole message.
 */
final class AliasingMarshaller<T extends MessageLite> implements MethodDescriptor.Marshaller<T> {
    private final MethodDescriptor.Marshaller<T> delegate;
    private final Parser<T> parser;

    /** Creates a marshaller that serializes with {@code delegate}, the default marshaller for the message type. */
    AliasingMarshaller(MethodDescriptor.Marshaller<T> delegate, Parser<T> parser) {
        this.delegate = delegate;
        this.parser = parser;
    }

    @Override
    public InputStream stream(T message) {
        return delegate.stream(message);
    }

    @Override
    public T parse(InputStream stream) {
        try {
            return ByteStrings.parseAliased(parser, readFully(stream));
        } catch (InvalidProtocolBufferException e) {
            throw Status.INTERNAL
                    .withDescription("Invalid protobuf byte sequence")
                    .withCause(e)
                    .asRuntimeException();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Reads the whole stream, into a single array without intermediate buffers if its length is known. */
    private static byte[] readFully(InputStream stream) throws IOException {
        if (!(stream instanceof KnownLength)) {
            return stream.readAllBytes();
        }
        byte[] all = new byte[stream.available()];
        int read = stream.readNBytes(all, 0, all.length);
        return read == all.length ? all : Arrays.copyOf(all, read);
    }
}
