package io.millrace.raft.transport;

import io.millrace.raft.model.Payload;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/**
 * The encoding of byte sequences in messages between brokers: a 32-bit length, then the bytes. The readers throw
 * {@link IllegalArgumentException} if the length is negative or exceeds the rest of the buffer.
 */
public final class LengthPrefixed {
    private LengthPrefixed() {}

    public static void putPayload(ByteBuffer to, Payload payload) {
        to.putInt(payload.sizeBytes()).put(payload.array(), payload.arrayOffset(), payload.sizeBytes());
    }

    public static void putString(ByteBuffer to, String text) {
        putPayload(to, Payload.wrap(text.getBytes(StandardCharsets.UTF_8)));
    }

    public static String getString(ByteBuffer from) {
        return new String(getBytes(from), StandardCharsets.UTF_8);
    }

    public static Payload getPayload(ByteBuffer from) {
        return Payload.wrap(getBytes(from));
    }

    /** Reads a payload without copying it. The result is a view of the buffer's array. */
    static Payload sharePayload(ByteBuffer from) {
        int length = getLength(from);
        Payload payload = Payload.wrap(from.array(), from.arrayOffset() + from.position(), length);
        from.position(from.position() + length);
        return payload;
    }

    public static byte[] getBytes(ByteBuffer from) {
        byte[] bytes = new byte[getLength(from)];
        from.get(bytes);
        return bytes;
    }

    private static int getLength(ByteBuffer from) {
        int length = from.getInt();
        if (length < 0 || length > from.remaining()) {
            throw new IllegalArgumentException(
                    "Invalid length " + length + " with " + from.remaining() + " bytes left");
        }
        return length;
    }
}
