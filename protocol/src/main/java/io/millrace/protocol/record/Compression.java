package io.millrace.protocol.record;

import io.millrace.protocol.Bytes;
import org.jspecify.annotations.Nullable;

/** How a batch's records are compressed, as a whole: bits 0–2 of its attributes. */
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

    /** The number that stands for it in the attributes. */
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
            var unused = Codec.compress(this, Bytes.wrap(new byte[1]));
        }
    }

    /** The codec with this number, or null if there is none. */
    static @Nullable Compression forId(int id) {
        return id < BY_ID.length ? BY_ID[id] : null;
    }
}
