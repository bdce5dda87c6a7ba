package io.millrace.broker.listener.grpc;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.WireFormat;
import io.millrace.broker.listener.grpc.transport.FileResponses;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.millrace.raft.log.FileSlice;
import io.millrace.requests.memory.OutboundResponse;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/** The encoding of fetch responses whose record batches are in a segment file. */
final class FetchResponseEncoder {
    private FetchResponseEncoder() {}

    /**
     * Announces a response to the transport, and returns the message for Akka gRPC. If the records are in a file, that
     * message is a placeholder without records. The transport sends it only if the file cannot be opened, and the
     * client then fetches the same offset again.
     */
    static OutboundResponse<FetchStreamResponse> announce(
            OutboundResponse<FetchStreamResponse> response, long requestedOffset, FileResponses transport) {
        FileSlice files = response.files();
        if (files == null) {
            transport.add(Optional.empty());
            return response;
        }
        ByteBuffer head = encodeHead(response.message(), files.sizeBytes());
        transport.add(Optional.of(new FileResponses.Replacement(head, files)));
        FetchStreamResponse.Builder empty = response.message().toBuilder();
        empty.getResponseBuilder().setNextOffset(requestedOffset);
        return new OutboundResponse<>(empty.build(), response.onSent());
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
