package io.millrace.tiering;

import io.millrace.partition.producer.Generation;
import io.millrace.partition.producer.ManifestPointer;
import io.millrace.partition.replica.api.FutureTimestamps;
import io.millrace.partition.replica.remote.LocalBatches;
import io.millrace.partition.replica.remote.RemoteLog;
import io.millrace.partition.replica.remote.UploadRound;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.log.Retention;
import io.millrace.raft.model.Payload;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** Batches and partitions for tests. */
final class Fixtures {
    static final long PLAIN = RecordBatch.NO_PRODUCER_ID;

    private Fixtures() {}

    static RemotePartition partition(String cluster, long topicId, Optional<String> source) {
        return new RemotePartition(
                ObjectKeys.topicDirectory(cluster, "orders", topicId, new UUID(0, topicId)),
                0,
                new RemoteManifest.Topic("orders", 1, new TreeMap<>()),
                source);
    }

    /** Returns a batch, which is transactional unless the producer is {@link #PLAIN}. */
    static Bytes batch(long producer, long millis, String key, int records, int valueBytes) {
        RecordBatchBuilder builder = new RecordBatchBuilder(4 << 20, 256);
        for (int i = 0; i < records; i++) {
            builder.tryAppend(millis, Bytes.utf8(key), Bytes.wrap(new byte[valueBytes]), List.of());
        }
        return (producer == PLAIN ? builder : builder.transactional(producer, (short) 0, RecordBatch.NO_SEQUENCE))
                .build();
    }

    static Payload at(long offset, Bytes batches) {
        byte[] bytes = batches.toByteArray();
        RecordBatches.assignOffsets(bytes, 0, bytes.length, offset, 1);
        return Payload.wrap(bytes);
    }

    /** Returns an endless log with one record in each batch. A record's timestamp and key are its offset. */
    static LocalBatches endlessLog(int valueBytes) {
        return offset -> new RemoteLog.Batches(
                LogSlice.of(at(offset, batch(PLAIN, offset, Long.toString(offset), 1, valueBytes))),
                batch -> batch.baseOffset() % 3 == 0);
    }

    /** Returns the successor of a committed round, without retention. */
    static UploadRound round(@Nullable ManifestPointer base, long startOffset, long endOffset) {
        Generation generation =
                new Generation(1, base == null ? 1 : base.generation().sequence() + 1);
        return new UploadRound(
                generation,
                base,
                startOffset,
                endOffset,
                16 << 20,
                Retention.FOREVER,
                FutureTimestamps.NONE,
                0,
                0,
                false,
                List.of());
    }
}
