package io.millrace.broker.listener.grpc.transport;

import akka.util.ByteString;
import io.millrace.errors.ApiException;
import io.millrace.errors.RecordError;
import io.millrace.errors.RequestError;
import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.zip.GZIPInputStream;

/** A complete gRPC message from a client, which may still be compressed. */
final class RequestMessage {
    static final int HEADER_BYTES = 5;

    /** The approximate size of this object and its array without the payload, so that empty messages are not free. */
    private static final int OVERHEAD_BYTES = 48;

    private final byte[] payload;
    private final boolean compressed;

    RequestMessage(byte[] payload, boolean compressed) {
        this.payload = payload;
        this.compressed = compressed;
    }

    static ApiException tooLarge(long sizeBytes, int limitBytes) {
        return new RecordError.MessageTooLarge("the gRPC message", sizeBytes, limitBytes).asException();
    }

    int wireBytes() {
        return HEADER_BYTES + payload.length;
    }

    int memoryBytes() {
        return OVERHEAD_BYTES + payload.length;
    }

    /**
     * Returns the uncompressed message with its header. Decompression stops at the limit, because a few kilobytes of
     * gzip can expand to gigabytes.
     *
     * @throws ApiException if the message is not valid gzip or exceeds the limit
     */
    ByteString toPlainFrame(int messageBytesMax) {
        byte[] plain = compressed ? inflate(messageBytesMax) : payload;
        byte[] header =
                ByteBuffer.allocate(HEADER_BYTES).putInt(1, plain.length).array();
        return ByteString.fromArrayUnsafe(header).concat(ByteString.fromArrayUnsafe(plain));
    }

    private byte[] inflate(int messageBytesMax) {
        try (GZIPInputStream in = new GZIPInputStream(new ByteArrayInputStream(payload))) {
            byte[] plain = in.readNBytes(messageBytesMax + 1);
            if (plain.length > messageBytesMax) {
                throw tooLarge(plain.length, messageBytesMax);
            }
            return plain;
        } catch (IOException e) {
            throw invalidGzip(e instanceof EOFException ? "the data is truncated" : String.valueOf(e.getMessage()));
        } catch (StackOverflowError e) {
            // Before JDK 23, GZIPInputStream recurses once for each empty member of a concatenated file.
            throw invalidGzip("it has too many empty members");
        }
    }

    private static ApiException invalidGzip(String reason) {
        return new RequestError.InvalidRequest("grpc-encoding", "the message is not valid gzip: " + reason)
                .asException();
    }
}
