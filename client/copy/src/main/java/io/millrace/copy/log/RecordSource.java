package io.millrace.copy.log;

import io.millrace.client.producer.PartitionImporter;
import io.millrace.copy.CopyException;
import io.millrace.copy.Tasks;
import io.millrace.copy.checkpoint.Checkpoints.Partition;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.StoredRecord;
import java.time.Duration;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.apache.kafka.common.errors.TimeoutException;

/** The committed records of the cluster that is copied. Several threads may read different partitions. */
public interface RecordSource {
    /**
     * The result of one read.
     *
     * @param records decoded only on demand. The first ones can be below the requested offset.
     * @param nextOffset the requested offset if there was nothing to read
     * @param mayBeCompacted whether compaction may have removed records of this range
     * @param append writes the range to a copy that ends at the requested offset. Its second argument has the range's
     *     {@linkplain RecordCopier.Rules#savedBatches saved batches}, which exist only for a Millrace source.
     */
    record Chunk(
            Iterable<StoredRecord> records,
            long nextOffset,
            boolean mayBeCompacted,
            BiConsumer<PartitionImporter, List<RecordBatch>> append) {}

    /**
     * The source does not have the requested offset. If that offset is below {@code start}, the source's log start
     * offset, it was deleted. Otherwise the source has lost the end of its log.
     */
    final class MissingOffsetException extends CopyException {
        public final long start;

        public MissingOffsetException(TopicPartition partition, long offset, long start) {
            super("the source no longer has offset " + offset + " of " + partition + "; repeat the command");
            this.start = start;
        }
    }

    /**
     * Reads from an offset, and waits briefly if there are no records.
     *
     * @param bytesMax the first batch can be larger
     * @throws MissingOffsetException if the offset is not in the log
     */
    Chunk read(Partition partition, long offset, int bytesMax);

    /** Visits the records of a range, and throws if the source returns none for longer than the timeout. */
    default void forEachRecord(
            Partition partition, long from, long until, Duration timeout, Consumer<StoredRecord> visitor) {
        long progressMillis = Tasks.nowMillis();
        for (long position = from; position < until; ) {
            Chunk chunk = read(partition, position, until - from == 1 ? 1 : 1 << 20);
            for (StoredRecord record : chunk.records()) {
                if (record.offset() >= position && record.offset() < until) {
                    visitor.accept(record);
                }
            }
            if (chunk.nextOffset() > position) {
                position = chunk.nextOffset();
                progressMillis = Tasks.nowMillis();
            } else if (Tasks.nowMillis() - progressMillis > timeout.toMillis()) {
                throw new TimeoutException("Timed out reading " + partition.name() + " at offset " + position);
            }
        }
    }
}
