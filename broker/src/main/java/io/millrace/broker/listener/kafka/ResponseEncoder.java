package io.millrace.broker.listener.kafka;

import io.millrace.broker.listener.kafka.request.RecordChunks;
import io.millrace.shaded.kafka.common.message.ResponseHeaderData;
import io.millrace.shaded.kafka.common.protocol.ApiKeys;
import io.millrace.shaded.kafka.common.protocol.ApiMessage;
import io.millrace.shaded.kafka.common.protocol.ByteBufferAccessor;
import io.millrace.shaded.kafka.common.protocol.MessageSizeAccumulator;
import io.millrace.shaded.kafka.common.protocol.ObjectSerializationCache;
import io.millrace.shaded.kafka.common.record.internal.BaseRecords;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/** The encoder of one response. It copies the small fields into one buffer, and only refers to the records. */
final class ResponseEncoder extends ByteBufferAccessor {
    private final List<ByteBuffer> parts = new ArrayList<>();

    /** The buffer's bytes before this position are already in {@link #parts}. */
    private int partStart;

    private ResponseEncoder(int copiedBytes) {
        super(ByteBuffer.allocate(copiedBytes));
    }

    /**
     * An encoded response without its length prefix.
     *
     * @param copiedBytes the size of the parts that the encoder has allocated
     */
    record Encoded(List<ByteBuffer> parts, int copiedBytes) {
        static Encoded of(ByteBuffer bytes) {
            return new Encoded(List.of(bytes), bytes.capacity());
        }
    }

    static Encoded encode(int correlationId, ApiMessage response, short version) {
        return Objects.requireNonNull(encode(correlationId, response, version, bytes -> true));
    }

    /**
     * Encodes a response, or returns null if it gets no memory. A response can be far larger than its message, whose
     * entries can all refer to the same string.
     *
     * @param reserve receives {@link Encoded#copiedBytes} before they are allocated
     */
    static @Nullable Encoded encode(int correlationId, ApiMessage response, short version, IntPredicate reserve) {
        ResponseHeaderData header = new ResponseHeaderData().setCorrelationId(correlationId);
        short headerVersion = ApiKeys.forId(response.apiKey()).responseHeaderVersion(version);
        ObjectSerializationCache cache = new ObjectSerializationCache();
        MessageSizeAccumulator size = new MessageSizeAccumulator();
        header.addSize(size, cache, headerVersion);
        response.addSize(size, cache, version);
        if (!reserve.test(size.sizeExcludingZeroCopy())) {
            return null;
        }
        ResponseEncoder encoder = new ResponseEncoder(size.sizeExcludingZeroCopy());
        header.write(encoder, cache, headerVersion);
        response.write(encoder, cache, version);
        encoder.endPart();
        return new Encoded(encoder.parts, size.sizeExcludingZeroCopy());
    }

    @Override
    public void writeByteBuffer(ByteBuffer bytes) {
        if (bytes.hasRemaining()) {
            endPart();
            parts.add(bytes.duplicate());
        }
    }

    @Override
    public void writeRecords(BaseRecords records) {
        if (records instanceof RecordChunks chunked) {
            chunked.chunks().forEach(this::writeByteBuffer);
        } else {
            super.writeRecords(records);
        }
    }

    private void endPart() {
        int end = buffer().position();
        if (end > partStart) {
            parts.add(buffer().slice(partStart, end - partStart));
            partStart = end;
        }
    }
}
