package io.millrace.broker.listener.stream;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.MessageLite;
import com.google.protobuf.WireFormat;
import io.millrace.broker.api.memory.OutboundResponse;
import io.millrace.partition.raft.log.FileSlice;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import org.jspecify.annotations.Nullable;

/**
 * An encoded response with its length prefix. Its bytes are on the heap, optionally followed by record batches in a
 * segment file. It shares large fields with the message instead of copying them. Used by one thread at a time.
 */
final class ResponseFrame {
    private final Queue<ByteBuffer> parts;
    private final @Nullable FileSlice files;
    private final Runnable onRelease;
    private int remainingBytes;
    private boolean copiesFiles;

    private ResponseFrame(List<ByteBuffer> message, @Nullable FileSlice files, Runnable onRelease) {
        int messageBytes = 0;
        for (ByteBuffer part : message) {
            messageBytes += part.remaining();
        }
        int length = Math.addExact(messageBytes, files == null ? 0 : files.sizeBytes());
        this.parts = new ArrayDeque<>(1 + message.size());
        this.parts.add(ByteBuffer.allocate(Integer.BYTES).putInt(0, length));
        this.parts.addAll(message);
        this.remainingBytes = Integer.BYTES + messageBytes;
        this.files = files;
        this.onRelease = onRelease;
    }

    static ResponseFrame of(MessageLite message, Runnable onRelease) {
        return new ResponseFrame(ByteStrings.encode(message), null, onRelease);
    }

    /**
     * Encodes a fetch response, and opens its segment file if it has one. If the file was deleted since the read, the
     * response is empty, and the client's next fetch gets the error.
     */
    static ResponseFrame ofFetch(OutboundResponse<FetchStreamResponse> response, long requestedOffset) {
        FileSlice files = response.files();
        if (files != null && !files.open()) {
            FetchStreamResponse.Builder empty = response.message().toBuilder();
            empty.getResponseBuilder().setNextOffset(requestedOffset); // otherwise the client would skip the records
            return of(empty.build(), response.onSent());
        }
        return files != null
                ? new ResponseFrame(
                        List.of(encodeHead(response.message(), files.sizeBytes())), files, response.onSent())
                : of(response.message(), response.onSent());
    }

    /** Encodes the response without its batches, which follow as the last field. */
    private static ByteBuffer encodeHead(FetchStreamResponse message, int batchesBytes) {
        FetchResponse response = message.getResponse();
        int responseHeadBytes = response.getSerializedSize()
                + CodedOutputStream.computeUInt32Size(FetchResponse.RECORD_BATCHES_FIELD_NUMBER, batchesBytes);
        int responseBytes = responseHeadBytes + batchesBytes;
        int headBytes = CodedOutputStream.computeUInt64Size(
                        FetchStreamResponse.CORRELATION_ID_FIELD_NUMBER, message.getCorrelationId())
                + CodedOutputStream.computeUInt32Size(FetchStreamResponse.RESPONSE_FIELD_NUMBER, responseBytes)
                + responseHeadBytes;
        byte[] head = new byte[headBytes];
        CodedOutputStream out = CodedOutputStream.newInstance(head);
        try {
            out.writeUInt64(FetchStreamResponse.CORRELATION_ID_FIELD_NUMBER, message.getCorrelationId());
            out.writeTag(FetchStreamResponse.RESPONSE_FIELD_NUMBER, WireFormat.WIRETYPE_LENGTH_DELIMITED);
            out.writeUInt32NoTag(responseBytes);
            response.writeTo(out);
            out.writeTag(FetchResponse.RECORD_BATCHES_FIELD_NUMBER, WireFormat.WIRETYPE_LENGTH_DELIMITED);
            out.writeUInt32NoTag(batchesBytes);
        } catch (IOException e) {
            throw new UncheckedIOException(e); // Cannot happen, because the array has the exact size.
        }
        out.checkNoSpaceLeft();
        return ByteBuffer.wrap(head);
    }

    /** Makes {@link #copyTo} read the file slice as well, for a connection that cannot use sendfile. */
    void disableZeroCopy() {
        if (files != null && !copiesFiles) {
            copiesFiles = true;
            remainingBytes += files.sizeBytes();
        }
    }

    /** Returns the number of bytes that {@link #copyTo} has not copied yet. */
    int remainingBytes() {
        return remainingBytes;
    }

    /** Returns the open file slice that must be sent after the copied bytes, or null. */
    @Nullable FileSlice files() {
        return copiesFiles ? null : files;
    }

    /** Copies as many of the remaining bytes as the buffer has space for. */
    void copyTo(ByteBuf target) throws IOException {
        for (ByteBuffer part = parts.peek(); part != null && target.isWritable(); part = parts.peek()) {
            int bytes = Math.min(part.remaining(), target.writableBytes());
            target.writeBytes(part.array(), part.arrayOffset() + part.position(), bytes);
            part.position(part.position() + bytes);
            remainingBytes -= bytes;
            if (!part.hasRemaining()) {
                parts.remove();
            }
        }
        if (copiesFiles && files != null && target.isWritable()) {
            int bytes = files.readInto(target.nioBuffer(target.writerIndex(), target.writableBytes()));
            target.writerIndex(target.writerIndex() + bytes);
            remainingBytes -= bytes;
        }
    }

    /** Releases the response's memory and its file. Call it once, when the frame has been written or is discarded. */
    void release() {
        if (files != null) {
            files.close();
        }
        onRelease.run();
    }
}
