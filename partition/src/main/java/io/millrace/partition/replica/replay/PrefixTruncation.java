package io.millrace.partition.replica.replay;

import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.Payload;
import java.nio.ByteBuffer;

/**
 * The payload of an {@link EntryType#TRUNCATE_PREFIX} entry, which advances the log start offset
 * (docs/dev/partitions.md#retention).
 *
 * <pre>
 * version   int8    2
 * offset    int64   the first offset to keep; at most the high watermark at the time of the proposal
 * </pre>
 */
public record PrefixTruncation(long offset) {
    private static final byte VERSION = 2;
    private static final int SIZE = 1 + Long.BYTES;

    public Payload encode() {
        return Payload.wrap(
                ByteBuffer.allocate(SIZE).put(VERSION).putLong(offset).array());
    }

    /** @throws IllegalArgumentException if the payload is malformed or has another version */
    public static PrefixTruncation decode(Payload payload) {
        ByteBuffer bytes = ByteBuffer.wrap(payload.array(), payload.arrayOffset(), payload.sizeBytes());
        if (bytes.remaining() != SIZE || bytes.get() != VERSION) {
            throw new IllegalArgumentException("Malformed or unsupported prefix truncation entry");
        }
        return new PrefixTruncation(bytes.getLong());
    }
}
