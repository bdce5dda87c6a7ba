package io.millrace.cluster.attack;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.RecordBatchBuilder;
import java.util.List;

/** The record batches that a hostile tenant writes. */
final class Batches {
    /** The number of records in {@link #ofZeros}. */
    static final int ZERO_RECORDS = 8;

    private static final int BYTES_MAX = 32 << 20;

    private Batches() {}

    /** Returns a batch of one record. */
    static byte[] of(byte[] value) {
        return withRecord(new RecordBatchBuilder(BYTES_MAX), value);
    }

    /** Returns the first batch of a producer. */
    static byte[] ofProducer(long id, short epoch, boolean isTransactional) {
        RecordBatchBuilder batch = new RecordBatchBuilder(BYTES_MAX);
        return withRecord(
                isTransactional ? batch.transactional(id, epoch, 0) : batch.producer(id, epoch, 0), new byte[1]);
    }

    /** Returns a compressed batch of records with distinct keys. */
    static byte[] ofDistinctKeys(String prefix, int count) {
        RecordBatchBuilder batch = new RecordBatchBuilder(BYTES_MAX);
        long nowMillis = System.currentTimeMillis();
        for (int i = 0; i < count; i++) {
            batch.tryAppend(nowMillis, Bytes.utf8(prefix + i), Bytes.EMPTY, List.of());
        }
        return batch.build(Compression.ZSTD).toByteArray();
    }

    /** Returns less than 1 KiB that decompresses to 8 MB, of which Snappy leaves about 375 KB. */
    static byte[] ofZeros() {
        RecordBatchBuilder batch = new RecordBatchBuilder(BYTES_MAX);
        for (int i = 0; i < ZERO_RECORDS; i++) {
            batch.tryAppend(System.currentTimeMillis(), null, Bytes.wrap(new byte[1_000_000]), List.of());
        }
        return batch.build(Compression.ZSTD).toByteArray();
    }

    private static byte[] withRecord(RecordBatchBuilder batch, byte[] value) {
        batch.tryAppend(System.currentTimeMillis(), Bytes.utf8("key"), Bytes.wrap(value), List.of());
        return batch.build().toByteArray();
    }
}
