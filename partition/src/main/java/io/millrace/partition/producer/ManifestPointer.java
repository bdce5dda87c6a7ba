package io.millrace.partition.producer;

import io.millrace.protocol.Bytes;
import org.jspecify.annotations.Nullable;

/**
 * The replicated state of a remote log: the key of its manifest, and the figures that a replica needs without reading
 * it (docs/dev/partitions.md#tiered-storage). It is encoded as the version byte 1, eight big-endian longs, and the
 * key in UTF-8.
 *
 * @param startOffset the log start offset, which the commit of this pointer sets
 * @param endOffset the offset after the last uploaded record, or the start offset if there are no objects
 * @param restoredEndOffset the offset below which the records come from another cluster or generation. The local log has only empty
 *     batches for them.
 * @param sizeBytes the size of all data objects
 * @param firstObjectBytes the size of the oldest data object, or 0 if there is none
 * @param firstObjectMillis the largest record timestamp in that object
 */
public record ManifestPointer(
        Generation generation,
        long startOffset,
        long endOffset,
        long restoredEndOffset,
        long sizeBytes,
        long firstObjectBytes,
        long firstObjectMillis,
        String key) {
    private static final int VERSION = 1;
    private static final int FIXED_BYTES = 1 + 8 * Long.BYTES;

    /** Returns the later of two committed pointers. */
    public static @Nullable ManifestPointer later(@Nullable ManifestPointer one, @Nullable ManifestPointer other) {
        return one == null || (other != null && other.generation.compareTo(one.generation) > 0) ? other : one;
    }

    public byte[] toBytes() {
        byte[] text = Bytes.utf8(key).toByteArray();
        ByteWriter to = new ByteWriter(FIXED_BYTES + text.length);
        to.put(VERSION, 1);
        to.put(generation.term(), 8);
        to.put(generation.sequence(), 8);
        to.put(startOffset, 8);
        to.put(endOffset, 8);
        to.put(restoredEndOffset, 8);
        to.put(sizeBytes, 8);
        to.put(firstObjectBytes, 8);
        to.put(firstObjectMillis, 8);
        to.put(text);
        return to.bytes();
    }

    /** @throws IllegalArgumentException if the bytes were not produced by {@link #toBytes} */
    public static ManifestPointer fromBytes(byte[] bytes) {
        ByteReader from = new ByteReader("manifest pointer", bytes);
        from.requireVersion(VERSION);
        return new ManifestPointer(
                new Generation(from.get(8), from.get(8)),
                from.get(8),
                from.get(8),
                from.get(8),
                from.get(8),
                from.get(8),
                from.get(8),
                Bytes.wrap(from.bytes(bytes.length - FIXED_BYTES)).toUtf8());
    }
}
