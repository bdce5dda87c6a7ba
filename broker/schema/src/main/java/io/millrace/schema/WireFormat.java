package io.millrace.schema;

import io.millrace.protocol.Bytes;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** The framing of Confluent's serializers: a zero byte, the schema id as a big-endian int32, and the payload. */
public final class WireFormat {
    /** The result of {@link #schemaId} for data without this framing. Ids are positive. */
    public static final int NO_ID = 0;

    private static final int HEADER_BYTES = 5;

    private WireFormat() {}

    public static int schemaId(@Nullable Bytes data) {
        return data == null || data.size() < HEADER_BYTES || data.unsafeArray()[data.unsafeOffset()] != 0
                ? NO_ID
                : Math.max(NO_ID, ByteBuffer.wrap(data.unsafeArray()).getInt(data.unsafeOffset() + 1));
    }

    /** Returns a view of the payload. The data must have a schema id. */
    public static Bytes payload(Bytes data) {
        return Bytes.wrap(data.unsafeArray(), data.unsafeOffset() + HEADER_BYTES, data.size() - HEADER_BYTES);
    }

    public static byte[] frame(int schemaId, byte[] payload) {
        return ByteBuffer.allocate(HEADER_BYTES + payload.length)
                .put((byte) 0)
                .putInt(schemaId)
                .put(payload)
                .array();
    }
}
