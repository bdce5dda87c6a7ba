package io.millrace.broker.listener.grpc;

import akka.grpc.ProtobufSerializer;
import akka.util.ByteString;
import io.millrace.errors.RecordError;

/**
 * A size limit for the requests of the standard services, which contain only a name. A large message of unknown fields
 * would need many times its size on the heap.
 */
record SmallRequestSerializer<T>(ProtobufSerializer<T> delegate) implements ProtobufSerializer<T> {
    private static final int BYTES_MAX = 4 << 10;

    @Override
    public ByteString serialize(T message) {
        return delegate.serialize(message);
    }

    @Override
    public T deserialize(ByteString bytes) {
        if (bytes.size() > BYTES_MAX) {
            throw new RecordError.MessageTooLarge("the gRPC message", bytes.size(), BYTES_MAX).asException();
        }
        return delegate.deserialize(bytes);
    }
}
