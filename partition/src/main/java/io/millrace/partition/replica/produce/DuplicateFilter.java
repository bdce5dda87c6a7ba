package io.millrace.partition.replica.produce;

import io.millrace.partition.producer.DuplicateRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.raft.model.Payload;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Removes duplicate records from a request. Only batches that contain duplicates are re-encoded, with their original
 * compression. They lose their producer id, because its sequence numbers would count the removed records.
 */
final class DuplicateFilter {
    private DuplicateFilter() {}

    /** @return the same payload if there are no duplicates, or an empty one if all records are duplicates */
    static Payload removeDuplicates(List<DuplicateRecord> duplicates, Payload batches) {
        if (duplicates.isEmpty()) {
            return batches;
        }
        Set<Integer> duplicateIndexes = new HashSet<>();
        duplicates.forEach(duplicate -> duplicateIndexes.add(duplicate.recordIndex()));
        List<Bytes> remaining = new ArrayList<>();
        int recordIndex = 0;
        for (RecordBatch batch :
                RecordBatches.iterate(Bytes.wrap(batches.array(), batches.arrayOffset(), batches.sizeBytes()))) {
            int end = recordIndex + batch.recordCount();
            int kept = 0;
            for (int i = recordIndex; i < end; i++) {
                kept += duplicateIndexes.contains(i) ? 0 : 1;
            }
            if (kept == batch.recordCount()) {
                remaining.add(batch.bytes());
            } else if (kept > 0) {
                int first = recordIndex;
                remaining.add(RecordBatchBuilder.copyOf(batch, index -> !duplicateIndexes.contains(first + index)));
            }
            recordIndex = end;
        }
        return concatenated(remaining);
    }

    private static Payload concatenated(List<Bytes> batches) {
        byte[] all = new byte[batches.stream().mapToInt(Bytes::size).sum()];
        int at = 0;
        for (Bytes batch : batches) {
            batch.copyTo(all, at);
            at += batch.size();
        }
        return Payload.wrap(all);
    }
}
