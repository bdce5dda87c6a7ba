package io.millrace.cli.backup;

import io.millrace.cli.backup.Manifest.Chunk;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.record.TransactionMarker;
import java.io.IOException;
import java.io.OutputStream;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The copy of the last part of a log for one restore point (decision 071). It omits the transactions that have no
 * commit marker before its end, so later runs cannot reuse it. Not thread-safe.
 */
final class TailCopy {
    private interface Visitor {
        /** @param transaction the first offset in the tail of the batch's transaction, or -1 */
        void visit(RecordBatch batch, long transaction) throws IOException;
    }

    private final PartitionCopy.Context context;
    private final TopicPartition partition;
    private final LongFunction<Bytes> fetch;
    private final long start;
    private final long end;

    /** The open and aborted transactions. A partition limits the numbers of both. */
    private final Set<Long> uncommitted = new HashSet<>();

    private long records;
    private @Nullable StoredRecord last;

    /** @param fetch returns the batches from an offset, including uncommitted ones and markers */
    TailCopy(PartitionCopy.Context context, TopicPartition partition, LongFunction<Bytes> fetch, long start, long end) {
        this.context = context;
        this.partition = partition;
        this.fetch = fetch;
        this.start = start;
        this.end = end;
    }

    /**
     * Returns at most one chunk.
     *
     * @throws StaleSnapshotException if an offset is missing: it may have been a marker, or the value of a key that an
     *     omitted record has replaced
     */
    List<Chunk> run() throws IOException, StaleSnapshotException {
        if (start >= end) {
            return List.of();
        }
        scan(this::trackOutcome);
        try (BackupDirectory.Output file = context.directory().create()) {
            scan((batch, transaction) -> {
                if (!batch.isControl() && !uncommitted.contains(transaction)) {
                    write(batch, file.stream);
                }
            });
            return last == null
                    ? List.of()
                    : List.of(new Chunk(file.finish(), records, last.offset(), ChunkRecords.checksum(last)));
        }
    }

    private void trackOutcome(RecordBatch batch, long transaction) {
        if (batch.isControl() && TransactionMarker.of(batch).commit()) {
            uncommitted.remove(transaction);
        } else if (!batch.isControl() && batch.isTransactional()) {
            uncommitted.add(transaction);
        }
    }

    private void write(RecordBatch batch, OutputStream file) throws IOException {
        for (StoredRecord record : batch.records()) {
            if (record.offset() >= start) {
                ChunkRecords.encode(record, batch.compression()).writeDelimitedTo(file);
                records++;
                last = record;
            }
        }
    }

    private void scan(Visitor visitor) throws IOException, StaleSnapshotException {
        Map<Long, Long> openByProducer = new HashMap<>();
        for (long position = start; position < end; ) {
            long recordsBefore = records;
            long fetched = position;
            Bytes batches = read(position);
            for (RecordBatch batch : RecordBatches.iterate(batches)) {
                if (position >= end) {
                    break;
                }
                batch.validateStored();
                if (batch.baseOffset() > position || batch.recordCount() <= batch.lastOffsetDelta()) {
                    throw missing(position);
                } else if (batch.nextOffset() > position) {
                    long transaction = batch.isTransactional()
                            ? openByProducer.computeIfAbsent(batch.producerId(), id -> batch.baseOffset())
                            : -1;
                    visitor.visit(batch, transaction);
                    if (batch.isControl()) {
                        openByProducer.remove(batch.producerId());
                    }
                    position = batch.nextOffset();
                }
            }
            if (position == fetched) {
                throw missing(position);
            }
            context.progress().add((int) (records - recordsBefore), batches.size(), partition, position, end);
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

    private StaleSnapshotException missing(long offset) {
        return new StaleSnapshotException("records at offset " + offset + " of " + partition
                + " were removed before they were copied; raise its min.compaction.lag.ms or its retention");
    }
}
