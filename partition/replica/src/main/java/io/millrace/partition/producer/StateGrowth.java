package io.millrace.partition.producer;

/** The ways in which a write can enlarge the {@link ProducerState}. A leader refuses some when memory is short. */
public enum StateGrowth {
    /** The first batch of a client's idempotent producer. */
    PRODUCER,
    /** The first batch of an internal producer. */
    INTERNAL_PRODUCER,
    /** A batch of a known producer that does not replace an older batch yet. */
    BATCH,
    /** Records that do not replace older ones in the deduplication window yet. */
    HASHES,
    /** The first transaction of a producer. */
    TRANSACTIONAL_PRODUCER,
    /** The start of any transaction, which must be remembered if it aborts. */
    TRANSACTION
}
