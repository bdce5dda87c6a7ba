package io.millrace.partition.producer;

/**
 * The committed state of one producer in a partition.
 *
 * @param lastSequence the sequence number of its last record in this epoch, or -1 if there is none
 * @param openFirstOffset the first offset of its open transaction, or -1 if there is none
 * @param openLastOffset the last offset of its open transaction, or -1 if there is none
 * @param openTimestampMillis the timestamp of the last batch of its open transaction, or -1 if that is unknown
 */
public record ProducerDescription(
        long producerId,
        short epoch,
        int lastSequence,
        long openFirstOffset,
        long openLastOffset,
        long openTimestampMillis) {
    public ProducerDescription(
            long producerId, short epoch, int lastSequence, long openFirstOffset, long openLastOffset) {
        this(producerId, epoch, lastSequence, openFirstOffset, openLastOffset, -1);
    }

    public ProducerDescription withTimestamp(long millis) {
        return new ProducerDescription(producerId, epoch, lastSequence, openFirstOffset, openLastOffset, millis);
    }
}
