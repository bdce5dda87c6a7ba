package io.millrace.protocol.record;

import io.millrace.protocol.Bytes;
import org.jspecify.annotations.Nullable;

/**
 * The codec with which the records of a batch are compressed as a whole. Stored in bits 0–2 of the batch attributes.
 */
public enum Compression {
    NONE(0),
    GZIP(1),
    SNAPPY(2),
    LZ4(3),
    ZSTD(4);

    private static final Compression[] BY_ID = values();

    private final int id;

    Compression(int id) {
        this.id = id;
    }

    /** Returns the id that is stored in the batch attributes. */
    public int id() {
        return id;
    }

    /**
     * Loads this codec's library now instead of at its first use.
     *
     * @throws CompressionUnavailableException if the library cannot be loaded
     */
    public void load() {
        if (this != NONE) {
            var _ = Codec.compress(this, Bytes.wrap(new byte[1]));
        }
    }

    /** Returns the codec with the given id, or null if the id is unknown. */
    static @Nullable Compression forId(int id) {
        return id < BY_ID.length ? BY_ID[id] : null;
    }
}
