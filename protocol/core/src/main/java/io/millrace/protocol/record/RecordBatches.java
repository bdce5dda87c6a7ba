package io.millrace.protocol.record;

import io.millrace.protocol.Bytes;
import java.util.Iterator;
import java.util.NoSuchElementException;

/** Operations on sequences of batches, as found in requests, log entries and fetch responses. */
public final class RecordBatches {
    private RecordBatches() {}

    /**
     * Returns the batches that make up these bytes. They are located lazily and are not validated.
     *
     * <p>Like {@link RecordBatch#at}, iteration throws {@link CorruptRecordBatchException} at an incomplete batch. A
     * truncated last batch is not ignored.
     */
    public static Iterable<RecordBatch> iterate(Bytes batches) {
        return () -> new BatchIterator(batches);
    }

    /**
     * Assigns consecutive offsets to the records of all batches in {@code array[from, to)} and sets the leader epoch of
     * each batch, in place. The checksum covers neither field, so it is neither verified nor changed.
     *
     * <p>The caller must own the array. It must not back a {@link Bytes} that is shared with other code.
     *
     * @param firstOffset the offset of the first record, 0 or greater
     * @return the offset after the last record
     * @throws CorruptRecordBatchException if a batch has invalid framing or an implausible record count (its previous
     *     offset is ignored); nothing is modified in that case
     * @throws IllegalArgumentException if the offsets would be negative or exceed {@code 2^63 - 1}; nothing is modified
     *     in that case
     * @throws IndexOutOfBoundsException if the range is not inside the array
     */
    public static long assignOffsets(byte[] array, int from, int to, long firstOffset, int leaderEpoch) {
        Bytes range = Bytes.wrap(array, from, to - from);
        long total = 0;
        for (RecordBatch batch : iterate(range)) {
            if (!batch.isCompacted()) { // An imported batch keeps its gaps.
                batch.validateCount();
            }
            total += batch.lastOffsetDelta() + 1L;
        }
        if (firstOffset < 0 || firstOffset > Long.MAX_VALUE - total) {
            throw new IllegalArgumentException(
                    "cannot assign offsets to " + total + " records starting at " + firstOffset);
        }
        long next = firstOffset;
        for (RecordBatch batch : iterate(range)) {
            int start = from + batch.position();
            BatchLayout.putLong(array, start + BatchLayout.BASE_OFFSET, next);
            BatchLayout.putInt(array, start + BatchLayout.PARTITION_LEADER_EPOCH, leaderEpoch);
            next += batch.lastOffsetDelta() + 1L;
        }
        return next;
    }

    private static final class BatchIterator implements Iterator<RecordBatch> {
        private final Bytes batches;
        private int position;

        BatchIterator(Bytes batches) {
            this.batches = batches;
        }

        @Override
        public boolean hasNext() {
            return position < batches.size();
        }

        @Override
        public RecordBatch next() {
            if (!hasNext()) {
                throw new NoSuchElementException();
            }
            RecordBatch batch = RecordBatch.at(batches, position);
            position += batch.sizeInBytes();
            return batch;
        }
    }
}
