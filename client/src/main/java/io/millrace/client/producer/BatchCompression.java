package io.millrace.client.producer;

/**
 * The compression that a producer applies to its batches. A batch that compression does not shrink is sent
 * uncompressed. If the topic's {@code compression.types} setting does not allow the chosen codec, the producer uses an
 * allowed one instead.
 */
public enum BatchCompression {
    NONE,
    GZIP,
    SNAPPY,
    LZ4,
    ZSTD,
    /** Chooses by batch size: no compression below 1 KiB, LZ4 up to 100 KiB, and ZSTD above that. */
    AUTO
}
