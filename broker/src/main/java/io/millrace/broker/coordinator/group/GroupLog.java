package io.millrace.broker.coordinator.group;

import io.millrace.broker.coordinator.group.state.CoordinatorRecord;
import io.millrace.partition.raft.model.Payload;
import io.millrace.partition.replica.api.LogSlice;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.StoredRecord;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * The conversion between coordinator records and record batches. Each coordinator record is one log record without a
 * key.
 */
final class GroupLog {
    /** Larger batches are compressed. One decision of a large group repeats topic names thousands of times. */
    private static final int PLAIN_BYTES_MAX = 512 << 10;

    private GroupLog() {}

    static Payload encode(List<Bytes> records, long nowMillis) {
        RecordBatchBuilder batch = new RecordBatchBuilder(Integer.MAX_VALUE);
        long bytes = 0;
        for (Bytes record : records) {
            if (!batch.tryAppend(nowMillis, null, record, List.of())) {
                throw new IllegalStateException("cannot append a coordinator record of " + record.size() + " bytes");
            }
            bytes += record.size();
        }
        Bytes built = batch.build(bytes > PLAIN_BYTES_MAX ? Compression.GZIP : Compression.NONE);
        return Payload.wrap(built.unsafeArray(), built.unsafeOffset(), built.size());
    }

    /**
     * Decodes all coordinator records from an offset on.
     *
     * @return the offset after the last record, or {@code from} if there are none
     */
    static long decode(LogSlice slice, long from, Consumer<CoordinatorRecord> consumer) {
        long next = from;
        for (RecordBatch batch : slice.batches()) {
            for (StoredRecord record : batch.records()) {
                if (record.offset() >= from) {
                    Optional.ofNullable(record.value())
                            .map(GroupJson::decodeRecord)
                            .ifPresent(consumer);
                }
            }
            next = Math.max(next, batch.nextOffset());
        }
        return next;
    }
}
