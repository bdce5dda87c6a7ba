package io.millrace.partition.producer;

import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.TransactionMarker;

/** The effect of a transactional batch or a control batch on the {@link TransactionIndex}. */
public sealed interface TransactionUpdate {
    long producerId();

    short epoch();

    long lastOffset();

    /** Records of a transaction, at an inclusive range of offsets. */
    record Write(long producerId, short epoch, long firstOffset, long lastOffset) implements TransactionUpdate {}

    /** A marker and its offset. */
    record End(TransactionMarker marker, long lastOffset) implements TransactionUpdate {
        @Override
        public long producerId() {
            return marker.producerId();
        }

        @Override
        public short epoch() {
            return marker.epoch();
        }
    }

    /** Returns the update of a transactional or control batch that has this many records from this offset on. */
    static TransactionUpdate of(RecordBatch batch, long baseOffset, int recordCount) {
        return batch.isControl()
                ? new End(TransactionMarker.of(batch), baseOffset)
                : new Write(batch.producerId(), batch.producerEpoch(), baseOffset, baseOffset + recordCount - 1);
    }
}
