package io.millrace.client.producer;

/**
 * The compression that a producer applies to its batches. A batch that compression does not shrink is sent
 * uncompressed. If the topic's {@code compression.types} setting does not allow the chosen codec, the producer uses an
 * allowed one instead.
 */
public enum BatchCompression {
    /** No compression. */
    NONE,
    /** Gzip, which compresses well but uses the most CPU time. */
    GZIP,
    /** Snappy, which is fast and compresses moderately. */
    SNAPPY,
    /** LZ4, which is fast and compresses moderately. */
    LZ4,
    /** Zstandard, which compresses well at a moderate cost in CPU time. */
    ZSTD,
    /** Chooses by batch size: no compression below 1 KiB, LZ4 up to 100 KiB, and ZSTD above that. */
    AUTO
}
