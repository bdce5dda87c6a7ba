package io.millrace.copy.checkpoint;

import io.millrace.client.MillraceClient;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.FetchOptions;
import io.millrace.client.consumer.IsolationLevel;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.TransactionMarker;
import io.millrace.protocol.v1.Checkpoint.Log;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import java.util.function.ObjLongConsumer;

/**
 * The last part of a checkpoint's log, which a committed read does not return while a transaction in it is open. It is
 * read twice: first for the markers, and then for the batches that belong to the checkpoint.
 *
 * @param fetch returns the batches from an offset, including uncommitted ones and markers
 */
public record LogTail(TopicPartition partition, Log log, LongFunction<Bytes> fetch) {
    private static final long NO_TRANSACTION = -1;

    public static LogTail of(MillraceClient client, Checkpoints.Partition partition) {
        FetchOptions options = FetchOptions.DEFAULT
                .withWaitMax(Duration.ZERO)
                .withLinearizable(true)
                .withIsolationLevel(IsolationLevel.READ_UNCOMMITTED);
        long topicId = Long.parseLong(partition.topic().getId());
        return new LogTail(
                partition.name(),
                partition.log(),
                offset -> client.reader(partition.topic().getName(), partition.number())
                        .readBatches(topicId, offset, options));
    }

    /**
     * Visits the checkpoint's batches from an offset on. The first one can start before that offset.
     *
     * @throws StaleCheckpointException if an offset is missing. It may have been a marker, or the value of a key that a
     *     later record has replaced.
     */
    public void forEachBatch(long from, Consumer<RecordBatch> visitor) {
        Set<Long> included = new HashSet<>();
        scan(from, (batch, transaction) -> {
            if (transaction == NO_TRANSACTION
                    || (batch.isControl()
                            && batch.baseOffset() < log.getTransactionsEnd()
                            && TransactionMarker.of(batch).commit())) {
                included.add(transaction);
            }
        });
        if (!included.isEmpty()) {
            scan(from, (batch, transaction) -> {
                if (!batch.isControl() && included.contains(transaction)) {
                    visitor.accept(batch);
                }
            });
        }
    }

    /**
     * Visits each batch with a number that identifies its transaction, which is that transaction's first offset in the
     * tail, or with {@link #NO_TRANSACTION}.
     */
    private void scan(long from, ObjLongConsumer<RecordBatch> visitor) {
        Map<Long, Long> openByProducer = new HashMap<>();
        for (long position = from; position < log.getEnd(); ) {
            long fetched = position;
            for (RecordBatch batch : RecordBatches.iterate(read(position))) {
                if (position >= log.getEnd() || batch.baseOffset() > position || batch.isCompacted()) {
                    break;
                }
                batch.validateStored();
                visitor.accept(
                        batch,
                        batch.isTransactional()
                                ? openByProducer.computeIfAbsent(batch.producerId(), id -> batch.baseOffset())
                                : NO_TRANSACTION);
                if (batch.isControl()) {
                    openByProducer.remove(batch.producerId());
                }
                position = batch.nextOffset();
            }
            if (position <= fetched) {
                throw new StaleCheckpointException("records at offset " + position + " of " + partition
                        + " were removed before they were copied; raise its min.compaction.lag.ms or its retention");
            }
        }
    }

    private Bytes read(long offset) {
        try {
            return fetch.apply(offset);
        } catch (MillraceException e) {
            if (e.errorCode() != ErrorCode.OFFSET_OUT_OF_RANGE) {
                throw e;
            }
            return Bytes.EMPTY;
        }
    }
}
