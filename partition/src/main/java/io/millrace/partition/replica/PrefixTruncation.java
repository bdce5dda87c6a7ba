package io.millrace.partition.replica;

import io.millrace.partition.raft.model.EntryType;
import io.millrace.partition.raft.model.Payload;
import java.nio.ByteBuffer;

/**
 * The payload of an {@link EntryType#TRUNCATE_PREFIX} entry: a decision to truncate the log prefix up to an index. The
 * leader decides by its own clock, and each replica deletes the whole segments up to that index.
 *
 * <pre>
 * version   int8    1
 * index     int64   the last entry that may be deleted
 * decided   int64   the leader's time in epoch milliseconds; 0 if no other clock confirmed it
 * </pre>
 */
record PrefixTruncation(long index, long decidedMillis) {
    private static final byte VERSION = 1;
    private static final int SIZE = 1 + 2 * Long.BYTES;

    Payload encode() {
        return Payload.wrap(ByteBuffer.allocate(SIZE)
                .put(VERSION)
                .putLong(index)
                .putLong(decidedMillis)
                .array());
    }

    /** @throws IllegalArgumentException if the payload is malformed or has a newer version */
    static PrefixTruncation decode(Payload payload) {
        ByteBuffer bytes = ByteBuffer.wrap(payload.array(), payload.arrayOffset(), payload.sizeBytes());
        if (bytes.remaining() != SIZE || bytes.get() != VERSION) {
            throw new IllegalArgumentException("Malformed or unsupported prefix truncation entry");
        }
        return new PrefixTruncation(bytes.getLong(), bytes.getLong());
    }
}
