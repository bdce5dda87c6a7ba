package io.millrace.broker.listener.grpc.transport;

import io.millrace.errors.RequestError;
import io.netty.buffer.ByteBuf;
import java.util.Arrays;
import java.util.function.IntBinaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * An incremental parser that splits the data of one HTTP/2 stream into gRPC messages.
 *
 * <p>A message is a compression flag of one byte, a length of four bytes, and the payload. An oversized message is
 * rejected by its length. The buffer grows with the bytes received, and is never more than twice their size. The
 * previous message counts as received too, so a stream of similar messages allocates each buffer only once.
 *
 * <p>Not thread-safe.
 */
final class MessageDeframer {
    private static final byte[] EMPTY = new byte[0];

    private final int messageBytesMax;
    private final boolean gzipDeclared;
    private final IntBinaryOperator bufferBytesMax;

    private int headerBytes;
    private boolean compressed;
    private long length;
    private long previousLength;
    private byte[] payload = EMPTY;
    private int payloadBytes;

    /**
     * Creates a parser.
     *
     * @param gzipDeclared whether the call's {@code grpc-encoding} allows compressed messages
     * @param bufferBytesMax limits the buffer of a partial message, given its length and the bytes received
     */
    MessageDeframer(int messageBytesMax, boolean gzipDeclared, IntBinaryOperator bufferBytesMax) {
        this.bufferBytesMax = bufferBytesMax;
        this.messageBytesMax = messageBytesMax;
        this.gzipDeclared = gzipDeclared;
    }

    /**
     * Consumes input up to the end of the next message.
     *
     * @return the message, or null if all input was consumed without completing one
     * @throws io.millrace.errors.ApiException if the message is too large or its flag is invalid
     */
    @Nullable RequestMessage read(ByteBuf input) {
        while (headerBytes < RequestMessage.HEADER_BYTES) {
            if (!input.isReadable()) {
                return null;
            }
            readHeaderByte(input.readUnsignedByte());
        }
        int count = (int) Math.min(length - payloadBytes, input.readableBytes());
        int needed = payloadBytes + count;
        if (needed > payload.length) {
            int allowed = needed == length ? needed : bufferBytesMax.applyAsInt((int) length, needed);
            payload = Arrays.copyOf(payload, (int) Math.min(allowed, 2L * Math.max(needed, previousLength)));
        }
        input.readBytes(payload, payloadBytes, count);
        payloadBytes += count;
        if (payloadBytes < length) {
            return null;
        }
        RequestMessage message = new RequestMessage(payload, compressed);
        previousLength = length;
        discard();
        return message;
    }

    boolean hasPartialMessage() {
        return headerBytes > 0;
    }

    /** Returns the bytes that the partial message still lacks. */
    int missingBytes() {
        return (int) length - payloadBytes;
    }

    /** Returns the size of the buffer for the partial message. */
    int memoryBytes() {
        return payload.length;
    }

    /** Drops the partial message. */
    void discard() {
        headerBytes = 0;
        length = 0;
        payload = EMPTY;
        payloadBytes = 0;
    }

    private void readHeaderByte(int value) {
        if (headerBytes++ == 0) {
            readFlag(value);
            return;
        }
        length = (length << Byte.SIZE) | value;
        if (headerBytes == RequestMessage.HEADER_BYTES && length > messageBytesMax) {
            throw RequestMessage.tooLarge(length, messageBytesMax);
        }
    }

    private void readFlag(int flag) {
        if (flag > 1) {
            throw new RequestError.InvalidRequest("message", "the compression flag must be 0 or 1, not " + flag)
                    .asException();
        }
        compressed = flag == 1;
        if (compressed && !gzipDeclared) {
            throw new RequestError.InvalidRequest("grpc-encoding", "must be gzip, because a message is compressed")
                    .asException();
        }
    }
}
