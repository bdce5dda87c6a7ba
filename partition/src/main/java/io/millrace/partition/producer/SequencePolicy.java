package io.millrace.partition.producer;

/**
 * How a leader treats a batch that its producer state cannot place (docs/dev/partitions.md#idempotent-producers).
 */
public enum SequencePolicy {
    /** An unknown producer must start at sequence 0, so every lower sequence than the expected one was written. */
    STRICT,

    /**
     * For Kafka clients, which may start at any sequence and may reuse the sequence of a failed batch. They take a
     * duplicate for a success, so a batch that is not recognized is out of order.
     */
    KAFKA,

    /** Like {@link #KAFKA}, for a batch that overtakes no other. It is accepted from an unknown producer. */
    KAFKA_RESUME,

    /** Like {@link #KAFKA}, for a producer whose transactions each start at sequence 0 (KIP-890). */
    KAFKA_FROM_ZERO;

    SequenceVerdict apply(SequenceVerdict strict, ProducerTable producers, long producerId) {
        boolean unknown = strict instanceof SequenceVerdict.UnknownProducer;
        if ((this != STRICT && strict instanceof SequenceVerdict.DuplicateTooOld)
                || (this == KAFKA_FROM_ZERO && unknown)) {
            return new SequenceVerdict.OutOfOrder(producers.expectedSequence(producerId));
        }
        return this == KAFKA_RESUME && unknown ? SequenceVerdict.Accepted.ACCEPTED : strict;
    }
}
