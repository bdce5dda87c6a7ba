package io.millrace.raft.sim.model;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.raft.model.Payload;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.SplittableRandom;

/**
 * Simplified record batches whose records are plain numbers, each unique within a simulation. Only the batch header
 * follows the real format, because the code under test reads nothing else. Only {@link #keyed} builds real
 * batches, for the cleaner.
 */
public final class Batches {
    private static final int LAST_OFFSET_DELTA = 23;
    private static final int MAX_TIMESTAMP = 35;
    private static final int PRODUCER_ID = 43;
    private static final int BASE_SEQUENCE = 53;
    private static final int RECORD_COUNT = 57;
    private static final int PRODUCERS = 7;
    private static final int KEYS = 24;

    /** The maximum payload size of an entry. */
    public static final int ENTRY_BYTES_MAX = 200;

    /** Receives the offset and value of a record. */
    public interface RecordConsumer {
        void accept(long offset, long value);
    }

    private Batches() {}

    /** Returns one batch with consecutive values starting at {@code first}, without assigned offsets. */
    public static Payload of(long first, int records, int paddingBytes) {
        ByteBuffer bytes = ByteBuffer.allocate(RecordBatch.HEADER_SIZE + records * Long.BYTES + paddingBytes);
        bytes.putInt(8, bytes.capacity() - 12)
                .put(16, (byte) 2)
                .putInt(LAST_OFFSET_DELTA, records - 1)
                .putLong(MAX_TIMESTAMP, first)
                .putLong(PRODUCER_ID, first % PRODUCERS)
                .putInt(BASE_SEQUENCE, (int) first)
                .putInt(RECORD_COUNT, records);
        for (int i = 0; i < records; i++) {
            bytes.putLong(RecordBatch.HEADER_SIZE + i * Long.BYTES, first + i);
        }
        return Payload.wrap(bytes.array());
    }

    /**
     * Returns a real batch of an idempotent producer. The values are in the timestamps, because every fourth record is
     * a tombstone. Low keys are more frequent than high ones.
     */
    public static Payload keyed(long first, int records, SplittableRandom random) {
        RecordBatchBuilder builder =
                new RecordBatchBuilder(ENTRY_BYTES_MAX).producer(first % PRODUCERS, (short) 0, (int) first);
        for (long value = first; value < first + records; value++) {
            Bytes key = Bytes.utf8("k" + random.nextInt(1 + random.nextInt(KEYS)));
            builder.tryAppend(value, key, random.nextInt(4) == 0 ? null : Bytes.utf8("v" + value), List.of());
        }
        Bytes batch = builder.build();
        return Payload.wrap(batch.unsafeArray(), batch.unsafeOffset(), batch.size());
    }

    public static Iterable<RecordBatch> in(Payload batches) {
        return RecordBatches.iterate(Bytes.wrap(batches.array(), batches.arrayOffset(), batches.sizeBytes()));
    }

    public static void forEachRecord(Payload batches, RecordConsumer consumer) {
        ByteBuffer bytes = ByteBuffer.wrap(batches.array(), batches.arrayOffset(), batches.sizeBytes());
        for (RecordBatch batch : in(batches)) {
            if (batch.crc() != 0) { // Simplified batches have no checksum.
                batch.records().forEach(record -> consumer.accept(record.offset(), record.timestampMillis()));
                continue;
            }
            int at = batches.arrayOffset() + batch.position() + RecordBatch.HEADER_SIZE;
            for (int i = 0; i < batch.recordCount(); i++) {
                consumer.accept(batch.baseOffset() + i, bytes.getLong(at + i * Long.BYTES));
            }
        }
    }
}
