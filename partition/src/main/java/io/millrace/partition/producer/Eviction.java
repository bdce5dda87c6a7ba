package io.millrace.partition.producer;

/**
 * A log entry that makes all replicas forget their oldest producer state before it expires, because a broker is short
 * of memory (docs/dev/partitions.md#idempotent-producers), or because a FIFO queue was purged. It never affects an
 * internal producer or an open transaction.
 *
 * <p>The on-disk format is big endian. In version 1, the retry offset is also the hash offset. Version 2 needs feature
 * level 7.
 *
 * <pre>
 * version, 1 byte: 1 or 2 │ retry offset, 8 │ marker offset, 8 │ in version 2: hash offset, 8
 * </pre>
 *
 * @param retryOffset the sequence numbers of the producers that have no records from this offset on are forgotten
 * @param markerOffset the transactional producers whose last marker is before this offset are forgotten
 * @param hashOffset the content hashes before this offset are forgotten
 */
public record Eviction(long retryOffset, long markerOffset, long hashOffset) {
    /** The offset that evicts nothing. */
    public static final long NO_OFFSET = -1;

    private static final int VERSION = 1;
    private static final int VERSION_WITH_HASH_OFFSET = 2;
    private static final int SIZE = 1 + 2 * 8;

    /** Creates an eviction that treats sequence numbers and content hashes alike. */
    public Eviction(long retryOffset, long markerOffset) {
        this(retryOffset, markerOffset, retryOffset);
    }

    public byte[] toBytes() {
        boolean hasHashOffset = hashOffset != retryOffset;
        ByteWriter to = new ByteWriter(hasHashOffset ? SIZE + 8 : SIZE);
        to.put(hasHashOffset ? VERSION_WITH_HASH_OFFSET : VERSION, 1);
        to.put(retryOffset, 8);
        to.put(markerOffset, 8);
        if (hasHashOffset) {
            to.put(hashOffset, 8);
        }
        return to.bytes();
    }

    /** @throws IllegalArgumentException if the bytes were not produced by {@link #toBytes} */
    public static Eviction fromBytes(byte[] bytes) {
        ByteReader from = new ByteReader("eviction entry", bytes);
        boolean hasHashOffset = bytes.length > 0 && bytes[0] == VERSION_WITH_HASH_OFFSET;
        from.requireVersion(hasHashOffset ? VERSION_WITH_HASH_OFFSET : VERSION);
        long retryOffset = from.get(8);
        Eviction eviction = new Eviction(retryOffset, from.get(8), hasHashOffset ? from.get(8) : retryOffset);
        from.requireEnd();
        return eviction;
    }
}
