package io.millrace.partition.replica.compaction;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.Sha256;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.SecureRandom;

/**
 * A hash table of fixed size from record keys to their latest offsets. Not thread-safe.
 *
 * <p>A key is represented by 128 bits of its SHA-256 hash. The hash has a random salt, so a client can neither search
 * for keys that collide nor for keys that form long probe sequences. The salt does not affect any result.
 */
final class KeyTable {
    /** The memory per key: a slot of three longs, in a table that is at most three quarters full. */
    static final int BYTES_PER_KEY = 32;

    static final long ABSENT = -1;

    private static final SecureRandom SALTS = new SecureRandom();

    /** Each slot has the two halves of the hash and the offset plus one, which is 0 in a free slot. */
    private final long[] slots;

    private final int keysMax;
    private final byte[] salt = new byte[16];
    private final MessageDigest sha256;
    private int keys;
    private long high;
    private long low;

    KeyTable(int keysMax) {
        this.keysMax = keysMax;
        this.slots = new long[3 * (keysMax + keysMax / 3 + 1)];
        SALTS.nextBytes(salt);
        this.sha256 = Sha256.newDigest();
    }

    /** Records a key's latest offset. Returns false, and changes nothing, if the key is new and the table is full. */
    boolean put(Bytes key, long offset) {
        int slot = find(key);
        if (slots[slot + 2] == 0) {
            if (keys == keysMax) {
                return false;
            }
            keys++;
            slots[slot] = high;
            slots[slot + 1] = low;
        }
        slots[slot + 2] = offset + 1;
        return true;
    }

    /** Returns the key's latest offset, or {@link #ABSENT}. */
    long get(Bytes key) {
        return keys == 0 ? ABSENT : slots[find(key) + 2] - 1;
    }

    /** Sets {@code high} and {@code low} to the key's hash, and returns its slot or the free slot that it would get. */
    private int find(Bytes key) {
        sha256.update(salt);
        sha256.update(key.unsafeArray(), key.unsafeOffset(), key.size());
        ByteBuffer hash = ByteBuffer.wrap(sha256.digest());
        high = hash.getLong();
        low = hash.getLong();
        int slot = 3 * Math.floorMod(hash.getLong(), slots.length / 3);
        while (slots[slot + 2] != 0 && (slots[slot] != high || slots[slot + 1] != low)) {
            slot = (slot + 3) % slots.length;
        }
        return slot;
    }
}
