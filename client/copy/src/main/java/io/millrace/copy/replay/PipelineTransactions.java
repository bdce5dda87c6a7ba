package io.millrace.copy.replay;

import com.google.common.collect.Range;
import com.google.common.collect.RangeSet;
import com.google.common.collect.TreeRangeSet;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.TransactionMarker;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * The transactions that have also committed consumer offsets. One producer can run transactions with and without
 * offsets, so each is classified by the marker that ends it. Pure.
 *
 * <p>Compaction removes markers, but keeps their records. A transaction without a marker is assumed to have offsets if
 * any marker of its producer has them.
 */
final class PipelineTransactions {
    private final Set<Long> producersWithOffsets = new HashSet<>();
    private final Map<TopicPartition, Markers> partitions = new HashMap<>();

    private static final class Markers {
        final Map<Long, Long> lastMarkerByProducer = new HashMap<>();

        /** The offsets of transactions without consumer offsets. Consecutive ones merge into one range. */
        final Map<Long, RangeSet<Long>> plainByProducer = new HashMap<>();

        /** The last offset that compaction has removed, which may have been a marker. */
        long lastRemoved = -1;

        long nextOffset;
    }

    /** Takes the batches of each partition in order, including those of aborted transactions. */
    void add(TopicPartition partition, RecordBatch batch) {
        Markers log = partitions.computeIfAbsent(partition, added -> new Markers());
        if (batch.recordCount() == 0) {
            return; // The next batch finds these offsets missing.
        }
        if (batch.baseOffset() > log.nextOffset) {
            log.lastRemoved = batch.baseOffset() - 1;
        }
        log.nextOffset = batch.nextOffset();
        if (batch.isControl()) {
            long producer = batch.producerId();
            long previous = Math.max(log.lastRemoved, log.lastMarkerByProducer.getOrDefault(producer, -1L));
            log.lastMarkerByProducer.put(producer, batch.baseOffset());
            if (TransactionMarker.of(batch).withOffsets()) {
                producersWithOffsets.add(producer);
            } else {
                log.plainByProducer
                        .computeIfAbsent(producer, id -> TreeRangeSet.create())
                        .add(Range.openClosed(previous, batch.baseOffset()));
            }
        }
    }

    /** Returns whether a batch belongs to such a transaction. Call it after all batches were added. */
    boolean contains(TopicPartition partition, RecordBatch batch) {
        Markers log = partitions.get(partition);
        RangeSet<Long> plain = log == null ? null : log.plainByProducer.get(batch.producerId());
        return batch.isTransactional()
                && producersWithOffsets.contains(batch.producerId())
                && (plain == null || !plain.contains(batch.baseOffset()));
    }
}
