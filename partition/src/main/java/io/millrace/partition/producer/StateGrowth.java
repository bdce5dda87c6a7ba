package io.millrace.partition.producer;

/** The ways in which a write can enlarge the {@link ProducerState}. A leader refuses some when memory is short. */
public enum StateGrowth {
    /** The first batch of a client's idempotent producer. */
    PRODUCER,
    /** The first batch of an internal producer. */
    INTERNAL_PRODUCER,
    /** Records that do not replace older ones in the deduplication window yet. */
    HASHES,
    /** The first transaction of a producer. */
    TRANSACTIONAL_PRODUCER,
    /** The start of any transaction, which must be remembered if it aborts. */
    TRANSACTION;

    /** Returns whether this continues existing work, for which an owner has more memory than for new state. */
    public boolean isContinuation() {
        return this == INTERNAL_PRODUCER || this == TRANSACTION;
    }
}
