package io.millrace.client.internal.producer;

import io.millrace.client.producer.BatchCompression;
import io.millrace.protocol.record.Compression;

/** The choice of a codec for a batch, according to the producer's {@link BatchCompression}. */
public final class CodecSelection {
    private static final int AUTO_LZ4_BYTES_MIN = 1024;
    private static final int AUTO_LZ4_BYTES_MAX = 100 * 1024;

    private CodecSelection() {}

    /** Returns the codec for a batch of the given uncompressed size. */
    public static Compression forSize(BatchCompression setting, int batchBytes) {
        return switch (setting) {
            case NONE -> Compression.NONE;
            case GZIP -> Compression.GZIP;
            case SNAPPY -> Compression.SNAPPY;
            case LZ4 -> Compression.LZ4;
            case ZSTD -> Compression.ZSTD;
            case AUTO ->
                batchBytes < AUTO_LZ4_BYTES_MIN
                        ? Compression.NONE
                        : batchBytes <= AUTO_LZ4_BYTES_MAX ? Compression.LZ4 : Compression.ZSTD;
        };
    }
}
