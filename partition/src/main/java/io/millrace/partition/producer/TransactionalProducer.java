package io.millrace.partition.producer;

/**
 * The immutable transaction state of one producer in a partition.
 *
 * @param epoch the highest epoch in its batches and markers
 * @param endedNumber the highest transaction number in its markers, or 0
 * @param markerOffset the offset of the marker with that number, or -1
 * @param firstOffset the first offset of its open transaction, or -1
 * @param lastOffset the offset of its last record or marker
 * @param millis the log time of that record or marker
 */
record TransactionalProducer(
        short epoch, long endedNumber, long markerOffset, long firstOffset, long lastOffset, long millis) {
    static final TransactionalProducer UNKNOWN = new TransactionalProducer((short) 0, 0, -1, -1, -1, 0);
    static final int BYTES = 2 + 5 * 8;

    boolean isKnown() {
        return lastOffset >= 0;
    }

    boolean isOpen() {
        return firstOffset >= 0;
    }

    /** Returns the state after an update. Nothing is checked, because the leader did that before appending. */
    TransactionalProducer after(TransactionUpdate update, long atMillis) {
        short newEpoch = (short) Math.max(epoch, update.epoch());
        long offset = update.lastOffset();
        if (update instanceof TransactionUpdate.Write write) {
            long first = isOpen() ? firstOffset : write.firstOffset();
            return new TransactionalProducer(newEpoch, endedNumber, markerOffset, first, offset, atMillis);
        }
        long number = ((TransactionUpdate.End) update).marker().transactionNumber();
        return number > endedNumber
                ? new TransactionalProducer(newEpoch, number, offset, -1, offset, atMillis)
                : new TransactionalProducer(newEpoch, endedNumber, markerOffset, -1, offset, atMillis);
    }

    void writeTo(ByteWriter to) {
        to.put(epoch, 2);
        for (long field : new long[] {endedNumber, markerOffset, firstOffset, lastOffset, millis}) {
            to.put(field, 8);
        }
    }

    static TransactionalProducer readFrom(ByteReader from) {
        return new TransactionalProducer(
                (short) from.get(2), from.get(8), from.get(8), from.get(8), from.get(8), from.get(8));
    }
}
