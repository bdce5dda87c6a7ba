package io.millrace.partition.producer;

/**
 * A log entry that makes all replicas forget their oldest producer state before it expires, because a broker is short
 * of memory (docs/dev/partitions.md#idempotent-producers). It never affects an internal producer or an open
 * transaction.
 *
 * <p>The on-disk format is big endian:
 *
 * <pre>
 * version, 1 byte: 1 │ retry offset, 8 │ marker offset, 8
 * </pre>
 *
 * @param retryOffset the content hashes before this offset are forgotten, and so are the sequence numbers of the
 *     producers that have no records from this offset on
 * @param markerOffset the transactional producers whose last marker is before this offset are forgotten
 */
public record Eviction(long retryOffset, long markerOffset) {
    /** The offset that evicts nothing. */
    public static final long NO_OFFSET = -1;

    private static final int VERSION = 1;
    private static final int SIZE = 1 + 2 * 8;

    public byte[] toBytes() {
        ByteWriter to = new ByteWriter(SIZE);
        to.put(VERSION, 1);
        to.put(retryOffset, 8);
        to.put(markerOffset, 8);
        return to.bytes();
    }

    /** @throws IllegalArgumentException if the bytes were not produced by {@link #toBytes} */
    public static Eviction fromBytes(byte[] bytes) {
        ByteReader from = new ByteReader("eviction entry", bytes);
        from.requireVersion(VERSION);
        Eviction eviction = new Eviction(from.get(8), from.get(8));
        from.requireEnd();
        return eviction;
    }
}
