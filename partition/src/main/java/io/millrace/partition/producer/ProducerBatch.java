package io.millrace.partition.producer;

/**
 * The header fields of an idempotent producer's batch.
 *
 * @param epoch the producer epoch; each new epoch restarts the sequence and fences older ones
 * @param baseSequence the sequence number of the first record. It starts at 0 for each partition and epoch, and wraps
 *     to 0 after {@code 2^31 - 1}.
 */
public record ProducerBatch(long producerId, short epoch, int baseSequence, int recordCount) {
    public ProducerBatch {
        if (producerId < 0 || epoch < 0 || baseSequence < 0 || recordCount < 1) {
            throw new IllegalArgumentException("Invalid producer batch: id " + producerId + ", epoch " + epoch
                    + ", sequence " + baseSequence + ", " + recordCount + " records");
        }
    }

    /** Returns the base sequence of the next batch. */
    public int nextSequence() {
        return plus(baseSequence, recordCount);
    }

    static int plus(int sequence, int records) {
        return sequence + records & Integer.MAX_VALUE;
    }
}
