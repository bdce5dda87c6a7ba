package io.millrace.raft.journal;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * The LevelDB keys of one persistence id. The encoding keeps its events together and ordered by sequence number:
 *
 * <pre>
 * id length (2 bytes) │ id (UTF-8) │ sequence number (8 bytes)
 * </pre>
 *
 * <p>Sequence numbers start at 1. The key with sequence number 0 stores the highest deleted sequence number.
 */
final class JournalKey {
    private final byte[] prefix;

    JournalKey(String persistenceId) {
        byte[] id = persistenceId.getBytes(StandardCharsets.UTF_8);
        if (id.length > Short.MAX_VALUE) {
            throw new IllegalArgumentException("persistence id is too long: " + id.length + " bytes");
        }
        this.prefix = ByteBuffer.allocate(Short.BYTES + id.length)
                .putShort((short) id.length)
                .put(id)
                .array();
    }

    /** Returns the persistence id of any of its keys. */
    static String persistenceIdOf(byte[] key) {
        return new String(key, Short.BYTES, key.length - Short.BYTES - Long.BYTES, StandardCharsets.UTF_8);
    }

    /** Returns a key that sorts after all keys of this persistence id, and before those of the next one. */
    byte[] end() {
        return at(-1);
    }

    byte[] at(long sequenceNr) {
        return ByteBuffer.allocate(prefix.length + Long.BYTES)
                .put(prefix)
                .putLong(sequenceNr)
                .array();
    }

    byte[] deletedUpTo() {
        return at(0);
    }

    boolean matches(byte[] key) {
        return key.length == prefix.length + Long.BYTES
                && Arrays.equals(key, 0, prefix.length, prefix, 0, prefix.length);
    }

    long sequenceNrOf(byte[] key) {
        return ByteBuffer.wrap(key).getLong(prefix.length);
    }
}
