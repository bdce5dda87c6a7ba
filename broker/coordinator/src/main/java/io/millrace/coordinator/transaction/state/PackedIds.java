package io.millrace.coordinator.transaction.state;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.InvalidProtocolBufferException;
import io.millrace.coordinator.format.StoredTransactionalId;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * The form of an idle transactional id in memory: one array with the length of the id, the id in UTF-8, and its encoded
 * state. There can be millions of idle ids, and objects are several times larger.
 */
final class PackedIds {
    private static final int ID_START = Integer.BYTES;

    private PackedIds() {}

    static byte[] pack(String id, StoredTransactionalId state) {
        byte[] name = id.getBytes(UTF_8);
        byte[] encoded = state.toByteArray();
        return ByteBuffer.allocate(ID_START + name.length + encoded.length)
                .putInt(name.length)
                .put(name)
                .put(encoded)
                .array();
    }

    /** Packs an id without its state. That is enough to {@link #compare} it. */
    static byte[] pack(String id) {
        return pack(id, StoredTransactionalId.getDefaultInstance());
    }

    static String idOf(byte[] packed) {
        return new String(packed, ID_START, idEnd(packed) - ID_START, UTF_8);
    }

    static StoredTransactionalId stateOf(byte[] packed) {
        try {
            return StoredTransactionalId.parser().parseFrom(packed, idEnd(packed), packed.length - idEnd(packed));
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException("cannot decode the state of a packed transactional id", e);
        }
    }

    /** Compares only the ids, in the order of {@link String#compareTo}. */
    static int compare(byte[] first, byte[] second) {
        int firstEnd = idEnd(first);
        int secondEnd = idEnd(second);
        int at = ID_START + Arrays.mismatch(first, ID_START, firstEnd, second, ID_START, secondEnd);
        if (at < ID_START || at == firstEnd || at == secondEnd) {
            return Integer.compare(firstEnd, secondEnd);
        }
        // UTF-8 and Java's UTF-16 differ in the order of some characters outside ASCII.
        return first[at] >= 0 && second[at] >= 0
                ? Byte.compare(first[at], second[at])
                : idOf(first).compareTo(idOf(second));
    }

    private static int idEnd(byte[] packed) {
        return ID_START + ByteBuffer.wrap(packed).getInt(0);
    }
}
