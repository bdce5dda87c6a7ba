package io.millrace.broker.listener.nativeprotocol;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.MessageLite;
import com.google.protobuf.WireFormat;
import io.millrace.broker.listener.net.ResponseFrame;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.millrace.raft.log.FileSlice;
import io.millrace.requests.memory.OutboundResponse;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.List;

/** The encoding of native responses. A frame shares large fields with its message instead of copying them. */
final class NativeFrames {
    private NativeFrames() {}

    static ResponseFrame of(MessageLite message, Runnable onRelease) {
        return ResponseFrame.of(ByteStrings.encode(message), null, onRelease);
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
                ? ResponseFrame.of(List.of(encodeHead(response.message(), files.sizeBytes())), files, response.onSent())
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
}
