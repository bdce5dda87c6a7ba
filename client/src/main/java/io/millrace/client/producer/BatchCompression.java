package io.millrace.client.producer;

/**
 * How a producer compresses its batches. One that compression does not make smaller is sent as it is. Where a topic does not take what
 * is chosen here (its setting {@code compression.types}), something that it takes is chosen instead.
 */
public enum BatchCompression {
    NONE,
    GZIP,
    SNAPPY,
    LZ4,
    ZSTD,
    /** By size: nothing below 1 KiB, LZ4 to 100 KiB, ZSTD above. */
    AUTO
}
