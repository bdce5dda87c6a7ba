package io.millrace.requests.share;

import io.millrace.coordinator.share.MessageReader;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.BatchStamp;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.StoredRecord;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * The encoder of leased messages as record batches. A stored batch whose records are all leased is sent unchanged.
 * Key order, fairness, filters and redrives select single records, which are put into new batches.
 */
final class LeasedRecordEncoder {
    private LeasedRecordEncoder() {}

    static List<ByteBuffer> encode(List<MessageReader.Outcome> contents) {
        List<ByteBuffer> batches = new ArrayList<>();
        for (int i = 0; i < contents.size(); ) {
            if (contents.get(i) instanceof MessageReader.InBatch stored) {
                append(stored.batch().bytes(), batches);
                i += stored.batch().recordCount();
            } else {
                MessageReader.Found first = (MessageReader.Found) contents.get(i);
                List<StoredRecord> run = new ArrayList<>();
                for (;
                        i < contents.size()
                                && contents.get(i) instanceof MessageReader.Found next
                                && fitsBatchOf(first, next);
                        i++) {
                    run.add(next.record());
                }
                batches.add(batch(run, first.stamp()));
            }
        }
        return batches;
    }

    private static boolean fitsBatchOf(MessageReader.Found first, MessageReader.Found next) {
        return next.stamp().equals(first.stamp())
                && next.record().offset() - first.record().offset() < Integer.MAX_VALUE;
    }

    /** Adjacent batches of one array become one buffer. */
    @SuppressWarnings("ReferenceEquality") // Only parts of the same array can be joined.
    private static void append(Bytes batch, List<ByteBuffer> batches) {
        ByteBuffer last = batches.isEmpty() ? null : batches.get(batches.size() - 1);
        if (last != null
                && last.array() == batch.unsafeArray()
                && last.arrayOffset() + last.limit() == batch.unsafeOffset()) {
            last.limit(last.limit() + batch.size());
        } else {
            batches.add(ByteBuffer.wrap(batch.unsafeArray(), batch.unsafeOffset(), batch.size()));
        }
    }

    /** The batch can skip offsets, like a compacted one. */
    private static ByteBuffer batch(List<StoredRecord> run, BatchStamp stamp) {
        // A batch header per record is more than its offset and timestamp deltas can take.
        int bytesMax = Math.toIntExact(run.stream()
                .mapToLong(record -> RecordBatchBuilder.sizeOfBatchOf(record.key(), record.value(), record.headers()))
                .sum());
        RecordBatchBuilder builder = new RecordBatchBuilder(bytesMax, bytesMax);
        for (StoredRecord record : run) {
            builder.skipTo((int) (record.offset() - run.get(0).offset()));
            long timestampMillis = Math.max(RecordBatch.NO_TIMESTAMP, record.timestampMillis());
            if (!builder.tryAppend(timestampMillis, record.key(), record.value(), record.headers())) {
                throw new IllegalStateException("The record at offset " + record.offset() + " does not fit its batch");
            }
        }
        Bytes batch = builder.build();
        int from = batch.unsafeOffset();
        RecordBatches.assignOffsets(
                batch.unsafeArray(), from, from + batch.size(), run.get(0).offset(), stamp.leaderEpoch());
        stamp.appendTimeMillis().ifPresent(RecordBatch.at(batch, 0)::setLogAppendTime);
        return ByteBuffer.wrap(batch.unsafeArray(), from, batch.size());
    }
}
