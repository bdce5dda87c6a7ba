package io.millrace.copy.standby;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.DiscardedRange;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.StoredRecord;
import java.util.Collection;
import java.util.List;
import java.util.function.Consumer;

/** The port through which a {@link Rollback} uses a standby whose partitions are sealed. */
interface SealedStandby extends StandbyState {
    /** Returns the log start offset. */
    long startOf(TopicPartition partition);

    /** Visits the batches that overlap a range. {@code until} is exclusive. */
    void forEachBatch(TopicPartition partition, long from, long until, Consumer<RecordBatch> visitor);

    /** Visits the records below {@code end} that the ranges select. */
    void forEachDiscarded(
            TopicPartition partition, List<DiscardedRange> ranges, long end, Consumer<StoredRecord> visitor);

    /** Extends a log that ends at {@code from} to {@code until}. */
    void append(TopicPartition partition, long from, List<Bytes> batches, long until);

    /** Runs an action for all items, possibly in parallel. */
    <T> void forAll(Collection<T> items, Consumer<T> action);
}
