package io.millrace.partition.producer;

import io.millrace.protocol.record.TransactionMarker;

/** The effect of a transactional batch or a control batch on the {@link TransactionIndex}. */
public sealed interface TransactionUpdate {
    long producerId();

    short epoch();

    long lastOffset();

    /**
     * Records of a transaction, at an inclusive range of offsets.
     *
     * @param timestampMillis the largest timestamp in their batch, or -1
     */
    record Write(long producerId, short epoch, long firstOffset, long lastOffset, long timestampMillis)
            implements TransactionUpdate {}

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
}
